/* tools/bench/options.h: reads the values of options for main.c. A mistake ends the program. */
#pragma once
#include <argp.h>

#include "bench.h"

#define EXIT_RUNTIME 1
#define EXIT_USAGE   2

double number(struct argp_state *state, const char *what, const char *arg, double low, double high);
/* Reads different numbers from 0 to high, with commas between them. Returns how many. */
uint32_t numbers(struct argp_state *state, const char *what, const char *arg, double high,
                 double *out, uint32_t most);
void take_payloads(struct bench_options *o, const char *arg, struct argp_state *state);
/* A number without a unit is refused: some programs mean bit/s by it, and others Mbit/s. */
double link_speed_of(const char *arg, struct argp_state *state);
/* Sets o->port and o->cores. */
void take_port(struct bench_options *o, struct argp_state *state);
/* Checks the options of the search for NDR and PDR, and sets its defaults. */
void settle_loss(struct bench_options *o, struct argp_state *state);
