/* tools/bench/options.c */
#include "options.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "config/table.h"
#include "control/config/port_file.h"
#include "port.h"
#include "util/err.h"

#define LOSS_CONNECTIONS 64u /* enough to reach each lcore of a node */

double number(struct argp_state *state, const char *what, const char *arg, double low,
              double high) {
  char *end;
  errno = 0;
  double v = strtod(arg, &end);
  if (errno != 0 || *arg == '\0' || *end != '\0' || !(v >= low && v <= high))
    argp_error(state, "%s: \"%s\" is not a number from %.10g to %.10g", what, arg, low, high);
  return v;
}

uint32_t numbers(struct argp_state *state, const char *what, const char *arg, double high,
                 double *out, uint32_t most) {
  for (uint32_t count = 0; count < most; arg++) {
    char word[64];
    const size_t len = strcspn(arg, ",");
    snprintf(word, sizeof(word), "%.*s", (int)len, arg);
    out[count] = number(state, what, word, 0, high);
    for (uint32_t i = 0; i < count; i++) {
      if (out[i] == out[count])
        argp_error(state, "%s: %s is given twice", what, word);
    }
    count++;
    arg += len;
    if (*arg == '\0')
      return count;
  }
  argp_error(state, "%s takes at most %u values", what, most);
  return 0;
}

void take_payloads(struct bench_options *o, const char *arg, struct argp_state *state) {
  double sizes[BENCH_PAYLOADS_MAX];
  o->payload_count = numbers(state, "--payload", arg, 16u << 20, sizes, BENCH_PAYLOADS_MAX);
  o->payload_bytes = 0;
  for (uint32_t i = 0; i < o->payload_count; i++) {
    o->payloads[i] = (uint32_t)sizes[i];
    o->payload_bytes = (uint32_t)fmax(o->payload_bytes, sizes[i]);
  }
}

static int by_value(const void *a, const void *b) {
  return *(const double *)a < *(const double *)b ? -1 : 1;
}

double link_speed_of(const char *arg, struct argp_state *state) {
  static const char *const endings[] = { "", "b", "bit", "bps", "b/s", "bit/s" };
  char *unit;
  double speed = strtod(arg, &unit);
  unit += *unit == ' ';
  speed *= *unit == 'G' || *unit == 'g' ? 1e9 : *unit == 'M' || *unit == 'm' ? 1e6 : 0;
  for (size_t i = 0; speed >= 1e3 && speed <= 1e13 && i < sizeof(endings) / sizeof(*endings); i++) {
    if (strcmp(unit + 1, endings[i]) == 0)
      return speed;
  }
  argp_error(
      state,
      "--link-speed: \"%s\" is not a number of bits a second with M or G, such as 100M or 25G",
      arg);
  return 0;
}

static void read_config(struct bench_options *o, struct rn_config *cfg, struct argp_state *state) {
  if (o->port_text != NULL || o->mtu != 0)
    argp_error(state, "--config has the port and its MTU: leave out --port and --mtu");
  struct rn_config_errors *errs = rn_config_errors_new();
  const bool ok = errs != NULL && rn_config_load_port_file(o->config_file, cfg, errs) == RN_OK;
  if (errs != NULL && !ok)
    rn_config_errors_print(errs, stderr);
  rn_config_errors_free(errs);
  if (!ok)
    exit(EXIT_USAGE);
  if (cfg->port.driver == RN_CONFIG_DRIVER_udp || cfg->port.driver == RN_CONFIG_DRIVER_null)
    argp_error(
        state,
        "--config needs a port.driver that sends frames; for UDP sockets, leave out --config");
  if (o->cores == 0)
    o->cores = cfg->lcores.count;
  if (cfg->lcores.cores_count == 0 || rn_config_cores_are_auto(&cfg->lcores))
    return;
  if (o->cores > cfg->lcores.cores_count)
    argp_error(state, "--cores %u is more than the %u of lcores.cores", o->cores,
               cfg->lcores.cores_count);
  cfg->lcores.cores_count = o->cores;
}

void take_port(struct bench_options *o, struct argp_state *state) {
  static struct rn_config cfg;
  char why[BENCH_WHY_BYTES];
  if (o->config_file != NULL)
    read_config(o, &cfg, state);
  if (o->cores == 0)
    o->cores = 1;
  if (o->port_text != NULL &&
      bench_port_parse(o->port_text, o->mtu, o->cores, &cfg, why, sizeof(why)) != RN_OK)
    argp_failure(state, EXIT_RUNTIME, 0, "%s", why);
  o->port = o->config_file != NULL || o->port_text != NULL ? &cfg : NULL;
  o->counters |= o->port != NULL || o->link_speed > 0;
}

void settle_loss(struct bench_options *o, struct argp_state *state) {
  if (o->loss_count == 0 &&
      (o->confirm_s > 0 || o->width_pct > 0 || o->report != NULL || o->payload_count > 1))
    o->loss_count = numbers(state, "--loss", "0,0.5", 1, o->losses_pct, BENCH_LOSSES_MAX);
  if (o->loss_count == 0)
    return;
  if (o->mode != BENCH_CAPACITY)
    argp_error(state, "--loss, --confirm, --width, --report and several payloads go with capacity");
  qsort(o->losses_pct, o->loss_count, sizeof(o->losses_pct[0]), by_value);
  o->counters = true;
  if (o->confirm_s == 0)
    o->confirm_s = fmax(60, o->duration_s);
  if (o->duration_s < 0)
    o->duration_s = fmin(1, o->confirm_s);
  if (o->warmup_s < 0)
    o->warmup_s = 0.2;
  if (o->width_pct == 0)
    o->width_pct = 0.5;
  if (o->connections == 0 && o->cores < LOSS_CONNECTIONS)
    o->connections = LOSS_CONNECTIONS;
  if (o->outstanding == 0)
    o->outstanding = 256;
  if (o->confirm_s < o->duration_s)
    argp_error(state, "--confirm %g is shorter than the trials of --duration %g", o->confirm_s,
               o->duration_s);
  if (o->time_s > 0 && o->time_s <= o->confirm_s * o->payload_count)
    argp_error(state, "--time %g leaves no room to confirm each payload for %g s (--confirm)",
               o->time_s, o->confirm_s);
}
