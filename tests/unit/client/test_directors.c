/* tests/unit/client/test_directors.c: librpcnet with several directors. The test drives the client
 * and the clock. So minutes pass quickly, and a busy machine makes no director look silent. */
#include "directors_world.h"

/* ---- which director ---- */

static void a_client_moves_to_its_zone(void **state) {
  (void)state;
  open_at("0", OPTIONS(.zone = "c"));
  assert_int_equal(who(), 0);
  DRIVE(who() == 2);
  setenv("RPCNET_ZONE", "b", 1);
  open_at("0", OPTIONS());
  unsetenv("RPCNET_ZONE");
  DRIVE(who() == 1);
}

static void clients_spread_over_all_directors(void **state) {
  (void)state;
  for (uint32_t seen = 0, clients = 0; seen != 7; clients++) {
    assert_true(clients < 100);
    open_at("0", OPTIONS());
    who();
    pass(600, 20);
    seen |= 1u << who();
  }
}

static void the_list_is_asked_for_every_30_to_90_s(void **state) {
  (void)state;
  list_first(1);
  open_at("0", OPTIONS(.zone = "c"));
  who();
  DRIVE(server_requests(w.directors[0]) == 2);
  list_first(DIRECTORS);
  pass(50, 10);
  const uint64_t asked_ms = now_ms();
  while (server_requests(w.directors[0]) == 2 && now_ms() - asked_ms < 120000)
    pass(200, 200);
  assert_in_range(now_ms() - asked_ms, 29500, 91000);
  DRIVE(who() == 2);
  w.listed[2].draining = true;
  list_first(DIRECTORS);
  pass(95000, 500);
  DRIVE(who() != 2);
}

static void expect_no_other(uint32_t requests) {
  who();
  pass(1000, 20);
  assert_int_equal(who(), 0);
  DRIVE(server_requests(w.directors[0]) == requests);
  assert_int_equal(server_sent(w.directors[1]) + server_sent(w.directors[2]), 0);
}

static void a_client_stays_where_it_was_sent(void **state) {
  char local[32];
  open_at("0", OPTIONS(.zone = "c", .directors = RPCNET_DIRECTORS_NAMED));
  expect_no_other(2);
  snprintf(local, sizeof(local), "localhost:%u", server_port(w.directors[0]));
  rpcnet_client_close(w.f->cl);
  w.f->cl = rpcnet_client_open(local, OPTIONS(.zone = "c"));
  expect_no_other(4);
  w.listed[0].addr = addr_of(((struct fix *)*state)->server); /* as if behind a balancer */
  list_first(DIRECTORS);
  open_at("0", OPTIONS(.zone = "c"));
  expect_no_other(7);
  open_at("0", OPTIONS(.zone = "c", .directors = RPCNET_DIRECTORS_ALL));
  DRIVE(who() == 2);
}

/* The best director has a certificate that the client does not trust. */
static void a_listed_director_is_verified_by_the_dialled_name(void **state) {
  struct fix *f = *state;
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .zone = "c",
                                     .directors = RPCNET_DIRECTORS_ALL };
  struct pki *stranger = pki_new(PKI_P256);
  server_kill(w.directors[2]);
  w.directors[2] = server_start(&(struct server_options){ .own = stranger });
  w.listed[2].addr = addr_of(w.directors[2]);
  list_first(DIRECTORS);
  snprintf(f->at, sizeof(f->at), "localhost:%u", server_port(w.directors[0]));
  f->cl = rpcnet_client_open(f->at, &o);
  who();
  DRIVE(server_requests(w.directors[1]) > 0);
  assert_true(server_sent(w.directors[2]) > 0 && server_requests(w.directors[2]) == 0);
  server_kill(w.directors[2]);
  w.directors[2] = NULL;
  pki_free(stranger);
}

static void a_listed_address_without_a_director_gets_no_call(void **state) {
  const struct server *other = ((struct fix *)*state)->server;
  w.listed[2].addr = addr_of(other);
  list_first(DIRECTORS);
  open_at("0", OPTIONS(.zone = "c"));
  who();
  DRIVE(server_requests(other) > 0);
  server_stop(w.directors[0]);
  w.directors[0] = NULL;
  pass(50, 10);
  assert_int_equal(who(), 1);
  assert_int_equal(server_runs(other), 0);
}

static void a_malformed_list_changes_nothing(void **state) {
  (void)state;
  server_list(w.directors[0], "\3\0\0\0\0\0\0\0\7", 9);
  open_at("0", OPTIONS());
  expect_no_other(3);
}

/* ---- directors that fail ---- */

static void a_drain_fails_no_call_and_needs_no_handshake(void **state) {
  (void)state;
  const uint32_t spare = open_with_spare(0), signatures = server_signatures(w.directors[spare]);
  rpcnet_client_start(w.f->cl, "sleep", &(uint64_t){ 200 }, 8, 0, on_answer, NULL);
  DRIVE(server_calls(w.directors[0]) == 1);
  server_drain(w.directors[0]);
  start_calls("count", 50);
  DRIVE(w.answers == 51);
  assert_int_equal(w.by[RPCNET_ANSWER_OK], 51);
  assert_int_equal(server_runs(w.directors[spare]), 50);
  assert_int_equal(server_signatures(w.directors[spare]), signatures);
}

static struct rpcnet_answer *next_item(struct rpcnet_stream *s) {
  struct rpcnet_answer *a = rpcnet_stream_next(s, 0);
  for (int turns = 0; a == NULL && turns < 500; turns++) {
    pass(10, 10);
    a = rpcnet_stream_next(s, 0);
  }
  assert_non_null(a);
  return a;
}

/* The director refuses the stream, or closes the connection before it has read the stream. */
static void a_stream_that_was_not_taken_is_opened_again(void **state) {
  (void)state;
  for (int closes = 0; closes < 2; closes++) {
    start_directors(false);
    open_with_spare(0);
    assert_true(rpcnet_client_fd(w.f->cl) >= 0);
    struct rpcnet_stream *begun = rpcnet_stream_open(w.f->cl, "sink", NULL, NULL);
    rpcnet_stream_send(begun, "x", 1, 0);
    DRIVE(server_sunk(w.directors[0]) == 1);
    server_pause(w.directors[0], true);
    server_drain(w.directors[0]);
    struct rpcnet_stream *s = rpcnet_stream_open(w.f->cl, "echo_stream", NULL, NULL);
    rpcnet_stream_send(s, "one", 3, 0);
    pass(20, 10);
    rpcnet_stream_send(s, "two", 3, 0);
    rpcnet_stream_end(s);
    rpcnet_stream_end(begun);
    if (closes) {
      server_stop(w.directors[0]);
      w.directors[0] = NULL;
    } else {
      server_pause(w.directors[0], false);
    }
    expect(next_item(s), RPCNET_ANSWER_OK, 1, "one");
    expect(next_item(s), RPCNET_ANSWER_OK, 1, "two");
    expect(next_item(s), RPCNET_ANSWER_END, 1, "");
    expect(next_item(begun), closes ? RPCNET_ANSWER_LOST : RPCNET_ANSWER_END, 1, "");
    rpcnet_stream_close(s);
    rpcnet_stream_close(begun);
  }
}

/* More calls are in flight than the retry budget would allow to repeat. */
static void all_idempotent_calls_leave_a_silent_director(void **state) {
  (void)state;
  const uint32_t spare = open_with_spare(0);
  rpcnet_client_idempotent(w.f->cl, "count");
  server_lose(w.directors[0], 100);
  start_calls("echo", 1);
  start_calls("count", 1000);
  const uint64_t begun_ms = now_ms();
  DRIVE(w.answers > 0);
  assert_in_range(now_ms() - begun_ms, 1000, 1200);
  DRIVE(w.answers >= 1000);
  assert_in_range(now_ms() - begun_ms, 1000, 2000);
  DRIVE(w.answers == 1001);
  assert_int_equal(server_runs(w.directors[spare]), 1000);
  assert_int_equal(w.by[RPCNET_ANSWER_OK], 1000);
  assert_int_equal(w.by[RPCNET_ANSWER_LOST], 1);
  assert_in_range(now_ms() - begun_ms, 2900, 3500);
}

static void all_idempotent_calls_outlive_a_lost_connection(void **state) {
  (void)state;
  open_with_spare(0);
  rpcnet_client_idempotent(w.f->cl, "sleep");
  for (uint32_t i = 0; i < 250; i++)
    rpcnet_client_start(w.f->cl, "sleep", &(uint64_t){ 15000 }, 8, 60000, on_answer, NULL);
  DRIVE(server_calls(w.directors[0]) > 200);
  server_stop(w.directors[0]);
  w.directors[0] = NULL;
  for (int i = 0; i < 200 && w.answers < 250; i++)
    pass(250, 250);
  assert_int_equal(w.by[RPCNET_ANSWER_OK], 250);
}

/* Returns how long a call takes that meets a paused director. */
static uint64_t wait_for_move(uint32_t paused, int64_t step_ms) {
  const uint64_t begun_ms = now_ms();
  rpcnet_client_idempotent(w.f->cl, "count");
  server_pause(w.directors[paused], true);
  start_calls("count", 1);
  while (w.answers == 0 && now_ms() - begun_ms < 20000)
    pass(step_ms, step_ms);
  assert_int_equal(w.by[RPCNET_ANSWER_OK], 1);
  return now_ms() - begun_ms;
}

static void a_director_that_was_wrongly_left_finishes_its_calls(void **state) {
  (void)state;
  open_with_spare(200);
  start_calls("echo", 1);
  assert_in_range(wait_for_move(0, 5), 200, 300);
  server_pause(w.directors[0], false);
  DRIVE(w.answers == 2);
  assert_int_equal(w.by[RPCNET_ANSWER_OK], 2);
  assert_int_not_equal(who(), 0);
}

static void the_time_may_be_long(void **state) {
  (void)state;
  open_with_spare(8000);
  assert_in_range(wait_for_move(0, 50), 8000, 8400);
}

static void the_third_director_follows_two_silent_ones(void **state) {
  (void)state;
  const uint32_t spare = open_with_spare(0);
  server_lose(w.directors[spare], 100);
  assert_in_range(wait_for_move(0, 10), 1000, 1500);
  assert_int_equal(server_runs(w.directors[3 - spare]), 1);
}

/* So it is if the client's own network fails for a while. */
static void silence_of_all_directors_fails_no_call(void **state) {
  (void)state;
  open_with_spare(0);
  for (uint32_t i = 0; i < DIRECTORS; i++)
    server_pause(w.directors[i], true);
  start_calls("count", 1);
  pass(6000, 50);
  server_pause(w.directors[0], false);
  DRIVE(w.answers == 1);
  assert_int_equal(w.by[RPCNET_ANSWER_OK], 1);
}

/* The directors come back one after the other, the used one last. */
static void begun_calls_outlive_outages_of_all_named_directors(void **state) {
  (void)state;
  open_at("01", OPTIONS(.zone = "a"));
  DRIVE(who() == 0 && spare_of(0) != DIRECTORS);
  rpcnet_client_start(w.f->cl, "sleep", &(uint64_t){ 5000 }, 8, 60000, on_answer, NULL);
  pass(100, 10);
  for (uint32_t i = 0; i < DIRECTORS; i++)
    server_lose(w.directors[i], 100);
  for (uint32_t i = DIRECTORS; i-- > 0;) {
    pass(4500, 100);
    server_lose(w.directors[i], 0);
  }
  assert_int_equal(w.answers, 0);
  pass(600, 20);
  assert_int_equal(w.by[RPCNET_ANSWER_OK], 1);
}

static void a_restart_ends_the_calls_at_a_director_that_was_left(void **state) {
  (void)state;
  open_with_spare(0);
  rpcnet_client_start(w.f->cl, "sleep", &(uint64_t){ 20000 }, 8, 60000, on_answer, NULL);
  pass(100, 10);
  server_kill(w.directors[0]);
  w.directors[0] = NULL;
  pass(6000, 100);
  assert_int_equal(w.answers, 0);
  w.directors[0] = server_start(
      &(struct server_options){ .own = w.f->pki, .port = w.listed[0].addr.port, .secret = 1 });
  pass(1000, 20);
  assert_int_equal(w.by[RPCNET_ANSWER_LOST], 1);
}

static void a_client_that_has_slept_finds_another_director(void **state) {
  (void)state;
  open_with_spare(0);
  server_lose(w.directors[0], 100);
  ahead_ms += 600000;
  assert_int_not_equal(who(), 0);
}

static void older_directors_are_not_asked_and_keep_their_order(void **state) {
  (void)state;
  start_directors(true);
  open_at("102", OPTIONS(.zone = "c"));
  const uint32_t used = who();
  DRIVE(server_signatures(w.directors[0]) + server_signatures(w.directors[1]) +
            server_signatures(w.directors[2]) >=
        2);
  pass(500, 20);
  assert_int_equal(who(), used);
  assert_in_range(wait_for_move(used, 10), 1000, 1200);
  DRIVE(server_requests(w.directors[0]) + server_requests(w.directors[1]) +
            server_requests(w.directors[2]) ==
        3);
}

/* A balancer may send the old port to a director that is gone. */
static void with_the_option_one_server_is_dialled_anew(void **state) {
  (void)state;
  open_at("0", OPTIONS(.silence_ms = 200, .directors = RPCNET_DIRECTORS_NAMED));
  who();
  rpcnet_client_idempotent(w.f->cl, "count");
  server_shun(w.directors[0], server_client_port(w.directors[0]));
  start_calls("echo", 1); /* ends only when the old connection is given up, after seconds */
  assert_int_equal(who(), 0);
  assert_int_equal(w.answers, 0);
}

static void a_client_of_the_cluster_follows_another_director(void **state) {
  (void)state;
  for (uint32_t i = 0; i < DIRECTORS; i++) {
    server_tell(w.directors[i], &(uint32_t){ RN_WORKER_LIST_BEGIN }, 4);
    server_tell(w.directors[i], &(uint32_t){ RN_WORKER_LIST_COMPLETE }, 4);
  }
  w.f->cl = rpcnet_cluster_open(servers("0"), OPTIONS(.zone = "c"), NULL);
  DRIVE(server_watches(w.directors[2]) == 1 && server_calls(w.directors[0]) == 0);
  const uint32_t before = server_watches(w.directors[0]);
  server_lose(w.directors[2], 100);
  DRIVE(server_watches(w.directors[0]) + server_watches(w.directors[1]) > before);
}

/* ---- what the user learns ---- */

static struct rpcnet_servers shown(void) {
  struct rpcnet_servers s = { RPCNET_SIZE(s) };
  assert_int_equal(rpcnet_client_servers(w.f->cl, &s), RPCNET_OK);
  return s;
}

static bool lacks_spare_as(const char *reason) {
  const struct rpcnet_servers s = shown();
  return s.spare[0] == '\0' && strstr(s.no_spare, reason) != NULL;
}

static void the_user_learns_the_server_and_the_spare(void **state) {
  (void)state;
  const char spare[] = { (char)('0' + open_with_spare(0)), '\0' };
  struct rpcnet_servers s = shown();
  assert_string_equal(s.server, servers("0"));
  assert_string_equal(s.spare, servers(spare));
  assert_string_equal(s.no_spare, "");
  assert_true(s.listed == DIRECTORS && s.moves == 0);
  server_stop(w.directors[0]);
  w.directors[0] = NULL;
  pass(50, 10);
  who();
  s = shown();
  assert_string_equal(s.server, servers(spare));
  assert_int_equal(s.moves, 1);
  s.size = 0;
  assert_int_equal(rpcnet_client_servers(w.f->cl, &s), RPCNET_ERROR);
  assert_int_equal(rpcnet_client_servers(NULL, &s), RPCNET_ERROR);
}

static void expect_alone(const struct rpcnet_client_options *o, const char *reason) {
  open_at("0", o);
  assert_true(lacks_spare_as("no call yet"));
  who();
  DRIVE(lacks_spare_as(reason));
}

static void the_user_learns_why_there_is_no_spare(void **state) {
  expect_alone(OPTIONS(.directors = RPCNET_DIRECTORS_NAMED), "does not ask for others");
  list_first(1);
  expect_alone(OPTIONS(), "lists no other one");
  w.listed[0].addr = addr_of(((struct fix *)*state)->server);
  list_first(DIRECTORS);
  expect_alone(OPTIONS(), "not dialled at its own address");
  start_directors(true);
  expect_alone(OPTIONS(), "lists no directors");
}

static void keep_text(void *user, const struct rpcnet_answer *a) {
  snprintf(user, 1280, "%.*s", (int)a->len, (const char *)a->data);
}

/* The text of a call that fails. */
static const char *failure(uint32_t timeout_ms) {
  static char text[1280];
  text[0] = '\0';
  rpcnet_client_start(w.f->cl, "count", "x", 1, timeout_ms, keep_text, text);
  DRIVE(text[0] != '\0');
  assert_null(strstr(text, "(null)"));
  return text;
}

static void a_failed_call_names_the_certificate_of_the_other_director(void **state) {
  (void)state;
  struct pki *stranger = pki_new(PKI_P256);
  server_kill(w.directors[1]);
  w.directors[1] = server_start(&(struct server_options){ .own = stranger });
  w.listed[1].addr = addr_of(w.directors[1]);
  list_first(2);
  expect_alone(OPTIONS(), "certificate is not accepted");
  server_kill(w.directors[0]);
  w.directors[0] = NULL;
  for (int call = 0; call < 2; call++) { /* sent to the silent director, and never sent */
    const char *text = strstr(failure(2500), "no other director could stand in");
    assert_true(text != NULL && strstr(text, servers("1")) && strstr(text, "certificate"));
  }
  server_kill(w.directors[1]);
  w.directors[1] = NULL;
  pki_free(stranger);
}

/* In some rounds the client skips every address, as it has just tried them all. */
static void errors_give_a_reason_while_all_directors_drain(void **state) {
  (void)state;
  open_with_spare(0);
  for (uint32_t i = 0; i < DIRECTORS; i++)
    server_drain(w.directors[i]);
  for (uint32_t call = 0; call < 30; call++)
    failure(200);
}

/* ---- never worse off than with one director ---- */

static void end_director(uint32_t i) {
  server_stop(w.directors[i]);
  w.directors[i] = NULL;
  pass(50, 10);
}

static void start_again(uint32_t i, const char *cluster, uint64_t group) {
  w.directors[i] = server_start(
      &(struct server_options){ .own = w.f->pki, .director = true, .port = w.listed[i].addr.port });
  w.facts[i] = (struct rn_director_facts){ { cluster, strlen(cluster) }, group, true };
  list_first(DIRECTORS);
}

/* The address is listed, or named too. The other cluster may be of release 92b97d6. */
static void no_call_runs_in_another_cluster(void **state) {
  (void)state;
  for (uint32_t round = 0; round < 3; round++) {
    start_directors(false);
    open_at(round == 1 ? "01" : "0", OPTIONS(.zone = "a"));
    DRIVE(who() == 0 && shown().spare[0] != '\0');
    for (uint32_t i = 0; i < DIRECTORS; i++)
      end_director(i);
    start_again(1, "staging", round == 2 ? 0 : 2);
    const char *reason = round == 2 ? "not the director" : "the cluster \"staging\"";
    failure(1500);
    DRIVE(strstr(failure(300), reason) != NULL);
    start_again(0, "shop", 1);
    assert_int_equal(who(), 0);
    pass(3000, 50);
    assert_true(server_runs(w.directors[1]) == 0 && shown().spare[0] == '\0');
  }
}

static void the_only_named_address_is_checked_too(void **state) {
  (void)state;
  list_first(1);
  expect_alone(OPTIONS(), "lists no other one");
  end_director(0);
  start_again(0, "staging", 2);
  DRIVE(strstr(failure(500), "this client has worked with \"shop\"") != NULL);
  assert_int_equal(server_runs(w.directors[0]), 0);
  end_director(0);
  start_again(0, "", 2); /* a cluster without a name */
  DRIVE(strstr(failure(500), "the cluster \"\"") != NULL);
  assert_int_equal(server_runs(w.directors[0]), 0);
  end_director(0);
  start_again(0, "", 0); /* the director was put back to release 92b97d6 */
  assert_int_equal(who(), 0);
}

/* It hears of the change from a call that fails, or else from its next list. */
static void a_client_goes_back_when_the_named_director_changes(void **state) {
  (void)state;
  for (uint32_t fails = 0; fails < 2; fails++) {
    start_directors(false);
    open_at("0", OPTIONS(.zone = "c"));
    DRIVE(who() == 2 && shown().spare[0] != '\0');
    pass(100, 10);
    w.facts[0].group = 2;
    list_first(DIRECTORS);
    if (fails != 0)
      server_excuse(w.directors[2], "Unknown method: count");
    for (uint32_t ms = 0; fails == 0 && ms < 95000 && shown().moves == 1; ms += 250)
      pass(250, 250);
    assert_int_equal(who(), 0);
    DRIVE(lacks_spare_as("lists no other one"));
  }
}

static void an_unknown_method_moves_no_client(void **state) {
  (void)state;
  open_at("0", OPTIONS(.zone = "c"));
  DRIVE(who() == 2 && shown().spare[0] != '\0');
  server_excuse(w.directors[2], "Unknown method: count");
  for (uint32_t i = 0; i < 3; i++)
    assert_string_equal(failure(20000), "Unknown method: count");
  assert_int_equal(shown().moves, 1);
}

static void the_last_director_is_not_forgotten(void **state) {
  (void)state;
  const uint64_t group = w.facts[0].group;
  list_first(2);
  open_at("0", OPTIONS(.zone = "a"));
  DRIVE(who() == 0 && shown().spare[0] != '\0');
  w.facts[0].group = w.facts[2].group = 9; /* so that director 1 lists only itself */
  end_director(0);
  list_first(2);
  DRIVE(who() == 1 && shown().listed == 1);
  for (uint64_t more = 0; more < 2; more++) { /* the second time with other settings */
    end_director(1);
    start_again(1, "shop", group != 0 ? group + more : 0);
    assert_int_equal(who(), 1);
  }
}

static void calls_find_the_director_that_has_workers(void **state) {
  (void)state;
  const uint32_t spare = open_with_spare(0), third = 3 - spare;
  pass(5000, 100);
  server_excuse(w.directors[0], RN_WIRE_NO_WORKERS);
  server_excuse(w.directors[spare], RN_WIRE_NO_WORKERS);
  assert_int_equal(who(), third);
  DRIVE(shown().moves == 1);
  assert_string_equal(shown().server, servers((char[]){ (char)('0' + third), '\0' }));
}

static void a_stream_finds_the_director_that_has_workers(void **state) {
  (void)state;
  const uint32_t spare = open_with_spare(0);
  assert_true(rpcnet_client_fd(w.f->cl) >= 0);
  server_excuse(w.directors[0], RN_WIRE_NO_WORKERS);
  server_tickets(w.directors[spare], 1);
  struct rpcnet_stream *s = rpcnet_stream_open(w.f->cl, "upload", NULL, NULL);
  rpcnet_stream_send(s, "one", 3, 0);
  rpcnet_stream_end(s);
  expect(next_item(s), RPCNET_ANSWER_END, 1, "");
  rpcnet_stream_close(s);
  assert_int_equal(server_sunk(w.directors[spare]), 3);
  DRIVE(shown().moves == 1);
}

/* The stream is the client's first job, or the first list has no other director. */
static void a_stream_goes_to_a_director_that_was_learnt_later(void **state) {
  (void)state;
  for (uint32_t first = 0; first < 2; first++) {
    start_directors(false);
    list_first(first != 0 ? 2 : 1);
    server_refuse(w.directors[0], SERVER_HANGS);
    server_tickets(w.directors[1], 1);
    open_at("0", OPTIONS(.zone = "a"));
    assert_true(rpcnet_client_fd(w.f->cl) >= 0);
    if (first == 0) {
      who();
      DRIVE(lacks_spare_as("lists no other one"));
    }
    struct rpcnet_stream *s = rpcnet_stream_open(w.f->cl, "upload", NULL, NULL);
    rpcnet_stream_send(s, "one", 3, 0);
    DRIVE(server_sunk(w.directors[0]) == 3);
    list_first(2);
    for (uint32_t ms = 0; ms < 95000 && shown().spare[0] == '\0'; ms += 250) {
      rpcnet_stream_send(s, "", 0, 0); /* the server ends a silent stream */
      pass(250, 250);
    }
    rpcnet_stream_end(s);
    server_excuse(w.directors[0], first != 0 ? RN_WIRE_DRAINING : RN_WIRE_NO_WORKERS);
    if (first != 0)
      server_drain(w.directors[0]);
    expect(next_item(s), RPCNET_ANSWER_END, 1, "");
    rpcnet_stream_close(s);
    assert_int_equal(server_sunk(w.directors[1]), 3);
  }
}

/* The director's list shows this. Calls would wait in its queue, and never be refused. */
static void a_client_leaves_a_director_that_knows_no_worker(void **state) {
  (void)state;
  open_with_spare(0);
  w.facts[0].has_workers = false;
  list_first(1);
  rpcnet_client_start(w.f->cl, "sleep", &(uint64_t){ 5000 }, 8, 200, on_answer, NULL);
  DRIVE(shown().moves == 1);
}

static void without_any_worker_calls_fail_as_with_one_director(void **state) {
  (void)state;
  open_with_spare(0);
  for (uint32_t i = 0; i < DIRECTORS; i++)
    server_excuse(w.directors[i], RN_WIRE_NO_WORKERS);
  for (uint32_t i = 0; i < 20; i++, pass(200, 50))
    assert_string_equal(failure(20000), RN_WIRE_NO_WORKERS);
  assert_int_equal(shown().moves, 0);
}

/* A handler may have passed the text on, after it has done its work. */
static void a_text_without_a_code_repeats_no_call(void **state) {
  (void)state;
  start_directors(true);
  open_at("01", OPTIONS());
  const uint32_t used = who();
  DRIVE(server_signatures(w.directors[0]) + server_signatures(w.directors[1]) >= 2);
  pass(500, 20);
  server_excuse(w.directors[used], RN_WIRE_NO_WORKERS);
  assert_string_equal(failure(20000), RN_WIRE_NO_WORKERS);
  assert_int_equal(server_runs(w.directors[1 - used]), 0);
}

static void a_workers_drain_moves_no_client(void **state) {
  (void)state;
  open_with_spare(0);
  const uint32_t signatures = server_signatures(w.directors[0]);
  server_excuse(w.directors[0], RN_WIRE_DRAINING);
  assert_non_null(strstr(failure(20000), "or the worker that it has chosen"));
  const uint32_t requests = server_requests(w.directors[0]);
  start_calls("count", 1);
  DRIVE(server_requests(w.directors[0]) > requests);
  server_excuse(w.directors[0], NULL);
  DRIVE(w.answers == 1);
  assert_true(w.by[RPCNET_ANSWER_OK] == 1 && shown().moves == 0);
  assert_int_equal(server_signatures(w.directors[0]), signatures);
}

static void wrong_options_are_named(void **state) {
  (void)state;
  open_at("0", OPTIONS(.silence_ms = 99));
  assert_non_null(strstr(rpcnet_client_error(w.f->cl), "silence_ms is 99"));
  open_at("0", OPTIONS(.directors = 3));
  assert_non_null(strstr(rpcnet_client_error(w.f->cl), "directors is 3"));
}

#define DIRECTORS_CASE(name)     cmocka_unit_test_setup_teardown(name, start, stop)
#define OLD_DIRECTORS_CASE(name) { #name "_of_92b97d6", name, start_old, stop, NULL }

int main(int argc, char **argv) {
  const struct CMUnitTest tests[] = {
    DIRECTORS_CASE(a_client_moves_to_its_zone),
    DIRECTORS_CASE(clients_spread_over_all_directors),
    DIRECTORS_CASE(the_list_is_asked_for_every_30_to_90_s),
    DIRECTORS_CASE(a_client_stays_where_it_was_sent),
    DIRECTORS_CASE(a_listed_director_is_verified_by_the_dialled_name),
    DIRECTORS_CASE(a_listed_address_without_a_director_gets_no_call),
    DIRECTORS_CASE(a_malformed_list_changes_nothing),
    DIRECTORS_CASE(a_drain_fails_no_call_and_needs_no_handshake),
    DIRECTORS_CASE(a_stream_that_was_not_taken_is_opened_again),
    DIRECTORS_CASE(all_idempotent_calls_leave_a_silent_director),
    DIRECTORS_CASE(all_idempotent_calls_outlive_a_lost_connection),
    DIRECTORS_CASE(a_director_that_was_wrongly_left_finishes_its_calls),
    DIRECTORS_CASE(the_time_may_be_long),
    DIRECTORS_CASE(the_third_director_follows_two_silent_ones),
    DIRECTORS_CASE(silence_of_all_directors_fails_no_call),
    DIRECTORS_CASE(begun_calls_outlive_outages_of_all_named_directors),
    DIRECTORS_CASE(a_restart_ends_the_calls_at_a_director_that_was_left),
    DIRECTORS_CASE(a_client_that_has_slept_finds_another_director),
    DIRECTORS_CASE(older_directors_are_not_asked_and_keep_their_order),
    DIRECTORS_CASE(a_text_without_a_code_repeats_no_call),
    DIRECTORS_CASE(with_the_option_one_server_is_dialled_anew),
    DIRECTORS_CASE(a_client_of_the_cluster_follows_another_director),
    DIRECTORS_CASE(the_user_learns_the_server_and_the_spare),
    DIRECTORS_CASE(the_user_learns_why_there_is_no_spare),
    DIRECTORS_CASE(a_failed_call_names_the_certificate_of_the_other_director),
    DIRECTORS_CASE(errors_give_a_reason_while_all_directors_drain),
    DIRECTORS_CASE(no_call_runs_in_another_cluster),
    DIRECTORS_CASE(the_only_named_address_is_checked_too),
    DIRECTORS_CASE(a_client_goes_back_when_the_named_director_changes),
    DIRECTORS_CASE(an_unknown_method_moves_no_client),
    DIRECTORS_CASE(the_last_director_is_not_forgotten),
    DIRECTORS_CASE(calls_find_the_director_that_has_workers),
    DIRECTORS_CASE(a_stream_finds_the_director_that_has_workers),
    DIRECTORS_CASE(a_stream_goes_to_a_director_that_was_learnt_later),
    DIRECTORS_CASE(a_client_leaves_a_director_that_knows_no_worker),
    DIRECTORS_CASE(without_any_worker_calls_fail_as_with_one_director),
    DIRECTORS_CASE(a_workers_drain_moves_no_client),
    OLD_DIRECTORS_CASE(a_client_moves_to_its_zone),
    OLD_DIRECTORS_CASE(a_drain_fails_no_call_and_needs_no_handshake),
    OLD_DIRECTORS_CASE(the_third_director_follows_two_silent_ones),
    OLD_DIRECTORS_CASE(the_last_director_is_not_forgotten),
    OLD_DIRECTORS_CASE(calls_find_the_director_that_has_workers),
    OLD_DIRECTORS_CASE(a_workers_drain_moves_no_client),
    DIRECTORS_CASE(wrong_options_are_named),
  };
  if (argc > 1)
    cmocka_set_test_filter(argv[1]);
  return cmocka_run_group_tests(tests, NULL, NULL);
}
