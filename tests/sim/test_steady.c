/* The short paths of lib/quic/quirks/steady.h change no byte on the wire, whatever happens to the
 * network and the connection. */
#include <inttypes.h>
#include <stdio.h>

#include "harness/steady_play.h"
#include "part.h"
#include "seeds.h"
#include "util/rng.h"

#define SEEDS 300u

static const char usage[] =
    "usage: test_steady [--scenario honest|forged] [--seed N | --seeds COUNT]\n\n"
    "Plays random scripts of calls and troubles with and without the short paths, and\n"
    "compares each byte of each datagram. In \"forged\", peers also break the rules.\n\n"
    "example: test_steady --scenario honest --seed 7\n";

static bool play_all(const char *name, bool forge, const struct seeds *seeds) {
  struct steady_counts n = { 0 };
  for (uint64_t seed = seeds->from; seed <= seeds->to; seed++) {
    uint8_t script[STEADY_PLAY_HEAD_BYTES + STEADY_PLAY_STEPS_MAX * STEADY_PLAY_STEP_BYTES];
    struct rn_rng rng;
    rn_rng_init(&rng, seed);
    for (size_t i = 0; i < sizeof(script); i++)
      script[i] = (uint8_t)rn_rng_next(&rng);
    const char *wrong = steady_play(script, sizeof(script), forge, &n);
    if (wrong != NULL) {
      fprintf(stderr, "not ok %s, seed=%" PRIu64 ": %s\n", name, seed, wrong);
      return false;
    }
  }
  printf("%s: %" PRIu64 " datagrams are the same; short paths wrote %" PRIu64
         " of small and %" PRIu64 " of large messages, and read %" PRIu64 " (%" PRIu64
         " in place); %" PRIu64 " answers, %" PRIu64 " cancelled, %" PRIu64 " key updates, %" PRIu64
         " moves, %" PRIu64 " changes of MTU, %" PRIu64 " forgeries\n",
         name, n.datagrams, n.small, n.large, n.read, n.in_place, n.answers, n.cancelled,
         n.key_updates, n.moves, n.mtu_changes, n.forgeries);
  printf("%s: %" PRIu64 " packets joined a run; ACKs cut %" PRIu64 " runs; %" PRIu64
         " fell apart at a gap, and %" PRIu64 " for a probe\n",
         name, n.joined, n.cut, n.at_gap, n.at_probe);
  const bool few_seeds = seeds->to - seeds->from < 10;
  const bool used = n.small > n.datagrams / 100 && n.large > n.datagrams / 10 &&
                    n.read > n.datagrams / 5 && n.in_place > n.datagrams / 50 && n.cancelled > 0 &&
                    n.key_updates > 0 && n.moves > 0 && (n.forgeries > 0) == forge &&
                    n.joined > n.large / 5 && n.cut > 0 && n.at_gap > 0 && n.at_probe > 0;
  if (!used && !few_seeds)
    fprintf(stderr, "not ok %s: the scripts hardly reach the short paths\n", name);
  return used || few_seeds;
}

int main(int argc, char **argv) {
  struct seeds seeds;
  if (!seeds_asked_for(argc, argv, usage, SEEDS / sim_part(), &seeds))
    return 2;
  const bool honest = seeds_wanted(&seeds, "honest"), forged = seeds_wanted(&seeds, "forged");
  if (!honest && !forged) {
    fputs(usage, stderr);
    return 2;
  }
  return (honest && !play_all("honest", false, &seeds)) ||
         (forged && !play_all("forged", true, &seeds));
}
