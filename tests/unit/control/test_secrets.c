/* tests/unit/control/test_secrets.c: rotations and reloads of the secret. */
#include "node_fix.h"

static void newest_epoch_is_used_once_all_know_it(void **state) {
  struct fix *f = *state;
  struct rn_secrets *s = &f->node.secrets;
  s->of[s->count++] = (struct rn_secret_epoch){ .epoch = 9, .bytes = { 1 } };
  rn_feature_secrets.serving(&f->node);
  (void)answer_keys(f, 0, RN_OK);
  (void)answer_keys(f, 0, RN_OK);
  (void)answer_keys(f, 1, RN_OK);
  struct rn_msg m;
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m),
                   RN_ERR_AGAIN); /* waits for lcore 1 */
  assert_int_equal(f->node.lcores[0].key_epoch, 0);
  assert_int_equal(answer_keys(f, 1, RN_OK).epoch, 9);
  /* A lost message is repeated, but only to lcores that have not answered. */
  assert_int_equal(answer_keys(f, 0, RN_OK).step, RN_MSG_KEYS_USE);
  assert_int_equal(rn_msg_pop(&f->rx[1], RN_MSG_TO_LCORE, &m), RN_OK);
  rn_feature_secrets.tick(&f->node, 0);
  const struct rn_msg_keys use = answer_keys(f, 1, RN_OK);
  assert_int_equal(use.epoch, 9);
  assert_int_equal(use.oldest, 3); /* only seven epochs can be told apart */
  assert_int_equal(f->node.lcores[1].key_epoch, 9);
  expect_silence(f);
  rn_feature_secrets.tick(&f->node, 0);
  expect_silence(f);
  drop_dataplane(f);
}

static void on_rotated(void *arg, const char *error) {
  snprintf(arg, 128, "%s", error != NULL ? error : "fine");
}

static void the_client_of_a_rotation_learns_its_end(void **state) {
  struct fix *f = *state;
  char told[128] = "";
  const struct rn_secrets_client who = { .done = on_rotated, .arg = told };
  assert_int_equal(rn_secrets_reload(&f->node, true, &who), RN_ERR_NOENT);
  snprintf(f->cfg.node.secret_file, sizeof(f->cfg.node.secret_file), "file");
  assert_int_equal(rn_secrets_reload(&f->node, true, &who), RN_OK);
  assert_int_equal(rn_secrets_reload(&f->node, false, &who), RN_ERR_AGAIN);
  struct fix keep = *f;
  (void)expect(f, RN_PARENT_ROTATE);
  struct rn_parent_msg reply = {
    .type = RN_PARENT_REPLY, .arg = RN_PARENT_ROTATE, .status = RN_ERR_SYS, .text = "no room"
  };
  rn_feature_secrets.reply(&f->node, &reply, -1);
  assert_string_equal(told, "no room");
  /* The next rotation gets further, until an lcore refuses. */
  assert_int_equal(rn_secrets_reload(&f->node, false, &who), RN_OK);
  (void)expect(f, RN_PARENT_OPEN);
  FILE *file = tmpfile();
  assert_non_null(file);
  fprintf(file, "3 %064d\n", 0);
  rewind(file);
  reply = (struct rn_parent_msg){ .type = RN_PARENT_REPLY, .arg = RN_PARENT_OPEN };
  rn_feature_secrets.reply(&f->node, &reply, dup(fileno(file)));
  assert_int_equal(answer_keys(f, 0, RN_ERR_LIMIT).epoch, 3);
  assert_non_null(strstr(told, "lcore 0 does not take epoch 3"));
  fclose(file);
  memcpy(f->fds, keep.fds, sizeof(f->fds));
  f->fd_count = keep.fd_count;
}

/* Control asks for the secret's file, which rpcnetd cannot open. */
static void refuse_secret(struct fix *f) {
  const struct rn_parent_msg reply = {
    .type = RN_PARENT_REPLY, .arg = RN_PARENT_OPEN, .status = RN_ERR_SYS, .text = "no such file"
  };
  const struct fix keep = *f;
  assert_int_equal(expect(f, RN_PARENT_OPEN).arg, RN_PARENT_FILE_SECRET);
  memcpy(f->fds, keep.fds, sizeof(f->fds));
  f->fd_count = keep.fd_count;
  rn_feature_secrets.reply(&f->node, &reply, -1);
}

/* The file may have changed after rpcnetd opened it. */
static void a_reload_during_a_reload_follows_it(void **state) {
  struct fix *f = *state;
  const struct rn_parent_msg reload = { .type = RN_PARENT_RELOAD };
  snprintf(f->cfg.node.secret_file, sizeof(f->cfg.node.secret_file), "file");
  for (int i = 0; i < 3; i++)
    assert_int_equal(rn_node_on_parent(&f->node, &reload, NULL, 0), RN_OK);
  refuse_secret(f);
  refuse_secret(f);
  expect_nothing(f);
}

static void a_reload_waits_for_room_in_the_channel(void **state) {
  struct fix *f = *state;
  const struct rn_parent_msg reload = { .type = RN_PARENT_RELOAD }, filler = { 0 };
  struct rn_parent_msg m;
  size_t len, no_fds = 0;
  snprintf(f->cfg.node.secret_file, sizeof(f->cfg.node.secret_file), "file");
  while (rn_sys_send(f->node.channel, &filler, sizeof(filler), NULL, 0) == RN_OK)
    ;
  assert_int_equal(rn_node_on_parent(&f->node, &reload, NULL, 0), RN_OK);
  while (rn_sys_recv(f->parent, &m, sizeof(m), &len, NULL, &no_fds) == RN_OK)
    assert_int_equal(m.type, filler.type);
  rn_feature_secrets.tick(&f->node, 0);
  refuse_secret(f);
  rn_feature_secrets.tick(&f->node, 0);
  expect_nothing(f);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    SERVING(newest_epoch_is_used_once_all_know_it),
    SERVING(the_client_of_a_rotation_learns_its_end),
    SERVING(a_reload_during_a_reload_follows_it),
    SERVING(a_reload_waits_for_room_in_the_channel),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
