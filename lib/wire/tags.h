/* lib/wire/tags.h: the tags by which a member describes itself: pairs of text (key and value),
 * ordered by key. The size is fixed: a tag that does not fit is refused. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "wire/swim.h"

#define RN_TAG_MAX    255u /* bytes of a key, and of a value */
#define RN_TAGS_BYTES 508u /* of all tags: each takes 2 bytes plus its key and value */

struct rn_tags {
  uint16_t bytes, count;
  uint8_t buf[RN_TAGS_BYTES]; /* for each: length of the key, of the value, both texts */
};

/* Adds or replaces. RN_OK; RN_ERR_LIMIT (a text above RN_TAG_MAX, no room); RN_ERR_INVAL (a text
 * that rn_text_printable refuses). */
int rn_tags_set(struct rn_tags *t, struct rn_bin_str key, struct rn_bin_str value);
/* Removes the tag. Returns whether it was there. */
bool rn_tags_unset(struct rn_tags *t, struct rn_bin_str key);
/* Whether the tag is there; *value points into *t, and is unchanged if the tag is missing. */
bool rn_tags_get(const struct rn_tags *t, struct rn_bin_str key, struct rn_bin_str *value);
/* The next tag from *pos (start with 0) on, in the order of the keys' bytes; false: no more. */
bool rn_tags_next(const struct rn_tags *t, uint16_t *pos, struct rn_bin_str *key,
                  struct rn_bin_str *value);
/* Whether t has every tag of wanted, with the same value. */
bool rn_tags_match(const struct rn_tags *t, const struct rn_tags *wanted);
bool rn_tags_eq(const struct rn_tags *a, const struct rn_tags *b);

/* Replaces *t by the tags of a message; of two with the same key the last one counts. Returns how
 * many rn_tags_set refused. */
uint64_t rn_tags_of_wire(struct rn_tags *t, struct rn_swim_tags from);
/* Writes the tags. Call it after rn_swim_put_update, with t->count as tag_count. */
void rn_tags_put(struct rn_bin_writer *w, const struct rn_tags *t);

/* Checks the order of the keys, the lengths and the count. Any bytes are safe. RN_OK or
 * RN_ERR_STATE. */
int rn_tags_check(const struct rn_tags *t);
