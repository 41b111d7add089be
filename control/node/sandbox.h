/* control/node/sandbox.h: the system calls that rpcnet-control may make once it runs. */
#pragma once

/* Applies to all threads, also those of the thread pool. A call that is not in the table fails with
 * EPERM. RN_OK, or RN_ERR_SYS, which is logged. */
int rn_control_sandbox(void);
