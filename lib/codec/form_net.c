/* lib/codec/form_net.c: the addresses of Rust's std::net.
 *
 * inet_ntop is not used, because it differs from Rust: it writes ::102:304 as ::1.2.3.4. */
#include "codec/form.h"

#define GROUPS 8u /* of 16 bits, in an IPv6 address */

_Static_assert(sizeof(struct rpcnet_socket_addr) <= RN_FORM_VALUE_BYTES, "the largest value");

/* ---- write ---- */

static void write_ipv4(struct rn_out *out, const void *value) {
  const uint8_t *octets = value;
  for (size_t i = 0; i < 4; i++) {
    rn_out_text(out, i > 0 ? "." : "");
    rn_out_digits(out, octets[i], 10, 1);
  }
}

static unsigned int group(const uint8_t *octets, size_t idx) {
  return (unsigned int)octets[2 * idx] << 8 | octets[2 * idx + 1];
}

static void write_groups(struct rn_out *out, const uint8_t *octets, size_t from, size_t to) {
  for (size_t i = from; i < to; i++) {
    rn_out_text(out, i > from ? ":" : "");
    rn_out_digits(out, group(octets, i), 16, 1);
  }
}

/* RFC 5952, 4.2: "::" stands for the first of the longest runs of zeros, but not for one group. */
static void write_ipv6(struct rn_out *out, const void *value) {
  static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff };
  const uint8_t *octets = value;
  if (memcmp(octets, mapped, sizeof(mapped)) == 0) {
    rn_out_text(out, "::ffff:");
    write_ipv4(out, octets + sizeof(mapped));
    return;
  }
  size_t gap = GROUPS, longest = 1;
  for (size_t i = 0, run = 0; i < GROUPS; i++) {
    run = group(octets, i) == 0 ? run + 1 : 0;
    if (run > longest) {
      longest = run;
      gap = i + 1 - run;
    }
  }
  write_groups(out, octets, 0, gap);
  rn_out_text(out, gap < GROUPS ? "::" : "");
  write_groups(out, octets, gap + longest, GROUPS);
}

static void write_ip(struct rn_out *out, const void *value) {
  const struct rpcnet_ip_addr *v = value;
  if (v->tag == RPCNET_IP_V4)
    write_ipv4(out, &v->v4);
  else
    write_ipv6(out, &v->v6);
}

static void write_socket_v4(struct rn_out *out, const void *value) {
  const struct rpcnet_socket_addr_v4 *v = value;
  write_ipv4(out, &v->ip);
  rn_out_char(out, ':');
  rn_out_digits(out, v->port, 10, 1);
}

static void write_socket_v6(struct rn_out *out, const void *value) {
  const struct rpcnet_socket_addr_v6 *v = value;
  rn_out_char(out, '[');
  write_ipv6(out, &v->ip);
  if (v->scope_id != 0) {
    rn_out_char(out, '%');
    rn_out_digits(out, v->scope_id, 10, 1);
  }
  rn_out_text(out, "]:");
  rn_out_digits(out, v->port, 10, 1);
}

static void write_socket(struct rn_out *out, const void *value) {
  const struct rpcnet_socket_addr *v = value;
  if (v->tag == RPCNET_IP_V4)
    write_socket_v4(out, &v->v4);
  else
    write_socket_v6(out, &v->v6);
}

/* ---- parse ---- */

/* Changes nothing unless it succeeds. A leading zero could mean octal, so Rust refuses it. */
static bool parse_ipv4(struct rn_scan *s, void *value) {
  struct rn_scan rest = *s;
  uint8_t octets[4];
  for (size_t i = 0; i < sizeof(octets); i++) {
    uint64_t octet;
    if (i > 0 && !rn_scan_word(&rest, "."))
      return false;
    const char *first = rest.at;
    const size_t digits = rn_scan_digits(&rest, 10, 3, &octet);
    if (digits == 0 || octet > UINT8_MAX || (digits > 1 && *first == '0'))
      return false;
    octets[i] = (uint8_t)octet;
  }
  memcpy(value, octets, sizeof(octets));
  *s = rest;
  return true;
}

/* Takes up to `most` groups with colons between them, and returns their number. An IPv4 address
 * counts as two groups, and ends the list. */
static size_t parse_groups(struct rn_scan *s, uint8_t *octets, size_t most, bool *has_ipv4) {
  for (size_t i = 0; i < most; i++) {
    struct rn_scan rest = *s;
    uint64_t bits;
    if (i > 0 && !rn_scan_word(&rest, ":"))
      return i;
    *has_ipv4 = i + 2 <= most && parse_ipv4(&rest, octets + 2 * i);
    if (*has_ipv4) {
      *s = rest;
      return i + 2;
    }
    if (rn_scan_digits(&rest, 16, 4, &bits) == 0)
      return i;
    octets[2 * i] = (uint8_t)(bits >> 8);
    octets[2 * i + 1] = (uint8_t)bits;
    *s = rest;
  }
  return most;
}

static bool parse_ipv6(struct rn_scan *s, void *value) {
  uint8_t *octets = value, tail[2 * GROUPS];
  bool has_ipv4 = false;
  const size_t before = parse_groups(s, octets, GROUPS, &has_ipv4);
  if (before == GROUPS)
    return true;
  if (has_ipv4 || !rn_scan_word(s, "::"))
    return false;
  const size_t after = parse_groups(s, tail, GROUPS - 1 - before, &has_ipv4);
  memcpy(octets + 2 * (GROUPS - after), tail, 2 * after);
  return true;
}

static bool parse_ip(struct rn_scan *s, void *value) {
  struct rpcnet_ip_addr *v = value;
  v->tag = parse_ipv4(s, &v->v4) ? RPCNET_IP_V4 : RPCNET_IP_V6;
  return v->tag == RPCNET_IP_V4 || parse_ipv6(s, &v->v6);
}

static bool parse_port(struct rn_scan *s, uint16_t *port) {
  uint64_t number;
  if (!rn_scan_word(s, ":") || rn_scan_digits(s, 10, SIZE_MAX, &number) == 0)
    return false;
  *port = (uint16_t)number;
  return number <= UINT16_MAX;
}

static bool parse_socket_v4(struct rn_scan *s, void *value) {
  struct rpcnet_socket_addr_v4 *v = value;
  return parse_ipv4(s, &v->ip) && parse_port(s, &v->port);
}

static bool parse_socket_v6(struct rn_scan *s, void *value) {
  struct rpcnet_socket_addr_v6 *v = value;
  uint64_t scope = 0;
  if (!rn_scan_word(s, "[") || !parse_ipv6(s, &v->ip))
    return false;
  if (rn_scan_word(s, "%") && rn_scan_digits(s, 10, SIZE_MAX, &scope) == 0)
    return false;
  v->scope_id = (uint32_t)scope;
  return scope <= UINT32_MAX && rn_scan_word(s, "]") && parse_port(s, &v->port);
}

static bool parse_socket(struct rn_scan *s, void *value) {
  struct rpcnet_socket_addr *v = value;
  v->tag = *s->at == '[' ? RPCNET_IP_V6 : RPCNET_IP_V4;
  return v->tag == RPCNET_IP_V4 ? parse_socket_v4(s, &v->v4) : parse_socket_v6(s, &v->v6);
}

/* ---- shapes ---- */

#define OCTETS(c_type)                                                                             \
  RN_SHAPE(ARRAY, c_type, .count = sizeof(c_type), .item = RN_SHAPE_INTEGER(UINT, uint8_t))
#define IPV4      OCTETS(struct rpcnet_ipv4_addr)
#define IPV6      OCTETS(struct rpcnet_ipv6_addr)
#define PORT      RN_SHAPE_INTEGER(UINT, uint16_t)
#define SOCKET_V4 RN_SHAPE_PAIR(TUPLE, struct rpcnet_socket_addr_v4, socket_v4_parts, .name = NULL)
#define SOCKET_V6 RN_SHAPE_PAIR(TUPLE, struct rpcnet_socket_addr_v6, socket_v6_parts, .name = NULL)

static const struct rpcnet_member socket_v4_parts[] = {
  { .type = IPV4 },
  { .type = PORT, .offset = offsetof(struct rpcnet_socket_addr_v4, port) },
};

static const struct rpcnet_member socket_v6_parts[] = {
  { .type = IPV6 },
  { .type = PORT, .offset = offsetof(struct rpcnet_socket_addr_v6, port) },
};

static const struct rpcnet_member ip_variants[] = {
  { "V4", .type = IPV4, .offset = offsetof(struct rpcnet_ip_addr, v4) },
  { "V6", .type = IPV6, .offset = offsetof(struct rpcnet_ip_addr, v6) },
};

static const struct rpcnet_member socket_variants[] = {
  { "V4", .type = SOCKET_V4, .offset = offsetof(struct rpcnet_socket_addr, v4) },
  { "V6", .type = SOCKET_V6, .offset = offsetof(struct rpcnet_socket_addr, v6) },
};

static const char *wrong_tag(const void *value) {
  uint32_t tag;
  memcpy(&tag, value, sizeof(tag));
  return tag > RPCNET_IP_V6 ? "the tag of an address is neither V4 nor V6" : NULL;
}

RN_FORM(ipv4_addr, struct rpcnet_ipv4_addr, .shape = IPV4, .write = write_ipv4, .parse = parse_ipv4,
        .bad_text = "expected an IPv4 address, such as 192.0.2.1");

RN_FORM(ipv6_addr, struct rpcnet_ipv6_addr, .shape = IPV6, .write = write_ipv6, .parse = parse_ipv6,
        .bad_text = "expected an IPv6 address, such as 2001:db8::1");

RN_FORM(ip_addr, struct rpcnet_ip_addr,
        .shape = RN_SHAPE_PAIR(ENUM, struct rpcnet_ip_addr, ip_variants, .name = "IpAddr"),
        .write = write_ip, .parse = parse_ip, .wrong = wrong_tag,
        .bad_text = "expected an IP address, such as 192.0.2.1 or 2001:db8::1");

RN_FORM(socket_addr_v4, struct rpcnet_socket_addr_v4, .shape = SOCKET_V4, .write = write_socket_v4,
        .parse = parse_socket_v4,
        .bad_text = "expected an IPv4 address and a port, such as 192.0.2.1:80");

RN_FORM(socket_addr_v6, struct rpcnet_socket_addr_v6, .shape = SOCKET_V6, .write = write_socket_v6,
        .parse = parse_socket_v6,
        .bad_text = "expected an IPv6 address and a port, such as [2001:db8::1]:80");

RN_FORM(socket_addr, struct rpcnet_socket_addr,
        .shape = RN_SHAPE_PAIR(ENUM, struct rpcnet_socket_addr, socket_variants,
                               .name = "SocketAddr"),
        .write = write_socket, .parse = parse_socket, .wrong = wrong_tag,
        .bad_text = "expected an address and a port, such as 192.0.2.1:80 or [2001:db8::1]:80");
