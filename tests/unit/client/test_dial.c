/* tests/unit/client/test_dial.c: which addresses librpcnet dials, from which sockets, and with
 * which groups of TLS. All addresses are this machine's own. */
#include "rn_cases.h"

#include "fix.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <poll.h>
#include <stdatomic.h>

#define MANY 200u

static _Atomic bool silent; /* the name server of `silent` does not answer */

struct record {
  struct addrinfo ai;
  union {
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
  } addr;
};

/* The last address of each name is 127.0.0.1. Before it, `six` has MANY of IPv6, and other names 11
 * of IPv4. The last address of `dead` is not the server's either. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **out) {
  (void)service, (void)hints;
  while (strcmp(name, "silent") == 0 && silent)
    poll(NULL, 0, 1);
  const bool six = strcmp(name, "six") == 0;
  const uint32_t count = six ? MANY + 1 : 12;
  struct record *r = calloc(count, sizeof(*r));
  if (r == NULL)
    return EAI_MEMORY;
  for (uint32_t i = 0; i < count; i++) {
    const bool last = i + 1 == count;
    r[i].ai = (struct addrinfo){ .ai_family = six && !last ? AF_INET6 : AF_INET,
                                 .ai_addr = (struct sockaddr *)&r[i].addr,
                                 .ai_next = last ? NULL : &r[i + 1].ai };
    if (six && !last)
      r[i].addr.v6.sin6_addr = in6addr_loopback;
    else
      r[i].addr.v4.sin_addr.s_addr =
          htonl(INADDR_LOOPBACK + (last && strcmp(name, "dead") != 0 ? 0 : 1 + i));
  }
  *out = &r->ai;
  return 0;
}

void freeaddrinfo(struct addrinfo *list) { free(list); }

/* servers: each # stands for the server's port. */
static struct rpcnet_answer *call_at(struct fix *f, const char *servers, const char *groups) {
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .server_name = "localhost",
                                           .groups = groups };
  char at[256];
  int len = 0;
  for (const char *c = servers; *c != '\0'; c++)
    len += *c == '#' ? snprintf(at + len, sizeof(at) - (size_t)len, "%u", server_port(f->server))
                     : snprintf(at + len, sizeof(at) - (size_t)len, "%c", *c);
  rpcnet_client_close(f->cl);
  f->cl = rpcnet_client_open(at, &o);
  return rpcnet_client_call(f->cl, "echo", "x", 1, 20000);
}

TEST_WITH(every_address_of_every_server_is_tried, setup, teardown) {
  expect(call_at(*state, "four:#", NULL), RPCNET_ANSWER_OK, 1, "x");
  expect(call_at(*state, "six:#", NULL), RPCNET_ANSWER_OK, 1, "x");
  expect(call_at(*state, "dead:#,dead:#,four:#", NULL), RPCNET_ANSWER_OK, 1, "x");
}

TEST_WITH(a_silent_name_holds_up_no_other_server, setup, teardown) {
  silent = true;
  expect(call_at(*state, "127.0.0.1:#,silent:#", NULL), RPCNET_ANSWER_OK, 1, "x");
  expect(call_at(*state, "silent:#,four:#", NULL), RPCNET_ANSWER_OK, 1, "x");
  silent = false;
}

TEST_WITH(a_link_local_address_names_its_interface, setup, teardown) {
  expect(call_at(*state, "[fe80::1%no-such]:#,127.0.0.1:#", NULL), RPCNET_ANSWER_OK, 1, "x");
  expect(call_at(*state, "fe80::1%no-such", NULL), RPCNET_ANSWER_UNREACHED, 0,
         "has no interface no-such");
  expect(call_at(*state, "[fe80::1%]:#", NULL), RPCNET_ANSWER_MISUSE, 0, "1 to 15 bytes");
  expect(call_at(*state, "[::1%lo]:#", NULL), RPCNET_ANSWER_MISUSE, 0, "link-local");
}

/* A balancer in the socket layer, such as Cilium's, chooses once for a connected socket. */
TEST_WITH(the_socket_for_one_server_is_connected, setup, teardown) {
  struct fix *f = *state;
  uint32_t connected = 0;
  expect(call_at(f, "127.0.0.1:#", NULL), RPCNET_ANSWER_OK, 1, "x");
  for (int fd = 0; fd < 256; fd++) {
    struct sockaddr_in6 own = { 0 }, peer = { 0 }; /* IPv4 has the port at the same place */
    socklen_t own_bytes = sizeof(own), peer_bytes = sizeof(peer);
    if (getsockname(fd, (struct sockaddr *)&own, &own_bytes) == 0 &&
        getpeername(fd, (struct sockaddr *)&peer, &peer_bytes) == 0)
      connected += ntohs(own.sin6_port) == server_client_port(f->server) &&
                   ntohs(peer.sin6_port) == server_port(f->server);
  }
  assert_int_equal(connected, 1);
}

TEST_WITH(each_dial_has_a_new_port_and_old_sockets_are_closed, setup, teardown) {
  struct fix *f = *state;
  uint32_t changes = 0;
  expect(call_at(f, "127.0.0.1:#", NULL), RPCNET_ANSWER_OK, 1, "x");
  const uint32_t before = entries("/proc/self/fd");
  for (int i = 0; i < 3; i++) {
    const uint16_t old = server_client_port(f->server), port = server_port(f->server);
    server_stop(f->server);
    start_server(f, port);
    rpcnet_client_idempotent(f->cl, "echo");
    expect(rpcnet_client_call(f->cl, "echo", "x", 1, 20000), RPCNET_ANSWER_OK, 1, "x");
    changes += server_client_port(f->server) != old;
  }
  assert_in_range(changes, 2, 3); /* the kernel may choose a port again */
  assert_in_range(entries("/proc/self/fd"), 0, before);
}

TEST_WITH(post_quantum_keys_are_offered_and_can_be_required, setup, teardown) {
  struct fix *f = *state;
  expect(call_at(f, "127.0.0.1:#", "X25519MLKEM768"), RPCNET_ANSWER_UNREACHED, 0, "TLS alert");
  expect(call_at(f, "127.0.0.1:#", "X25519MLKEM768, P-256"), RPCNET_ANSWER_OK, 1, "x");
  expect(call_at(f, "127.0.0.1:#", "X25518"), RPCNET_ANSWER_MISUSE, 0, "X25518");
  server_kill(f->server);
  f->server = server_start(&(struct server_options){ .own = f->pki, .groups = "X25519MLKEM768" });
  expect(call_at(f, "127.0.0.1:#", NULL), RPCNET_ANSWER_OK, 1, "x");
  expect(call_at(f, "127.0.0.1:#", "X25519MLKEM768"), RPCNET_ANSWER_OK, 1, "x");
}
