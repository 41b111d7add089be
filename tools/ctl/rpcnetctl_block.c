/* tools/ctl/rpcnetctl_block.c: the command about the block list. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "control/host/host.h"
#include "tools/ctl/rpcnetctl.h"

#define LINE_BYTES 256
#define BLANKS     " \t\r\n"

/* ---- addresses that only this program knows of ---- */

/* Adds the operator's SSH address to `spare`, the addresses that the node must not block. */
static void add_caller(yyjson_mut_doc *doc, yyjson_mut_val *spare) {
  const struct rn_host h = { .root = "" };
  struct rn_word client, server;
  if (rn_host_ssh(&h, &client, &server))
    yyjson_mut_obj_add(spare, yyjson_mut_strcpy(doc, client.text),
                       yyjson_mut_str(doc, "from which you are logged in"));
}

/* Adds the IPv4 gateways of this machine, which the node uses in mode shared. */
static void add_gateways4(yyjson_mut_doc *doc, yyjson_mut_val *spare) {
  FILE *f = fopen("/proc/net/route", "re");
  char line[LINE_BYTES], text[16];
  unsigned int to, by; /* as stored: the first octet is the lowest */
  while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
    if (sscanf(line, "%*s %x %x", &to, &by) != 2 || to != 0 || by == 0)
      continue;
    snprintf(text, sizeof(text), "%u.%u.%u.%u", by & 255, by >> 8 & 255, by >> 16 & 255, by >> 24);
    yyjson_mut_obj_add(spare, yyjson_mut_strcpy(doc, text), yyjson_mut_str(doc, "the gateway"));
  }
  if (f != NULL)
    fclose(f);
}

/* The same for IPv6. A line has destination, its length, source, its length and gateway. */
static void add_gateways6(yyjson_mut_doc *doc, yyjson_mut_val *spare) {
  FILE *f = fopen("/proc/net/ipv6_route", "re");
  char line[LINE_BYTES], hex[33], text[40];
  unsigned int bits;
  while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
    if (sscanf(line, "%*s %x %*s %*s %32s", &bits, hex) != 2 || bits != 0 || strspn(hex, "0") == 32)
      continue;
    snprintf(text, sizeof(text), "%.4s:%.4s:%.4s:%.4s:%.4s:%.4s:%.4s:%.4s", hex, hex + 4, hex + 8,
             hex + 12, hex + 16, hex + 20, hex + 24, hex + 28);
    yyjson_mut_obj_add(spare, yyjson_mut_strcpy(doc, text), yyjson_mut_str(doc, "the gateway"));
  }
  if (f != NULL)
    fclose(f);
}

/* The same for all prefixes of a file, so it is made once. It lasts until the program ends. */
static yyjson_mut_val *spared_addresses(void) {
  static yyjson_mut_doc *doc;
  if (doc == NULL) {
    doc = yyjson_mut_doc_new(NULL);
    yyjson_mut_val *spare = yyjson_mut_obj(doc);
    yyjson_mut_doc_set_root(doc, spare);
    add_caller(doc, spare);
    add_gateways4(doc, spare);
    add_gateways6(doc, spare);
  }
  return yyjson_mut_doc_get_root(doc);
}

/* ---- requests ---- */

static int change_one(const struct rn_ctl_args *a, const char *prefix) {
  char request[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  if (strlen(prefix) >= LINE_BYTES) {
    fprintf(stderr, "rpcnetctl: %.40s...: too long for a prefix\n", prefix);
    return EXIT_FAILURE;
  }
  yyjson_mut_doc *doc = rn_ctl_begin("block", &root);
  yyjson_mut_obj_add_str(doc, root, "action", a->operands[0]);
  yyjson_mut_obj_add_str(doc, root, "prefix", prefix);
  yyjson_mut_obj_add_bool(doc, root, "force", a->force);
  yyjson_mut_obj_add_val(doc, root, "spare", yyjson_mut_val_mut_copy(doc, spared_addresses()));
  rn_ctl_finish(doc, request);
  return rn_ctl_show(a, request, rn_ctl_print_nothing);
}

/* A line has one prefix or none. Blanks and a comment after # are ignored. */
static int change_line(const struct rn_ctl_args *a, char *line) {
  char *rest;
  line[strcspn(line, "#")] = '\0';
  const char *prefix = strtok_r(line, BLANKS, &rest);
  if (prefix == NULL)
    return EXIT_SUCCESS;
  const char *more = strtok_r(NULL, BLANKS, &rest);
  if (more == NULL)
    return change_one(a, prefix);
  fprintf(
      stderr,
      "rpcnetctl: %.60s is followed by %.60s: write one prefix a line, and # before a comment\n",
      prefix, more);
  return EXIT_FAILURE;
}

/* Goes on after a line that is wrong. */
static int change_all(const struct rn_ctl_args *a, const char *name) {
  FILE *f = strcmp(name, "-") == 0 ? stdin : fopen(name, "re");
  char *line = NULL;
  size_t cap = 0;
  int status = EXIT_SUCCESS;
  if (f == NULL) {
    perror(name);
    return EXIT_FAILURE;
  }
  while (getline(&line, &cap, f) >= 0) {
    if (change_line(a, line) != EXIT_SUCCESS)
      status = EXIT_FAILURE;
  }
  if (!feof(f)) {
    perror(name);
    status = EXIT_FAILURE;
  }
  free(line);
  if (f != stdin)
    fclose(f);
  return status;
}

static void print_blocks(FILE *out, yyjson_val *r) {
  const uint64_t count = yyjson_get_uint(yyjson_obj_get(r, "count"));
  yyjson_val *prefixes = yyjson_obj_get(r, "prefixes"), *p;
  size_t i, n;
  yyjson_arr_foreach(prefixes, i, n, p) { fprintf(out, "%s\n", yyjson_get_str(p)); }
  if (count > yyjson_arr_size(prefixes))
    fprintf(out, "and %" PRIu64 " more\n", count - yyjson_arr_size(prefixes));
}

int rn_ctl_block(const struct rn_ctl_args *a) {
  char request[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  const char *word = a->operand_count > 0 ? a->operands[0] : "list";
  if (strcmp(word, "list") != 0 && strcmp(word, "add") != 0 && strcmp(word, "del") != 0) {
    fprintf(stderr, "rpcnetctl: block takes list, add PREFIX or del PREFIX, not %s\n", word);
    return RN_CTL_EXIT_USAGE;
  }
  if (a->operand_count > 1) {
    const char *what = a->operands[1];
    return what[0] == '@'           ? change_all(a, what + 1)
           : strcmp(what, "-") == 0 ? change_all(a, what)
                                    : change_one(a, what);
  }
  yyjson_mut_doc *doc = rn_ctl_begin("block", &root);
  if (a->count != UINT32_MAX)
    yyjson_mut_obj_add_uint(doc, root, "limit", a->count);
  rn_ctl_finish(doc, request);
  return rn_ctl_show(a, request, print_blocks);
}
