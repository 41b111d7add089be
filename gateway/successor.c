/* gateway/successor.c: reads the tables of proc_net(5), which list listening sockets first. */
#include "gateway/listen.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { COLUMN_LOCAL = 1, COLUMN_STATE = 3, COLUMN_INODE = 9, COLUMNS };

#define LISTENS     "0A"
#define WORD_DIGITS 8U

/* text: words of the address in the machine's order, a colon, and the port, all in hex. */
static struct rn_addr addr_of(const char *text) {
  const size_t digits = strcspn(text, ":");
  struct rn_addr a = { .family = digits == WORD_DIGITS ? 4 : 6 };
  for (size_t at = 0; at + WORD_DIGITS <= digits && at / 2 < sizeof(a.ip); at += WORD_DIGITS) {
    char hex[WORD_DIGITS + 1] = { 0 };
    const uint32_t word = (uint32_t)strtoul(memcpy(hex, text + at, WORD_DIGITS), NULL, 16);
    memcpy(a.ip + (at / 2), &word, sizeof(word));
  }
  a.port = (uint16_t)strtoul(text + digits + (text[digits] == ':'), NULL, 16);
  return a;
}

static bool is_any(const struct rn_addr *a) {
  return memcmp(a->ip, (struct rn_addr){ 0 }.ip, sizeof(a->ip)) == 0;
}

static bool is_successor(const struct rn_gw_listeners *all, struct rn_addr at, uint64_t inode) {
  bool overlaps = false;
  for (const struct rn_gw_listener *l = all->of; l < all->of + all->count; l++) {
    struct stat own;
    if (l->addr.port != at.port)
      continue;
    if (fstat(l->fd, &own) == 0 && own.st_ino == inode)
      return false;
    overlaps = overlaps || rn_addr_same_ip(&l->addr, &at) || is_any(&l->addr) || is_any(&at);
  }
  return overlaps;
}

static bool has_successor_in(const char *path, const struct rn_gw_listeners *all, bool if_missing) {
  FILE *table = fopen(path, "re");
  char line[256];
  bool found = false;
  if (table == NULL)
    return if_missing;
  for (bool is_heading = true; !found && fgets(line, sizeof(line), table) != NULL;
       is_heading = false) {
    char *columns[COLUMNS], *rest = line;
    for (size_t i = 0; i < COLUMNS; i++)
      columns[i] = strtok_r(i == 0 ? line : NULL, " ", &rest);
    if (is_heading)
      continue;
    if (columns[COLUMN_INODE] == NULL || strcmp(columns[COLUMN_STATE], LISTENS) != 0)
      break;
    found = is_successor(all, addr_of(columns[COLUMN_LOCAL]),
                         strtoull(columns[COLUMN_INODE], NULL, 10));
  }
  (void)fclose(table);
  return found;
}

bool rn_gw_has_successor(const struct rn_gw_listeners *all) {
  return has_successor_in("/proc/self/net/tcp", all, true) ||
         has_successor_in("/proc/self/net/tcp6", all, false);
}
