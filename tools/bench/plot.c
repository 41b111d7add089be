/* tools/bench/plot.c: the results of the search for NDR and PDR as SVG. Each result is a row of
 * bars, with one bar in each panel. All scales are linear, and begin at zero. */
#include "line_rate.h"

#include <math.h>

#define WIDTH      1160
#define MARGIN     20
#define LINE       18 /* of text */
#define ROW        24
#define GAP        14 /* between payloads */
#define NAME_X     115
#define LIMIT_X    1080
#define GREY       " fill=\"#555\""
#define BOLD       " font-weight=\"bold\""
#define NDR_COLOUR "#0072b2"
#define PDR_COLOUR "#e69f00"

enum { BITS, FRAMES, CALLS, LATENCY, PANELS };

static const struct {
  const char *title;
  int x, width; /* of the longest bar */
} panels[PANELS] = { [BITS] = { "Gbit/s on the wire", 205, 210 },
                     [FRAMES] = { "Frames/s", 545, 90 },
                     [CALLS] = { "RPC/s", 705, 90 },
                     [LATENCY] = { "Latency p50 / p99, ms", 865, 90 } };

static void text(FILE *out, double x, int y, const char *style, const char *words) {
  fprintf(out, "<text x=\"%.1f\" y=\"%d\"%s>", x, y, style);
  for (const unsigned char *c = (const unsigned char *)words; *c != '\0'; c++) {
    if (strchr("<>&", *c) != NULL)
      fprintf(out, "&#%d;", *c);
    else
      fputc(*c >= ' ' && *c <= '~' ? *c : '?', out);
  }
  fprintf(out, "</text>\n");
}

static void bar(FILE *out, int panel, int y, double share, const char *colour, double opacity) {
  fprintf(out,
          "<rect x=\"%d\" y=\"%d\" width=\"%.1f\" height=\"17\" fill=\"%s\" opacity=\"%g\"/>\n",
          panels[panel].x, y - 13, fmax(1, share * panels[panel].width), colour, opacity);
}

static double value_of(const struct line_rate *l, const struct line_trial *t, int panel) {
  const struct bench_rates r = traffic_peak(l->o, &t->traffic, t->seconds);
  const double values[PANELS] = { r.bits_per_s, r.frames_per_s, t->offered_per_s, t->p99_us };
  return values[panel];
}

static void draw_value(const struct line_rate *l, const struct line_row *row, int panel, int y,
                       FILE *out) {
  const char *colour = row->loss_pct > 0 ? PDR_COLOUR : NDR_COLOUR;
  const double value = value_of(l, &row->lower, panel);
  const double link = panel == BITS ? traffic_link_bits_per_s(l->o, &l->peer) : 0;
  double most = fmax(link, 1);
  char label[64];
  for (uint32_t i = 0; i < l->row_count; i++)
    most = fmax(most, value_of(l, &l->rows[i].lower, panel));
  if (link > 0) {
    bar(out, panel, y, link / most, "#e4e4e4", 1);
    snprintf(label, sizeof(label), "%.3g (%.3g %%)", value / 1e9, 100 * value / link);
  } else if (panel == BITS) {
    snprintf(label, sizeof(label), "%.3g", value / 1e9);
  } else if (panel == LATENCY) {
    const int digits = value < 999e3 ? 3 : 5;
    bar(out, panel, y, row->lower.p50_us / most, colour, 1);
    snprintf(label, sizeof(label), "%.*g / %.*g", digits, row->lower.p50_us / 1e3, digits,
             value / 1e3);
  } else if (value >= 999e3) {
    snprintf(label, sizeof(label), "%.3g M", value / 1e6);
  } else {
    snprintf(label, sizeof(label), "%.3g%s", value >= 999 ? value / 1e3 : value,
             value >= 999 ? " k" : "");
  }
  bar(out, panel, y, value / most, colour, panel == LATENCY ? 0.4 : 1);
  text(out, panels[panel].x + fmax(value, link) / most * panels[panel].width + 6, y, "", label);
}

static void draw_row(const struct line_rate *l, const struct line_row *row, int y, FILE *out) {
  text(out, NAME_X, y, "", row->name);
  if (row->finished)
    text(out, LIMIT_X, y, "", row->limit.side);
  if (row->lower.offered_per_s == 0) {
    text(out, panels[BITS].x, y, GREY,
         row->finished ? "none: even the lowest load fails" : "not finished");
    return;
  }
  for (int panel = 0; panel < PANELS; panel++)
    draw_value(l, row, panel, y, out);
}

void line_write_plot(const struct line_rate *l, FILE *out) {
  const bool has_speed = traffic_link_bits_per_s(l->o, &l->peer) > 0;
  const int rows = (int)l->row_count, goals = (int)l->o->loss_count;
  char words[LINE_TEXT_BYTES];
  const char *label;
  int y = 68;
  const int height = y + rows * ROW + rows / goals * GAP + 7 * LINE;
  fprintf(
      out,
      "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%d\" height=\"%d\" viewBox=\"0 0 %d %d\" "
      "font-family=\"sans-serif\" font-size=\"13\">\n<rect width=\"100%%\" height=\"100%%\" "
      "fill=\"white\"/>\n",
      WIDTH, height, WIDTH, height);
  text(out, MARGIN, 32, BOLD " font-size=\"17\"",
       "Highest rate without packet loss (NDR), and with partial loss (PDR)");
  text(out, MARGIN, y, BOLD, "Payload");
  for (int p = 0; p < PANELS; p++)
    text(out, panels[p].x, y, BOLD,
         p == BITS && has_speed ? "Gbit/s on the wire (share of the link)" : panels[p].title);
  text(out, LIMIT_X, y, BOLD, "Limit");
  for (int i = 0; i < rows; i++) {
    if (i % goals == 0) {
      y += GAP;
      fprintf(out, "<path d=\"M%d %dH%d\" stroke=\"#ccc\"/>\n", MARGIN, y, WIDTH - MARGIN);
      snprintf(words, sizeof(words), "%u B", l->rows[i].payload_bytes);
      text(out, MARGIN, y + ROW, BOLD, words);
    }
    y += ROW;
    draw_row(l, &l->rows[i], y, out);
  }
  y += LINE;
  for (uint32_t i = 0; (label = line_setup(l, i, words)) != NULL; i++) {
    char *second = strstr(words, ". "); /* only the first sentence fits */
    if (second != NULL)
      *second = '\0';
    y += LINE;
    text(out, MARGIN, y, GREY, label);
    text(out, NAME_X, y, GREY, words);
  }
  fprintf(out, "</svg>\n");
}
