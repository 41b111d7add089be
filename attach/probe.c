/* attach/probe.c */
#include "attach/probe.h"

#include <stdarg.h>
#include <stdio.h>

#include "http/request.h"
#include "messages.pb-c.h"

#define REFLECT(version) "grpc.reflection." version ".ServerReflection.ServerReflectionInfo"
#define RESPONSE_BYTES   (16u << 20)
#define STATUS_SERVING   1

static void hang_up(struct rn_at_probe *p) {
  if (p->is_asking)
    rn_at_stream_fini(&p->stream);
  p->is_asking = false;
}

static void forget_methods(struct rn_at_probe *p) {
  rn_at_services_clear(&p->services);
  rn_at_methods_copy(&p->methods, &p->options->methods);
  p->question = p->methods.count > 0 ? RN_AT_ASK_HEALTH : RN_AT_ASK_LIST;
  p->is_alpha = false;
}

void rn_at_probe_reset(struct rn_at_probe *p, const struct rn_at_options *options) {
  hang_up(p);
  p->options = options;
  p->verdict = RN_AT_UNKNOWN;
  p->due_ticks = 0;
  forget_methods(p);
}

__attribute__((format(printf, 3, 4))) static void
object(struct rn_at_probe *p, enum rn_at_verdict verdict, const char *format, ...) {
  va_list args;
  va_start(args, format);
  (void)vsnprintf(p->trouble, sizeof(p->trouble), format, args);
  va_end(args);
  p->verdict = verdict;
}

/* Whether the server lacks the service, or keeps it from us. */
static bool is_denied(enum rpcnet_code code) {
  return code == RPCNET_CODE_UNIMPLEMENTED || code == RPCNET_CODE_UNAUTHENTICATED ||
         code == RPCNET_CODE_PERMISSION_DENIED;
}

/* A server that is only busy keeps its last verdict. */
static bool is_busy(const struct rn_at_stream *s) {
  return s->end == RN_AT_REFUSED ||
         (s->reply.fault == RN_REASON_NONE && s->reply.code == RPCNET_CODE_RESOURCE_EXHAUSTED);
}

/* ---- questions ---- */

static void put(struct rn_at_probe *p, const ProtobufCMessage *m) {
  (void)protobuf_c_message_pack(
      m, rn_at_stream_add(&p->stream, protobuf_c_message_get_packed_size(m)));
}

static void ask(struct rn_at_probe *p, struct rn_at_channel *ch) {
  Pb__ReflectionRequest reflection;
  Pb__HealthRequest health;
  char all[] = "*";
  const char *method = p->is_alpha ? REFLECT("v1alpha") : REFLECT("v1");
  pb__reflection_request__init(&reflection);
  pb__health_request__init(&health);
  rn_at_stream_init(&p->stream, NULL);
  if (p->question == RN_AT_ASK_HEALTH) {
    method = RN_HTTP_HEALTH_METHOD;
    health.service = p->options->health_service;
    put(p, &health.base);
  } else if (p->question == RN_AT_ASK_LIST) {
    reflection.list_services = all;
    put(p, &reflection.base);
  } else {
    for (size_t i = 0; i < p->services.count; i++) {
      reflection.file_containing_symbol = p->services.of[i].name;
      put(p, &reflection.base);
    }
  }
  struct rn_at_head head = { 0 };
  rn_at_head_plain(&head, p->options->authority, method);
  rn_at_stream_half_close(&p->stream);
  rn_at_stream_start(&p->stream, ch, &head);
  rn_at_head_clear(&head);
  p->is_asking = true;
}

/* ---- responses ---- */

enum progress { WAIT, ASK_NOW, ASK_LATER };

static bool is_over(const struct rn_at_stream *s) {
  return s->end != RN_AT_OPEN || s->reply.fault != RN_REASON_NONE;
}

static bool has_own_method(const struct rn_at_methods *t) {
  for (size_t i = 0; i < t->count; i++) {
    if (!rn_at_is_reflection(t->of[i].name))
      return true;
  }
  return false;
}

static enum progress read_reflection(struct rn_at_probe *p) {
  struct rn_at_reply *r = &p->stream.reply;
  const char *wrong = NULL;
  for (struct rn_http_bytes m; wrong == NULL && rn_at_reply_peek(r, RESPONSE_BYTES, &m);) {
    wrong = rn_at_methods_reflect(&p->methods, &p->services, m);
    rn_at_reply_pop(r);
  }
  if (wrong == NULL && !is_over(&p->stream))
    return WAIT;
  rn_at_stream_judge(&p->stream, r->body.len == 0);
  if (wrong != NULL) {
    object(p, RN_AT_UNFIT, "reflection failed: %s", wrong);
  } else if (r->code != RPCNET_CODE_OK && !p->is_alpha && !is_busy(&p->stream)) {
    p->is_alpha = true;
    return ASK_NOW;
  } else if (is_denied(r->code)) {
    object(p, RN_AT_UNFIT,
           "it offers no reflection (%s): give --descriptor-set, or --unary and --stream",
           rpcnet_code_name((int)r->code));
  } else if (r->code != RPCNET_CODE_OK) {
    if (!is_busy(&p->stream))
      object(p, RN_AT_DOWN, "reflection failed with %s: %s", rpcnet_code_name((int)r->code),
             rn_at_reply_text(r));
  } else if (p->question == RN_AT_ASK_LIST || has_own_method(&p->methods)) {
    p->question++;
    return ASK_NOW;
  } else {
    object(p, RN_AT_UNFIT, "reflection shows no method%s",
           p->methods.allow != NULL ? " that --allow matches" : ": give --descriptor-set");
  }
  forget_methods(p);
  return ASK_LATER;
}

static void take_status(struct rn_at_probe *p, struct rn_http_bytes message) {
  Pb__HealthResponse *health = pb__health_response__unpack(NULL, message.len, message.data);
  if (health != NULL && health->status == STATUS_SERVING)
    p->verdict = RN_AT_SERVING;
  else
    object(p, RN_AT_DOWN, "its health check does not say SERVING");
  pb__health_response__free_unpacked(health, NULL);
}

static enum progress read_health(struct rn_at_probe *p) {
  struct rn_at_reply *r = &p->stream.reply;
  struct rn_http_bytes message = { 0 };
  const bool is_whole = rn_at_reply_only(r, RESPONSE_BYTES, &message);
  if (!is_over(&p->stream))
    return WAIT;
  rn_at_stream_judge(&p->stream, is_whole);
  const bool is_optional = p->options->health_service == NULL;
  if (r->code == RPCNET_CODE_OK) {
    take_status(p, message);
  } else if (is_optional && (is_denied(r->code) || r->code == RPCNET_CODE_NOT_FOUND)) {
    p->verdict = RN_AT_SERVING;
    if (is_denied(r->code))
      p->question = RN_AT_ASK_NOTHING;
  } else if (!is_busy(&p->stream)) {
    object(p, RN_AT_DOWN, "its health check failed with %s: %s", rpcnet_code_name((int)r->code),
           rn_at_reply_text(r));
  }
  return ASK_LATER;
}

void rn_at_probe_step(struct rn_at_probe *p, struct rn_at_channel *ch) {
  if (p->is_asking) {
    const enum progress next =
        p->question == RN_AT_ASK_HEALTH ? read_health(p) : read_reflection(p);
    if (next == WAIT) {
      rn_at_stream_credit(&p->stream);
      return;
    }
    hang_up(p);
    p->due_ticks = ch->age_ticks + (next == ASK_LATER ? RN_AT_TICKS_PER_S : 0);
  }
  if (p->question == RN_AT_ASK_NOTHING || ch->age_ticks < p->due_ticks ||
      !rn_at_channel_has_room(ch))
    return;
  if (p->question == RN_AT_ASK_HEALTH && p->options->no_health) {
    p->question = RN_AT_ASK_NOTHING;
    p->verdict = RN_AT_SERVING;
  } else {
    ask(p, ch);
  }
}
