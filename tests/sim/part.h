/* tests/sim/part.h: how many of its seeds a simulation plays. */
#pragma once
#include <stdint.h>
#include <stdlib.h>

/* 1: play all seeds; N: only the first N-th of them. N comes from RPCNET_SIM_PART, or else from
 * meson.build. */
static inline uint32_t sim_part(void) {
  const char *given = getenv("RPCNET_SIM_PART");
  const int part = given != NULL ? atoi(given) : SIM_PART_USUAL;
  return part > 0 ? (uint32_t)part : 1;
}
