/* tests/sim/harm/yardstick.h: one plain queue, which shares no code with the product.
 *
 * It serves the oldest call first, drops calls whose callers have gone, and estimates nothing. It
 * learns of a broken part after ten failed calls, and of its recovery at once. A process that
 * declares no slots gets each call at once. The workload is played several times: with the least
 * busy process or the next in rotation, with links that are slower or faster, and knowing of a
 * broken part at once. */
#pragma once
#include "workload.h"

#define YARDSTICK_LEARNS 10U

/* How many good calls it can lose, all of them to a broken part. HARM_NEVER: the workload does not
 * count, because it loses others, or leaves a caller less than a quarter of its time. */
uint32_t yardstick_losses(const struct workload *w, struct harm_calls *calls);
