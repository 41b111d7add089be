/* lib/wire/reason.h: the code and the text of each reason in lib/schema/reasons.def. */
#pragma once
#include "wire/context.h"

/* The numbers differ between versions, so they never go on the wire. */
enum rn_reason {
  RN_REASON_NONE, /* the code OK, and an empty text */
#define RN_REASON(id, ...) RN_REASON_##id,
#include "schema/reasons.def"
  RN_REASON_COUNT
};

/* The code with which the call ends. */
enum rpcnet_code rn_reason_code(enum rn_reason why);

/* How the error begins. The text is static, and ends with a NUL. */
const char *rn_reason_text(enum rn_reason why);

/* A status with that code and text. has: further fields without a value, such as NOT_RUN. */
struct rn_status rn_reason_status(enum rn_reason why, uint32_t has);
