/* lib/wire/reason.c */
#include "wire/reason.h"

static const struct {
  const char *text;
  uint16_t text_bytes;
  uint8_t code;
} reasons[RN_REASON_COUNT] = {
  { "", 0, RPCNET_CODE_OK },
#define RN_REASON(id, clause, code, counter, text, help)                                           \
  { text, sizeof(text) - 1, RPCNET_CODE_##code },
#include "schema/reasons.def"
};

enum rpcnet_code rn_reason_code(enum rn_reason why) { return (enum rpcnet_code)reasons[why].code; }

const char *rn_reason_text(enum rn_reason why) { return reasons[why].text; }

struct rn_status rn_reason_status(enum rn_reason why, uint32_t has) {
  return (struct rn_status){ .has = RN_HAS(CODE) | RN_HAS(TEXT) | has,
                             .code = reasons[why].code,
                             .text = reasons[why].text,
                             .text_bytes = reasons[why].text_bytes };
}
