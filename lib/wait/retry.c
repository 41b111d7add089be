/* lib/wait/retry.c */
#include "wait/retry.h"

static enum rn_retry_verdict after_refusal(struct rn_retry *r, enum rn_retry_verdict verdict) {
  if (r->refusals >= RN_RETRY_REFUSALS)
    return RN_RETRY_NO;
  r->refusals++;
  return verdict;
}

enum rn_retry_verdict rn_retry_decide(struct rn_retry *r, struct rn_setback s,
                                      struct rn_retry_call call) {
  if (s.kind >= RN_SETBACK_LOST && r->attempts < UINT8_MAX)
    r->attempts++;
  if (s.attempts > r->attempts)
    r->attempts = s.attempts;
  if (!call.can_resend || r->attempts >= RN_RETRY_ATTEMPTS)
    return RN_RETRY_NO;
  switch ((enum rn_setback_kind)s.kind) {
  case RN_SETBACK_UNSENT:
    return RN_RETRY_NOW;
  case RN_SETBACK_FULL:
  case RN_SETBACK_NO_ROOM:
    return RN_RETRY_WAIT;
  case RN_SETBACK_UNMARKED: /* a sender that can drop the trait does so instead */
    if (!call.picks_worker || r->unmarked == RN_RETRY_UNMARKED)
      return RN_RETRY_NO;
    r->unmarked++;
    return RN_RETRY_ELSEWHERE;
  case RN_SETBACK_DRAINING:
  case RN_SETBACK_UNSERVED:
  case RN_SETBACK_NO_METHOD:
    return after_refusal(r, RN_RETRY_ELSEWHERE);
  case RN_SETBACK_OVERLOADED: /* directors share their workers, so it would only spread */
    return call.picks_worker ? after_refusal(r, RN_RETRY_ELSEWHERE) : RN_RETRY_NO;
  case RN_SETBACK_DENIED: /* a director that the user has not named may have other rules */
    return call.picks_worker ? RN_RETRY_NO : after_refusal(r, RN_RETRY_ELSEWHERE);
  case RN_SETBACK_LOST:
  case RN_SETBACK_DROPPED:
    if (!call.is_idempotent && !s.is_idempotent)
      return RN_RETRY_NO;
    return s.kind == RN_SETBACK_LOST ? RN_RETRY_NOW : RN_RETRY_BUDGETED;
  case RN_SETBACK_NONE:
    break;
  }
  return RN_RETRY_NO;
}
