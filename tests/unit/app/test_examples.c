/* tests/unit/app/test_examples.c: the programs of examples/, each in a process of its own. */
#include "rn_test.h"

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node.h"

struct fix {
  struct node *node;
  pid_t program;
  char dir[64];
};

static int setup(void **state) {
  struct fix *f = calloc(1, sizeof(*f));
  f->node = node_new();
  snprintf(f->dir, sizeof(f->dir), "%s", node_path(f->node));
  *strrchr(f->dir, '/') = '\0';
  setenv("RPCNET_APP_SOCKET", node_path(f->node), 1);
  *state = f;
  return 0;
}

static int teardown(void **state) {
  struct fix *f = *state;
  if (f->program > 0) {
    kill(f->program, SIGKILL);
    waitpid(f->program, NULL, 0);
  }
  node_free(f->node);
  free(f);
  return 0;
}

/* Starts an example, and waits until it serves the method. */
static void start(struct fix *f, const char *name, const char *method) {
  char path[512];
  snprintf(path, sizeof(path), "%s/%s", name[0] == '/' ? "" : EXAMPLES, name);
  f->program = fork();
  if (f->program == 0) {
    execl(path, name, f->dir, NULL);
    _exit(127);
  }
  for (int i = 0; node_method(f->node, method) < 0; i++) {
    assert_int_equal(waitpid(f->program, NULL, WNOHANG), 0);
    assert_true(i < 30000);
    poll(NULL, 0, 1);
  }
}

/* Sends SIGTERM. The example must exit without an error and without a leak. */
static void stop(struct fix *f) {
  int status;
  kill(f->program, SIGTERM);
  assert_int_equal(waitpid(f->program, &status, 0), f->program);
  assert_int_equal(status, 0);
  f->program = 0;
}

static struct node_said expect(struct fix *f, uint64_t call, uint16_t type) {
  struct node_said said;
  assert_true(node_await(f->node, 0, &said));
  assert_int_equal(said.call, call);
  assert_int_equal(said.type, type);
  return said;
}

static void expect_text(struct fix *f, uint64_t call, uint16_t type, const char *text) {
  const struct node_said said = expect(f, call, type);
  assert_string_equal((const char *)said.data, text);
  free(said.data);
}

static void open_stream(struct fix *f, uint64_t call, const char *method) {
  const struct rn_attach_head head = { .call = call,
                                       .method = (uint32_t)node_method(f->node, method) };
  assert_true(node_say(f->node, 0, RN_DOWN_OPEN, &head, NULL, 0));
}

static void say(struct fix *f, uint64_t call, uint16_t type, const void *data, size_t len) {
  while (!node_say(f->node, 0, type, &(struct rn_attach_head){ .call = call, .value = len }, data,
                   len))
    poll(NULL, 0, 1);
}

static void hello(void **state) {
  struct fix *f = *state;
  start(f, "example-hello", "greet");
  node_call(f->node, 0, 1, "greet", "Ada", 3);
  expect_text(f, 1, RN_UP_REPLY, "Hello, Ada!");
  stop(f);
}

static void hello_in_python(void **state) {
  struct fix *f = *state;
  setenv("LD_LIBRARY_PATH", LIBRARY, 1);
  if (PRELOAD[0] != '\0') {
    setenv("LD_PRELOAD", PRELOAD, 1);
    setenv("ASAN_OPTIONS", "detect_leaks=0", 1); /* Python itself leaks */
  }
  start(f, SOURCES "/hello.py", "greet");
  unsetenv("LD_PRELOAD");
  unsetenv("ASAN_OPTIONS");
  node_call(f->node, 0, 1, "greet", "Ada", 3);
  expect_text(f, 1, RN_UP_REPLY, "Hello, Ada!");
  stop(f);
}

static void calculator(void **state) {
  struct fix *f = *state;
  const int64_t in[2] = { 42, -6 }, zero[2] = { 1, 0 };
  start(f, "example-calculator", "divided_by");
  node_call(f->node, 0, 1, "divided_by", in, sizeof(in));
  const struct node_said said = expect(f, 1, RN_UP_REPLY);
  int64_t out;
  assert_int_equal(said.len, sizeof(out));
  memcpy(&out, said.data, sizeof(out));
  assert_int_equal(out, -7);
  free(said.data);
  node_call(f->node, 0, 2, "divided_by", zero, sizeof(zero));
  expect_text(f, 2, RN_UP_ERROR, "no i64 is the result of that");
  node_call(f->node, 0, 3, "plus", in, 8);
  expect_text(f, 3, RN_UP_ERROR, "plus takes two i64, not 8 bytes");
  stop(f);
}

static void chat(void **state) {
  struct fix *f = *state;
  start(f, "example-chat", "chat");
  for (uint64_t guest = 1; guest <= 3; guest++)
    open_stream(f, guest, "chat");
  say(f, 2, RN_DOWN_ITEM, "hi", 2);
  expect_text(f, 3, RN_UP_ITEM, "guest 2: hi");
  expect_text(f, 1, RN_UP_ITEM, "guest 2: hi");
  say(f, 1, RN_DOWN_END, NULL, 0);
  expect_text(f, 1, RN_UP_END, "");
  say(f, 2, RN_DOWN_CANCEL, NULL, 0);
  expect_text(f, 2, RN_UP_END, "");
  say(f, 3, RN_DOWN_END, NULL, 0);
  expect_text(f, 3, RN_UP_END, "");
  stop(f);
}

#define FILE_BYTES 3000000u

static void files(void **state) {
  struct fix *f = *state;
  uint8_t *data = malloc(FILE_BYTES);
  for (size_t i = 0; i < FILE_BYTES; i++)
    data[i] = (uint8_t)(i * 31 + (i >> 9));
  start(f, "example-files", "download");
  open_stream(f, 1, "upload");
  say(f, 1, RN_DOWN_ITEM, "data", 4);
  for (size_t at = 0; at < FILE_BYTES; at += 30000)
    say(f, 1, RN_DOWN_ITEM, data + at, 30000);
  say(f, 1, RN_DOWN_END, NULL, 0);
  expect_text(f, 1, RN_UP_ITEM, "1050000");
  expect_text(f, 1, RN_UP_ITEM, "2100000");
  expect_text(f, 1, RN_UP_ITEM, "3000000");
  expect_text(f, 1, RN_UP_END, "");
  open_stream(f, 5, "upload"); /* a cut upload leaves the file as it is */
  say(f, 5, RN_DOWN_ITEM, "data", 4);
  say(f, 5, RN_DOWN_ITEM, "part", 4);
  say(f, 5, RN_DOWN_CANCEL, NULL, 0);
  expect_text(f, 5, RN_UP_END, "");
  open_stream(f, 2, "download");
  say(f, 2, RN_DOWN_ITEM, "data", 4);
  say(f, 2, RN_DOWN_END, NULL, 0); /* the download goes on */
  expect_text(f, 2, RN_UP_ITEM, "3000000");
  for (size_t at = 0; at < FILE_BYTES;) {
    const struct node_said said = expect(f, 2, RN_UP_ITEM);
    assert_memory_equal(said.data, data + at, said.len);
    at += said.len;
    free(said.data);
    node_say(f->node, 0, RN_DOWN_WINDOW, &(struct rn_attach_head){ .call = 2, .value = said.len },
             NULL, 0);
  }
  expect_text(f, 2, RN_UP_END, "");
  open_stream(f, 3, "download");
  say(f, 3, RN_DOWN_ITEM, "../etc/passwd", 13);
  expect_text(f, 3, RN_UP_ERROR, "no such file");
  open_stream(f, 4, "download");
  say(f, 4, RN_DOWN_END, NULL, 0);
  expect_text(f, 4, RN_UP_ERROR, "no name of a file");
  stop(f);
  free(data);
  char path[128];
  snprintf(path, sizeof(path), "%s/data", f->dir);
  assert_int_equal(unlink(path), 0);
}

/* The program's peak memory use so far. */
static long most_memory_kib(const struct fix *f) {
  char line[256];
  long kib = 0;
  snprintf(line, sizeof(line), "/proc/%d/status", (int)f->program);
  FILE *status = fopen(line, "r");
  assert_non_null(status);
  while (kib == 0 && fgets(line, sizeof(line), status) != NULL)
    (void)sscanf(line, "VmHWM: %ld", &kib);
  fclose(status);
  assert_true(kib > 0);
  return kib;
}

static void await_end(struct fix *f, uint64_t call) {
  struct node_said said;
  do {
    assert_true(node_await(f->node, 0, &said));
    assert_int_equal(said.call, call);
    free(said.data);
  } while (said.type != RN_UP_END);
}

/* Uploads a file of `items` items. Then a caller asks for it, and reads none of it. */
static void upload_and_ask(struct fix *f, uint64_t call, uint32_t items) {
  static const uint8_t item[25000];
  open_stream(f, call, "upload");
  say(f, call, RN_DOWN_ITEM, "large", 5);
  for (uint32_t i = 0; i < items; i++) {
    say(f, call, RN_DOWN_ITEM, item, sizeof(item));
    node_drop(f->node);
  }
  say(f, call, RN_DOWN_END, NULL, 0);
  await_end(f, call);
  open_stream(f, call + 1, "download");
  say(f, call + 1, RN_DOWN_ITEM, "large", 5);
  say(f, call + 1, RN_DOWN_CANCEL, NULL, 0);
  await_end(f, call + 1);
}

static void files_of_any_size_take_the_same_memory(void **state) {
  struct fix *f = *state;
  char path[128];
  start(f, "example-files", "download");
  upload_and_ask(f, 1, 200); /* 5 MB */
  const long before = most_memory_kib(f);
  upload_and_ask(f, 3, 2000); /* 50 MB */
  /* The kernel's figure may be wrong by some pages for each core. */
  assert_in_range(most_memory_kib(f), before, before + 4096);
  stop(f);
  snprintf(path, sizeof(path), "%s/large", f->dir);
  assert_int_equal(unlink(path), 0);
}

static void tokens(void **state) {
  struct fix *f = *state;
  start(f, "example-tokens", "generate");
  open_stream(f, 1, "generate");
  say(f, 1, RN_DOWN_ITEM, "once upon a time", 16);
  say(f, 1, RN_DOWN_END, NULL, 0);
  expect_text(f, 1, RN_UP_ITEM, "once ");
  expect_text(f, 1, RN_UP_ITEM, "upon ");
  expect_text(f, 1, RN_UP_ITEM, "a ");
  expect_text(f, 1, RN_UP_ITEM, "time");
  expect_text(f, 1, RN_UP_END, "");
  stop(f);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(hello), CASE(hello_in_python), CASE(calculator),
    CASE(chat),  CASE(files),           CASE(files_of_any_size_take_the_same_memory),
    CASE(tokens)
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
