/* A tracestate that is too long, or has other bytes: W3C Trace Context, section 3.3.1. */
#include "rn_cases.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/rng.h"
#include "wire/trace_state.h"

static void expect(const char *header, size_t cap, const char *wanted) {
  char out[513];
  out[rn_trace_state_fit(header, strlen(header), out, cap)] = '\0';
  assert_string_equal(out, wanted);
}

TEST(what_fits_stays_as_it_is) {
  expect("", 0, "");
  expect("a=1, b@c= 2,,", 13, "a=1, b@c= 2,,");
}

TEST(tabs_and_entries_with_other_bytes_are_left_out) {
  expect("\ta=1\t,\t, b= 2 ,", 512, "a=1,b= 2");
  expect("a=\n,b=2,c=\xc3\xa9,d=\x7f,e=x\ty", 512, "b=2");
  expect("\t", 512, "");
}

TEST(long_entries_go_first_and_then_the_last_ones) {
  char header[1024], wanted[1024];
  (void)state;
  snprintf(header, sizeof(header), "a=%0200d,b=%0200d,c=%0200d,d=4", 1, 2, 3);
  snprintf(wanted, sizeof(wanted), "a=%0200d,b=%0200d,d=4", 1, 2);
  expect(header, 512, wanted);
  expect(header, strlen(wanted), wanted);
  expect(header, 205, "d=4");
  snprintf(header, sizeof(header), "%0256d=%0256d", 1, 2); /* the longest entry that W3C allows */
  expect(header, 512, "");
  expect("a=1,bb=22,c=3", 9, "a=1,bb=22");
  expect("a=1,bb=22,c=3", 8, "a=1");
}

TEST(any_bytes_give_printable_text_within_the_room) {
  struct rn_rng rng = { { 1, 2, 3, 4 } };
  char header[2000];
  (void)state;
  for (int round = 0; round < 2000; round++) {
    const size_t len = rn_rng_below(&rng, sizeof(header)), cap = 1 + rn_rng_below(&rng, 512);
    const uint64_t odd_one_in = 2 + rn_rng_below(&rng, 200);
    for (size_t i = 0; i < len; i++)
      header[i] = ",,, \t\x80\0x"[rn_rng_below(&rng, odd_one_in) == 0 ? rn_rng_below(&rng, 7) : 7];
    char *out = malloc(cap);
    const size_t bytes = rn_trace_state_fit(header, len, out, cap);
    assert_true(bytes <= cap);
    for (size_t i = 0; i < bytes; i++)
      assert_in_range(out[i], ' ', '~');
    free(out);
  }
}
