/* control/host/check.h: what a port needs of its machine. Each need is one constant structure in
 * one file, and a line of lib/schema/checks.def. rpcnetd runs them when it starts, and `rpcnetctl
 * port` runs the same ones.
 *
 *   check.c      runs the checks
 *   setup.c      init and fini, and the file with what was there before
 *   addresses.c  an interface's addresses and routes, for a card that is taken from the kernel
 *   card.c       finds the card
 *   host.c       reads and changes the machine; linux.c has the real one */
#pragma once
#include "control/host/host.h"

enum rn_verdict {
  RN_CHECK_FINE,
  RN_CHECK_NOTE,    /* works, but the operator should know */
  RN_CHECK_SLOW,    /* works, but slower than it could */
  RN_CHECK_BROKEN,  /* the node does not start */
  RN_CHECK_UNKNOWN, /* cannot be seen from here */
};

struct rn_finding {
  const char *name; /* of the check */
  const struct rn_check *check;
  char card[16]; /* the member of a bond that it is about; else empty */
  enum rn_verdict verdict;
  bool by_init; /* the check's init can mend it */
  char found[384];
  char wanted[256];  /* empty if there is nothing to do */
  char command[256]; /* mends it, or shows more; may be empty */
  struct {           /* what `rpcnetctl doctor --fix` writes; empty if it cannot mend it */
    char files[192]; /* a pattern of the shell */
    char value[48];
  } setting;
};

struct rn_check {
  bool (*applies)(const struct rn_host *h);
  /* Changes nothing and needs no privilege. Calls rn_found, and perhaps rn_wanted. */
  void (*check)(const struct rn_host *h, struct rn_finding *f);
  /* Mends a finding with by_init. First it adds to the object `kept` what fini needs, and calls
   * rn_host_keep. `kept` may have the values of an earlier init. RN_OK, or an error with h->why.
   * NULL: only the operator can mend it. */
  int (*init)(struct rn_host *h, yyjson_mut_val *kept);
  /* Puts back what init has kept. It must also work after an init or fini that was cut short. */
  int (*fini)(struct rn_host *h, yyjson_mut_val *kept);
  bool of_process;        /* about the process that starts the node, not about the machine */
  bool of_all_cards;      /* the members of a bond mostly share its finding */
  bool interrupts;        /* init interrupts the other traffic of the interface */
  const char *privileges; /* of the person who can mend it; NULL: it is the configuration */
};

enum {
#define RN_CHECK(name, help) RN_CHECK_AT_##name,
#include "schema/checks.def"
  RN_CHECK_COUNT
};
#define RN_CHECK(name, help) extern const struct rn_check rn_check_##name;
#include "schema/checks.def"

struct rn_check_entry {
  const char *name;
  const struct rn_check *check;
};
extern const struct rn_check_entry rn_checks[RN_CHECK_COUNT];

/* "fine", "not known" and so on. */
const char *rn_verdict_word(enum rn_verdict verdict);

/* Adds an object with the name, the verdict and the texts of f to a list, and returns it. */
yyjson_mut_val *rn_finding_json(yyjson_mut_doc *doc, yyjson_mut_val *list,
                                const struct rn_finding *f);

/* Finds the card, and runs all checks that apply. Returns the number of findings. */
size_t rn_host_check(struct rn_host *h, struct rn_finding out[RN_CHECK_COUNT]);

#define RN_FINDINGS_MAX ((size_t)RN_CHECK_COUNT * RN_CONFIG_MEMBERS_MAX)
/* The same for each card of a bond. A finding about all cards comes only once. h->card is then a
 * card that is missing, or else the last one. */
size_t rn_host_check_all(struct rn_host *h, struct rn_finding out[RN_FINDINGS_MAX]);

/* Runs the checks on this machine for a process that is about to open the port, and logs what is
 * not fine. RN_OK; RN_ERR_CONFIG: the configuration does not fit the machine; RN_ERR_SYS: something
 * else is broken, or systemd has started the node and its interface or card is missing. */
int rn_host_allows(const struct rn_config *cfg, struct rn_card *card);

/* setup.c: mends what can be mended, and keeps the old values in node.run_dir/port. RN_OK, also if
 * nothing was to do; else an error with h->why. RN_ERR_REFUSED, with nothing changed: something is
 * broken that has to be mended first, or the interface is in use and force is false. RN_ERR_STATE:
 * this user may not keep values there. */
int rn_host_init(struct rn_host *h, bool force);
/* setup.c: puts the old values back. RN_OK; RN_ERR_NOENT: none are kept; else an error with h->why,
 * and what was not put back stays kept. */
int rn_host_fini(struct rn_host *h);

/* ---- for the checks ---- */

RN_PRINTF(3) void rn_found(struct rn_finding *f, enum rn_verdict verdict, const char *found, ...);
/* Appends to the text of rn_found. */
RN_PRINTF(2) void rn_found_more(struct rn_finding *f, const char *more, ...);
RN_PRINTF(2) void rn_wanted(struct rn_finding *f, const char *wanted, ...);
RN_PRINTF(2) void rn_command(struct rn_finding *f, const char *command, ...);

/* For `applies`. */
bool rn_check_is_xdp(const struct rn_host *h);
bool rn_check_is_card(const struct rn_host *h); /* of port.driver nic */

/* setup.c: makes and locks a directory for old values, so that only one command at a time changes
 * the machine. Returns the lock's descriptor, or -1 with h->why. */
int rn_host_lock(struct rn_host *h, const char *parent, const char *name);
/* setup.c: reads h->kept from a file, which need not exist. The path has the root in front. RN_OK,
 * or RN_ERR_SYS with h->why. The caller frees h->kept, also after an error. */
int rn_host_read_kept(struct rn_host *h, const char *path);
/* setup.c: writes h->kept to its file. RN_OK, or RN_ERR_SYS with h->why. */
int rn_host_keep(struct rn_host *h);
/* Adds a number to kept, unless an earlier init has added it. */
void rn_keep_number(struct rn_host *h, yyjson_mut_val *kept, const char *key, uint64_t n);
/* Values of a JSON object; 0 or "" if there is none. */
uint64_t rn_kept_number(yyjson_mut_val *kept, const char *key);
const char *rn_kept_text(yyjson_mut_val *kept, const char *key);
