/* lib/codec/form.c */
#include "codec/form.h"

/* ---- texts ---- */

void rn_out_digits(struct rn_out *out, uint64_t v, unsigned int base, unsigned int width) {
  char digits[20];
  size_t count = 0;
  for (; v > 0 || count < width; v /= base)
    digits[count++] = "0123456789abcdef"[v % base];
  while (count > 0)
    rn_out_char(out, digits[--count]);
}

bool rn_scan_word(struct rn_scan *s, const char *word) {
  const size_t len = strlen(word);
  const bool found = len <= (size_t)(s->end - s->at) && memcmp(s->at, word, len) == 0;
  s->at += found ? len : 0;
  return found;
}

static unsigned int digit_of(char c) {
  if (c >= '0' && c <= '9')
    return (unsigned int)(c - '0');
  const int letter = c | 0x20;
  return letter >= 'a' && letter <= 'f' ? (unsigned int)(letter - 'a' + 10) : 16;
}

size_t rn_scan_digits(struct rn_scan *s, unsigned int base, size_t most, uint64_t *v) {
  size_t count = 0;
  for (*v = 0; count < most && s->at < s->end && digit_of(*s->at) < base; count++, s->at++)
    if (__builtin_mul_overflow(*v, base, v) || __builtin_add_overflow(*v, digit_of(*s->at), v))
      *v = UINT64_MAX;
  return count;
}

size_t rn_form_text(const struct rpcnet_form *form, const void *value,
                    char text[RN_FORM_TEXT_BYTES]) {
  struct rn_out out = { .buf = (uint8_t *)text, .cap = RN_FORM_TEXT_BYTES };
  form->write(&out, value);
  return out.len;
}

int rpcnet_parse(const struct rpcnet_type *type, struct rpcnet_str text, void *value) {
  _Alignas(16) uint8_t parsed[RN_FORM_VALUE_BYTES] = { 0 };
  if (type->kind != RPCNET_KIND_FORM || type->form->parse == NULL || text.len == 0)
    return RPCNET_ERROR;
  struct rn_scan s = { text.data, text.data + text.len };
  if (!type->form->parse(&s, parsed) || s.at != s.end || rn_form_wrong(type->form, parsed) != NULL)
    return RPCNET_ERROR;
  memcpy(value, parsed, type->size);
  return RPCNET_OK;
}

/* ---- values ---- */

const char *rn_form_wrong(const struct rpcnet_form *form, const void *value) {
  return form->wrong != NULL ? form->wrong(value) : NULL;
}

const char *rn_form_settle(const struct rpcnet_form *form, void *value) {
  if (form->settle != NULL)
    form->settle(value);
  return rn_form_wrong(form, value);
}

/* ---- bincode ---- */

static void put_with_length(struct rn_out *out, const void *data, uint64_t len) {
  rn_out_put(out, &len, sizeof(len));
  rn_out_put(out, data, len);
}

/* A shape has only integers, bytes, and tuples, structs and enums of these. */
static void put_shape(struct rn_out *out, const struct rpcnet_type *type, const uint8_t *value) {
  if (type->binary) {
    const struct rn_items all = rn_codec_items(type, value);
    put_with_length(out, all.items, all.len);
  } else if (type->kind == RPCNET_KIND_ENUM) {
    const struct rpcnet_member *m = rn_codec_variant(type, value);
    rn_out_put(out, value, sizeof(uint32_t));
    put_shape(out, m->type, value + m->offset);
  } else if (type->members != NULL) {
    for (size_t i = 0; i < type->count; i++)
      put_shape(out, type->members[i].type, value + type->members[i].offset);
  } else {
    rn_out_put(out, value, type->size);
  }
}

static void get_shape(struct rpcnet_reader *r, const struct rpcnet_type *type, uint8_t *value) {
  if (type->kind == RPCNET_KIND_BYTES) {
    *(struct rpcnet_bytes *)value = rpcnet_get_bytes(r);
  } else if (type->kind == RPCNET_KIND_ENUM) {
    rpcnet_get_copy(r, value, sizeof(uint32_t));
    const struct rpcnet_member *m = rn_codec_variant(type, value);
    if (m != NULL)
      get_shape(r, m->type, value + m->offset); /* else the form's `wrong` finds the tag */
  } else if (type->members != NULL) {
    for (size_t i = 0; i < type->count; i++)
      get_shape(r, type->members[i].type, value + type->members[i].offset);
  } else {
    if (type->binary)
      rpcnet_get_length(r, type->size);
    rpcnet_get_copy(r, value, type->size);
  }
}

static void put_valid(struct rn_out *out, const struct rpcnet_form *form, const void *value) {
  char text[RN_FORM_TEXT_BYTES];
  if (form->shape != NULL)
    put_shape(out, form->shape, value);
  else
    put_with_length(out, text, rn_form_text(form, value, text));
}

void rn_form_bincode(struct rn_out *out, const struct rpcnet_type *type, const void *value) {
  out->wrong = rn_form_wrong(type->form, value);
  if (out->wrong == NULL)
    put_valid(out, type->form, value);
}

size_t rpcnet_form_size(const struct rpcnet_type *type, const void *value, bool *wrong) {
  struct rn_out out = { .cap = 0 };
  rn_form_bincode(&out, type, value);
  *wrong |= out.wrong != NULL;
  return out.len;
}

uint8_t *rpcnet_form_put(uint8_t *p, const struct rpcnet_type *type, const void *value) {
  struct rn_out out = { .buf = p, .cap = SIZE_MAX };
  put_valid(&out, type->form, value);
  return p + out.len;
}

void rpcnet_form_get(struct rpcnet_reader *r, const struct rpcnet_type *type, void *value) {
  const struct rpcnet_form *form = type->form;
  const char *wrong = NULL;
  memset(value, 0, type->size);
  if (form->shape != NULL) {
    get_shape(r, form->shape, value);
    wrong = rn_form_settle(form, value);
  } else if (rpcnet_parse(type, rpcnet_get_string(r), value) != RPCNET_OK) {
    wrong = form->bad_text;
  }
  if (wrong != NULL)
    rpcnet_reader_fail(r, wrong);
}
