/* tools/call/definition.c */
#include "tools/call/definition.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sys/read_file.h"

#define GENERATOR      "rpcnet-gen"
#define LINE_START     "{\"method\":\""
#define FILE_BYTES_MAX ((size_t)256 << 20)

bool rn_read_all(int fd, struct rn_message *out) {
  out->data = rn_sys_read_all(fd, FILE_BYTES_MAX, &out->len);
  return out->data != NULL;
}

/* Prefers the generator that is installed with this program. Returns an error number. */
static int start_generator(char *const argv[], int output, pid_t *pid) {
  char own[PATH_MAX + sizeof(GENERATOR)] = "";
  char *slash = readlink("/proc/self/exe", own, PATH_MAX) > 0 ? strrchr(own, '/') : NULL;
  if (slash != NULL)
    memcpy(slash + 1, GENERATOR, sizeof(GENERATOR));
  posix_spawn_file_actions_t actions;
  int err = posix_spawn_file_actions_init(&actions);
  if (err != 0)
    return err;
  err = posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  if (err == 0 && (slash == NULL || posix_spawn(pid, own, &actions, NULL, argv, environ) != 0))
    err = posix_spawnp(pid, GENERATOR, &actions, NULL, argv, environ);
  (void)posix_spawn_file_actions_destroy(&actions);
  return err;
}

/* The generator prints its own errors. */
static char *generate(const char *path, const char *codec) {
  const char *argv[] = { GENERATOR, "--describe", "--input", path, "--codec", codec, NULL };
  struct rn_message m = { 0 };
  int ends[2], status = 0;
  pid_t pid = 0;
  if (pipe2(ends, O_CLOEXEC) != 0) {
    perror("rpcnet-call: pipe");
    return NULL;
  }
  int err = start_generator((char *const *)(uintptr_t)argv, ends[1], &pid);
  (void)close(ends[1]);
  if (err == 0 && !rn_read_all(ends[0], &m))
    err = errno;
  (void)close(ends[0]);
  if (err != 0)
    (void)fprintf(stderr,
                  "rpcnet-call: --definition needs " GENERATOR
                  ", from the package librpcnet-dev: %s\n",
                  strerror(err));
  if (pid > 0 && waitpid(pid, &status, 0) == pid && status == 0)
    return m.data;
  free(m.data);
  return NULL;
}

char *rn_definition_read(const char *path, const char *codec) {
  char start[sizeof(LINE_START)] = "";
  struct rn_message m = { 0 };
  const int fd = open(path, O_RDONLY | O_CLOEXEC);
  const bool is_json =
      fd >= 0 && pread(fd, start, sizeof(start) - 1, 0) > 0 && strcmp(start, LINE_START) == 0;
  if (fd < 0 || (is_json && codec == NULL && !rn_read_all(fd, &m)))
    (void)fprintf(stderr, "rpcnet-call: %s: %s\n", path, strerror(errno));
  else if (is_json && codec != NULL)
    (void)fprintf(stderr, "rpcnet-call: %s names its codec itself: leave --codec out\n", path);
  else if (!is_json)
    m.data = generate(path, codec != NULL ? codec : "bincode");
  if (fd >= 0)
    (void)close(fd);
  return m.data;
}

bool rn_definition_next(const char **at, struct rn_defined *out) {
  while (**at != '\0') {
    const char *line = *at;
    const size_t len = strcspn(line, "\n");
    *at += len + (line[len] != '\0');
    if (strncmp(line, LINE_START, strlen(LINE_START)) != 0)
      continue;
    const char *method = line + strlen(LINE_START);
    *out = (struct rn_defined){ line, method, len, strcspn(method, "\"\n") };
    return true;
  }
  return false;
}
