/* control/supervisor/dev_files.h: the directories and the certificate of `rpcnetd --dev`
 * (sys/dev.h). */
#pragma once
#include <stdint.h>

#include "control/supervisor/program.h"
#include "sys/dev.h"

struct rn_dev_files {
  char node[RN_DEV_RUN_BYTES + 8]; /* RUN/PORT */
  char tls[240];                   /* the directory of certificate and key */
};

/* Makes what is missing, and renews the certificate when due. RN_OK, or RN_ERR_SYS, logged. */
int rn_dev_files_make(uint16_t port, const struct rn_program *control, struct rn_dev_files *out);

/* If node.run_dir lies where the nodes of --dev keep their files, keeps the cleaner of /tmp away
 * from these until this program ends. */
void rn_dev_files_hold(const char *run_dir);
