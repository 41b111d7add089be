/* tests/unit/control/test_cert_files.c: how rpcnetd notices new certificates. */
#include "rn_test.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "control/supervisor/cert_files.h"
#include "util/err.h"

#define S 1000000000ull

static char dir[64], why[512];
static char cert[128], key[128];
static const char *const paths[RN_PARENT_CERT_FILES] = { cert, key, "", "" };
static struct rn_cert_files f;

static const char *in_dir(const char *name) {
  static char path[128];
  snprintf(path, sizeof(path), "%s/%s", dir, name);
  return path;
}

static void put(const char *path, const char *text) {
  FILE *out = fopen(path, "w");
  assert_non_null(out);
  fputs(text, out);
  assert_int_equal(fclose(out), 0);
}

/* Puts another file in the place of path. */
static void replace(const char *path, const char *text) {
  char next[160];
  snprintf(next, sizeof(next), "%s.next", path);
  put(next, text);
  assert_int_equal(rename(next, path), 0);
}

static void same_text(int fd, const char *wanted) {
  char got[32] = "";
  assert_true(fd >= 0);
  assert_int_equal(pread(fd, got, sizeof(got) - 1, 0), (ssize_t)strlen(wanted));
  assert_string_equal(got, wanted);
}

static bool look(uint64_t s) { return rn_cert_files_look(&f, paths, s * S, why, sizeof(why)); }

static int setup(void **state) {
  (void)state;
  snprintf(dir, sizeof(dir), "/tmp/rn_certs_XXXXXX");
  assert_non_null(mkdtemp(dir));
  snprintf(cert, sizeof(cert), "%s/crt", dir);
  snprintf(key, sizeof(key), "%s/key", dir);
  put(cert, "cert 1");
  put(key, "key 1");
  rn_cert_files_init(&f);
  for (uint32_t i = 0; i < 2; i++)
    assert_true(rn_cert_files_open(&f, i, paths[i]) >= 0);
  rn_cert_files_serve(&f);
  return 0;
}

static int teardown(void **state) {
  char command[96];
  (void)state;
  rn_cert_files_close(&f);
  snprintf(command, sizeof(command), "rm -r %s", dir);
  return system(command);
}

static void a_renamed_pair_is_offered_when_it_rests(void **state) {
  (void)state;
  assert_false(look(1));
  assert_false(look(2));
  replace(key, "key 2");
  assert_false(look(3));
  replace(cert, "cert 2");
  assert_false(look(4)); /* has changed since the last look */
  assert_true(look(5));
  same_text(f.offered[0], "cert 2");
  same_text(f.offered[1], "key 2");
  assert_int_equal(f.offered[2], -1);
  /* A control process that starts now still gets the old files. */
  same_text(rn_cert_files_open(&f, 0, cert), "cert 1");
  same_text(rn_cert_files_open(&f, 1, key), "key 1");
  replace(key, "key 3");
  assert_false(look(6)); /* one offer at a time */
  assert_int_equal(rn_cert_files_answer(&f, true, 7 * S), RN_OK);
  assert_int_equal(rn_cert_files_answer(&f, true, 7 * S), RN_ERR_STATE);
  same_text(rn_cert_files_open(&f, 1, key), "key 2");
  assert_true(look(7));
  same_text(f.offered[1], "key 3");
}

/* Kubernetes replaces secrets like this: only a symbolic link in the path of the files changes. */
static void a_link_on_the_way_is_noticed(void **state) {
  (void)state;
  for (int i = 1; i <= 2; i++) {
    char name[16], path[160];
    snprintf(name, sizeof(name), "..%d", i);
    assert_int_equal(mkdir(in_dir(name), 0700), 0);
    snprintf(path, sizeof(path), "%s/..%d/key", dir, i);
    put(path, i == 1 ? "first" : "second");
  }
  assert_int_equal(symlink("..1", in_dir("..data")), 0);
  assert_int_equal(unlink(key), 0);
  assert_int_equal(symlink("..data/key", key), 0);
  assert_false(look(1));
  assert_true(look(2));
  same_text(f.offered[1], "first");
  assert_int_equal(rn_cert_files_answer(&f, true, 3 * S), RN_OK);
  assert_false(look(4));
  assert_int_equal(symlink("..2", in_dir("..data.next")), 0);
  char from[128];
  snprintf(from, sizeof(from), "%s", in_dir("..data.next"));
  assert_int_equal(rename(from, in_dir("..data")), 0);
  assert_false(look(5));
  assert_true(look(6));
  same_text(f.offered[1], "second");
}

static void a_file_that_is_being_written_is_waited_for(void **state) {
  (void)state;
  char text[32] = "cert";
  for (uint64_t s = 1; s < 6; s++) {
    strcat(text, "+");
    put(cert, text);
    assert_false(look(s));
  }
  assert_true(look(6));
  same_text(f.offered[0], "cert+++++");
}

static void a_missing_file_is_named(void **state) {
  (void)state;
  assert_int_equal(unlink(key), 0);
  assert_false(look(1));
  assert_string_equal(why, "");
  assert_false(look(2));
  assert_non_null(strstr(why, "/key: No such file"));
  for (uint64_t s = 3; s < 30; s++) { /* repeated every 10 s; control logs it only once */
    assert_false(look(s));
    assert_int_equal(why[0] != '\0', s == 12 || s == 22);
  }
  same_text(rn_cert_files_open(&f, 1, key), "key 1");
  put(key, "key 2");
  assert_false(look(30));
  assert_true(look(31));
}

static void refused_files_are_offered_again_later(void **state) {
  (void)state;
  replace(cert, "expired");
  assert_false(look(1));
  assert_true(look(2));
  assert_int_equal(rn_cert_files_answer(&f, false, 2 * S), RN_OK);
  for (uint64_t s = 3; s < 12; s++)
    assert_false(look(s));
  assert_true(look(12));
  assert_int_equal(rn_cert_files_answer(&f, false, 12 * S), RN_OK);
  same_text(rn_cert_files_open(&f, 0, cert), "cert 1");
  replace(cert, "cert 2"); /* other files need not wait */
  assert_false(look(13));
  assert_true(look(14));
}

static void files_that_were_only_looked_at_are_offered_again(void **state) {
  (void)state;
  replace(cert, "cert 2");
  assert_true(rn_cert_files_offer(&f, paths, why, sizeof(why)));
  rn_cert_files_drop(&f);
  assert_false(look(1));
  assert_true(look(2));
  same_text(f.offered[0], "cert 2");
}

/* Control may end for any reason. Its successor gets the files in use, even if newer files have
 * replaced them. But if a file in use was overwritten in place, its old content is lost: then all
 * files are opened again. */
static void only_files_that_were_written_over_are_opened_anew(void **state) {
  (void)state;
  replace(key, "broken");
  assert_false(look(1));
  assert_true(look(2));
  assert_int_equal(rn_cert_files_answer(&f, false, 2 * S), RN_OK);
  rn_cert_files_control_ended(&f);
  same_text(rn_cert_files_open(&f, 1, key), "key 1");
  replace(key, "key 2");
  put(cert, "certificate 2");
  rn_cert_files_control_ended(&f);
  same_text(rn_cert_files_open(&f, 0, cert), "certificate 2");
  same_text(rn_cert_files_open(&f, 1, key), "key 2");
  /* Control cannot serve with these files, and the operator replaces one of them. */
  replace(cert, "certificate 3");
  rn_cert_files_control_ended(&f);
  same_text(rn_cert_files_open(&f, 0, cert), "certificate 3");
}

static void a_pipe_holds_up_nothing(void **state) {
  (void)state;
  assert_int_equal(unlink(key), 0);
  assert_int_equal(mkfifo(key, 0600), 0);
  assert_false(look(1));
  assert_true(look(2)); /* control finds out that it is not a key */
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(a_renamed_pair_is_offered_when_it_rests, setup, teardown),
    cmocka_unit_test_setup_teardown(a_link_on_the_way_is_noticed, setup, teardown),
    cmocka_unit_test_setup_teardown(a_file_that_is_being_written_is_waited_for, setup, teardown),
    cmocka_unit_test_setup_teardown(a_missing_file_is_named, setup, teardown),
    cmocka_unit_test_setup_teardown(refused_files_are_offered_again_later, setup, teardown),
    cmocka_unit_test_setup_teardown(files_that_were_only_looked_at_are_offered_again, setup,
                                    teardown),
    cmocka_unit_test_setup_teardown(only_files_that_were_written_over_are_opened_anew, setup,
                                    teardown),
    cmocka_unit_test_setup_teardown(a_pipe_holds_up_nothing, setup, teardown),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
