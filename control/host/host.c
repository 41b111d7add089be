/* control/host/host.c */
#include "control/host/host.h"

#include <ctype.h>
#include <errno.h>
#include <glob.h>
#include <linux/sockios.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "util/err.h"

#define ARGS_MAX      128u
#define ANCESTORS_MAX 64u

/* Formats the variable arguments of the calling function, which begin after `format`. */
#define FORMAT(to, bytes, format)                                                                  \
  do {                                                                                             \
    va_list ap;                                                                                    \
    va_start(ap, format);                                                                          \
    vsnprintf(to, bytes, format, ap);                                                              \
    va_end(ap);                                                                                    \
  } while (0)

/* The same into an array of RN_HOST_PATH_BYTES, after the root. */
#define ROOTED(to, format)                                                                         \
  do {                                                                                             \
    const size_t n = (size_t)snprintf(to, RN_HOST_PATH_BYTES / 2, "%.200s", h->root);              \
    FORMAT((to) + n, RN_HOST_PATH_BYTES - n, format);                                              \
  } while (0)

/* ---- looking ---- */

static struct rn_word word_of(const char *text) {
  struct rn_word w;
  snprintf(w.text, sizeof(w.text), "%.*s", (int)strcspn(text, "\n"), text);
  return w;
}

static struct rn_word last_part(const char *path) {
  const char *slash = strrchr(path, '/');
  return word_of(slash != NULL ? slash + 1 : path);
}

/* The rest of the first record that begins with key. Records end with the byte `end`. */
static struct rn_word find_record(const char *path, int end, const char *key) {
  struct rn_word w = { "" };
  FILE *f = fopen(path, "re");
  char *line = NULL;
  size_t cap = 0;
  while (f != NULL && getdelim(&line, &cap, end, f) >= 0) {
    if (strncmp(line, key, strlen(key)) == 0) {
      w = word_of(line + strlen(key) + strspn(line + strlen(key), " \t"));
      break;
    }
  }
  free(line);
  if (f != NULL)
    fclose(f);
  return w;
}

const char *rn_host_path(const struct rn_host *h, char out[RN_HOST_PATH_BYTES], const char *path,
                         ...) {
  ROOTED(out, path);
  return out;
}

bool rn_host_has(const struct rn_host *h, const char *path, ...) {
  char full[RN_HOST_PATH_BYTES];
  ROOTED(full, path);
  return access(full, F_OK) == 0;
}

struct rn_word rn_host_read(const struct rn_host *h, const char *path, ...) {
  char full[RN_HOST_PATH_BYTES];
  ROOTED(full, path);
  return find_record(full, '\n', "");
}

struct rn_word rn_host_field(const struct rn_host *h, const char *key, const char *path, ...) {
  char full[RN_HOST_PATH_BYTES];
  ROOTED(full, path);
  return find_record(full, '\n', key);
}

int64_t rn_host_number(const struct rn_host *h, const char *path, ...) {
  char full[RN_HOST_PATH_BYTES];
  ROOTED(full, path);
  const struct rn_word w = find_record(full, '\n', "");
  return isdigit((unsigned char)w.text[0]) ? strtoll(w.text, NULL, 0) : -1;
}

struct rn_word rn_host_link(const struct rn_host *h, const char *path, ...) {
  char full[RN_HOST_PATH_BYTES], target[RN_HOST_PATH_BYTES] = "";
  ROOTED(full, path);
  return last_part(readlink(full, target, sizeof(target) - 1) > 0 ? target : "");
}

struct rn_word rn_host_match(const struct rn_host *h, size_t nth, const char *pattern, ...) {
  char full[RN_HOST_PATH_BYTES];
  glob_t g = { 0 };
  ROOTED(full, pattern);
  const bool found = glob(full, 0, NULL, &g) == 0 && nth < g.gl_pathc;
  const struct rn_word w = last_part(found ? g.gl_pathv[nth] : "");
  globfree(&g);
  return w;
}

int rn_host_ioctl(const struct rn_host *h, unsigned long request, struct ifreq *ifr) {
  snprintf(ifr->ifr_name, sizeof(ifr->ifr_name), "%s", h->card.interface);
  return h->ops->ioctl(request, ifr);
}

int rn_host_ethtool(const struct rn_host *h, void *command) {
  struct ifreq ifr = { .ifr_data = command };
  return rn_host_ioctl(h, SIOCETHTOOL, &ifr);
}

bool rn_host_may(const struct rn_host *h, int capability) {
  const struct rn_word set =
      rn_host_field(h, h->is_node ? "CapEff:" : "CapBnd:", "/proc/self/status");
  /* Without /proc nothing is known, and the start itself shows what is missing. */
  return set.text[0] == '\0' || (strtoull(set.text, NULL, 16) >> capability & 1) != 0;
}

/* sudo removes SSH_CONNECTION from the environment, but the shell that started sudo has it. */
bool rn_host_ssh(const struct rn_host *h, struct rn_word *client, struct rn_word *server) {
  struct rn_word pid = { "self" };
  char path[RN_HOST_PATH_BYTES];
  for (uint32_t i = 0; i < ANCESTORS_MAX && pid.text[0] != '\0'; i++) {
    const struct rn_word ends = /* "192.0.2.9 50000 192.0.2.1 22" */
        find_record(rn_host_path(h, path, "/proc/%s/environ", pid.text), '\0', "SSH_CONNECTION=");
    if (sscanf(ends.text, "%63s %*s %63s", client->text, server->text) == 2) {
      client->text[strcspn(client->text, "%")] = '\0'; /* the zone of a link-local address */
      server->text[strcspn(server->text, "%")] = '\0';
      return true;
    }
    pid = rn_host_field(h, "PPid:", "/proc/%s/status", pid.text);
  }
  return false;
}

/* ---- changing ---- */

int rn_host_fail(struct rn_host *h, int err, const char *why, ...) {
  char text[sizeof(h->why)]; /* an argument may be h->why itself */
  FORMAT(text, sizeof(text), why);
  memcpy(h->why, text, sizeof(text));
  return err;
}

static void say_step(const struct rn_host *h, const char *step) {
  fprintf(h->steps, "%s\n", step);
  fflush(h->steps);
}

static int step_ended(struct rn_host *h, const char *step, int error) {
  return error == 0 ? RN_OK : rn_host_fail(h, RN_ERR_SYS, "%s: %s", step, strerror(error));
}

int rn_host_write(struct rn_host *h, const char *text, const char *path, ...) {
  char full[RN_HOST_PATH_BYTES], step[RN_HOST_PATH_BYTES + 64];
  ROOTED(full, path);
  snprintf(step, sizeof(step), "echo %.48s%s> %s", text, text[0] != '\0' ? " " : "",
           full + strlen(h->root));
  say_step(h, step);
  return step_ended(h, step, h->ops->write(full, text));
}

int rn_host_set(struct rn_host *h, void *command, const char *step, ...) {
  char text[RN_HOST_PATH_BYTES];
  FORMAT(text, sizeof(text), step);
  say_step(h, text);
  return step_ended(h, text, rn_host_ethtool(h, command));
}

/* *output is to be freed, also after an error. */
static int run_command(struct rn_host *h, const char *command, char **output) {
  char words[RN_HOST_PATH_BYTES], *rest = words;
  const char *argv[ARGS_MAX + 1] = { 0 };
  snprintf(words, sizeof(words), "%s", command);
  for (size_t n = 0; n < ARGS_MAX && rest != NULL; n++)
    argv[n] = strsep(&rest, " ");
  const int error = h->ops->run(argv, output);
  if (error == ENOENT)
    return rn_host_fail(h, RN_ERR_SYS, "%s: the program %s is not installed", command, argv[0]);
  if (error == EIO && *output != NULL)
    return rn_host_fail(h, RN_ERR_SYS, "%s: %s", command, word_of(*output).text);
  return step_ended(h, command, error);
}

int rn_host_run(struct rn_host *h, const char *command, ...) {
  char text[RN_HOST_PATH_BYTES], *output = NULL;
  FORMAT(text, sizeof(text), command);
  say_step(h, text);
  const int err = run_command(h, text, &output);
  free(output);
  return err;
}

yyjson_mut_val *rn_host_ask(struct rn_host *h, const char *command, ...) {
  char text[RN_HOST_PATH_BYTES], *output = NULL;
  yyjson_mut_val *answer = NULL;
  FORMAT(text, sizeof(text), command);
  if (run_command(h, text, &output) == RN_OK) {
    yyjson_doc *doc = output != NULL ? yyjson_read(output, strlen(output), 0) : NULL;
    answer = yyjson_val_mut_copy(h->kept, yyjson_doc_get_root(doc));
    yyjson_doc_free(doc);
    if (answer == NULL)
      (void)rn_host_fail(h, RN_ERR_SYS, "%s: its answer is no JSON", text);
  }
  free(output);
  return answer;
}
