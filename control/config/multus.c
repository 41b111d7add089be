/* control/config/multus.c */
#include "control/config/multus.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <yyjson.h>

#include "sys/read_file.h"

#define ANNOTATION    "k8s.v1.cni.cncf.io/network-status"
#define FILE_VARIABLE "RPCNET_NETWORK_STATUS"
#define FILE_DEFAULT  "/etc/podnetinfo/annotations" /* as the Network Resources Injector has it */
#define FILE_BYTES    (1U << 20) /* a pod has at most 256 KiB of annotations, before quoting */
#define NO_IPAM       "the network needs an IPAM plugin with such addresses"
#define NOT_REPORTED  "its CNI plugin reports none"

static const struct field {
  const char *name;
  const char *pointer; /* RFC 6901, within an attachment */
  const char *advice;  /* if there is no value */
  int family;          /* 4 or 6: the first such address of a list */
} fields[] = {
  { "pci", "/device-info/pci/pci-address", "use the device plugin's variable PCIDEVICE_...", 0 },
  { "ipv4", "/ips", NO_IPAM, 4 },
  { "ipv6", "/ips", NO_IPAM, 6 },
  { "interface", "/interface", NOT_REPORTED, 0 },
  { "mac", "/mac", NOT_REPORTED, 0 },
};

struct lookup {
  char network[352];     /* with its namespace, if that was given */
  const char *interface; /* NULL: any */
  const struct field *field;
  char *out;
  size_t out_bytes;
};

/* Appends to the result, which is a value or an error. */
__attribute__((format(printf, 2, 3))) static void append(const struct lookup *l, const char *format,
                                                         ...) {
  const size_t used = strlen(l->out);
  va_list args;
  va_start(args, format);
  (void)vsnprintf(l->out + used, l->out_bytes - used, format, args);
  va_end(args);
}

static bool read_query(struct lookup *l, const char *query, size_t len) {
  if (len >= sizeof(l->network))
    return false;
  memcpy(l->network, query, len);
  char *field = l->network, *interface = strsep(&field, ":");
  (void)strsep(&interface, "@");
  l->interface = interface;
  for (size_t i = 0; field != NULL && i < sizeof(fields) / sizeof(fields[0]); i++) {
    if (strcmp(field, fields[i].name) == 0)
      l->field = &fields[i];
  }
  return l->field != NULL && l->network[0] != '\0';
}

/* ---- the file ---- */

/* Where the annotation's value begins; NULL: it is not there. A file with all annotations has lines
 * of the form key="value". */
static const char *annotation_in(const char *text) {
  if (text[strspn(text, " \t\r\n")] == '[')
    return text;
  for (const char *at = text; (at = strstr(at, ANNOTATION "=")) != NULL; at++) {
    if (at == text || at[-1] == '\n')
      return at + strlen(ANNOTATION "=");
  }
  return NULL;
}

/* The kubelet quotes a printable value as JSON would. */
static yyjson_doc *parse_status(const char *value) {
  yyjson_doc *doc = yyjson_read(value, strlen(value), YYJSON_READ_STOP_WHEN_DONE);
  const char *unquoted = yyjson_get_str(yyjson_doc_get_root(doc));
  if (unquoted == NULL)
    return doc;
  yyjson_doc *inner = yyjson_read(unquoted, strlen(unquoted), 0);
  yyjson_doc_free(doc);
  return inner;
}

static yyjson_doc *read_status(const struct lookup *l) {
  const char *set = getenv(FILE_VARIABLE);
  const char *path = set != NULL && set[0] != '\0' ? set : FILE_DEFAULT;
  size_t len;
  char *text = rn_sys_read_path(path, FILE_BYTES, &len);
  if (text == NULL) {
    append(l,
           "%s: %s; mount the pod's annotations there, readable for all users, or name their file "
           "in " FILE_VARIABLE,
           path, strerror(errno));
    return NULL;
  }
  const char *value = annotation_in(text);
  yyjson_doc *doc = value != NULL ? parse_status(value) : NULL;
  if (value == NULL && strstr(text, "cni.cncf.io/networks-status=") != NULL)
    append(l, "%s has only the obsolete annotation networks-status: update Multus", path);
  else if (value == NULL)
    append(l, "%s lacks " ANNOTATION ", which arrives some seconds after a pod's start", path);
  else if (doc == NULL)
    append(l, "%s: the network status is not valid JSON", path);
  free(text);
  return doc;
}

/* ---- one attachment ---- */

static const char *text_or_empty(yyjson_val *v) {
  const char *text = yyjson_get_str(v);
  return text != NULL ? text : "";
}

static bool is_meant(const struct lookup *l, yyjson_val *attachment) {
  const char *name = text_or_empty(yyjson_obj_get(attachment, "name")), *slash = strchr(name, '/');
  return (strcmp(name, l->network) == 0 || (slash != NULL && strcmp(slash + 1, l->network) == 0)) &&
         (l->interface == NULL ||
          yyjson_equals_str(yyjson_obj_get(attachment, "interface"), l->interface));
}

static yyjson_val *find_attachment(const struct lookup *l, yyjson_val *all) {
  yyjson_val *one, *found = NULL;
  size_t i, count, matches = 0;
  yyjson_arr_foreach(all, i, count, one) {
    if (is_meant(l, one) && matches++ == 0)
      found = one;
  }
  if (matches == 1)
    return found;
  append(l, "the pod has %s; it has%s",
         matches == 0 ? "no such network" : "several such networks, so name one in full",
         count == 0 ? " none" : "");
  yyjson_arr_foreach(all, i, count, one) {
    const char *interface = text_or_empty(yyjson_obj_get(one, "interface"));
    append(l, "%s %s%s%s", i > 0 ? "," : "", text_or_empty(yyjson_obj_get(one, "name")),
           interface[0] != '\0' ? "@" : "", interface);
  }
  return NULL;
}

static const char *first_address(yyjson_val *list, int family) {
  yyjson_val *one;
  size_t i, count;
  yyjson_arr_foreach(list, i, count, one) {
    const char *text = text_or_empty(one);
    if ((strchr(text, ':') != NULL ? 6 : 4) == family && strncmp(text, "fe80:", 5) != 0)
      return text;
  }
  return "";
}

static bool take_field(const struct lookup *l, yyjson_val *attachment) {
  const struct field *f = l->field;
  yyjson_val *v = yyjson_ptr_get(attachment, f->pointer);
  const char *text = f->family != 0 ? first_address(v, f->family) : text_or_empty(v);
  if (text[0] == '\0')
    append(l, "the status of the network %s has no %s: %s", l->network, f->name, f->advice);
  else /* Multus gives no prefix length, but other writers of the annotation may */
    append(l, "%.*s", (int)strcspn(text, "/"), text);
  return text[0] != '\0';
}

bool rn_multus_value(const char *query, size_t len, char *out, size_t out_bytes) {
  struct lookup l = { .out = out, .out_bytes = out_bytes };
  out[0] = '\0';
  if (!read_query(&l, query, len)) {
    append(&l, "write ${multus:NETWORK:FIELD}, with the field pci, ipv4, ipv6, interface or mac");
    return false;
  }
  yyjson_doc *doc = read_status(&l);
  yyjson_val *attachment = doc != NULL ? find_attachment(&l, yyjson_doc_get_root(doc)) : NULL;
  const bool good = attachment != NULL && take_field(&l, attachment);
  yyjson_doc_free(doc);
  return good;
}
