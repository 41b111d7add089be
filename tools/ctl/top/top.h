/* tools/ctl/top/top.h: `rpcnetctl top`. It only reads: no key changes the node.
 *
 *   watch.c    asks the node once a second, and keeps what the screens need
 *   rows.c     the screens: their columns, and their rows as flat JSON objects
 *   view.c     what the keys choose: screen, order, filter, row
 *   draw.c     lays all that out on a canvas
 *   canvas.c   a grid of characters. It is printed, or given to ncurses
 *   run.c      the command, and the terminal */
#pragma once
#include "tools/ctl/doctor/doctor.h"
#include "tools/ctl/rpcnetctl_columns.h"

#define RN_TOP_SAMPLES 4u  /* so a finding has to last for 3 s: one that flickers gets ignored */
#define RN_TOP_HISTORY 60u /* seconds */

/* ---- watch.c ---- */

/* The answers that only one screen needs. They are asked for only while it is shown. */
enum rn_top_extra {
  RN_TOP_NOTHING,
  RN_TOP_TRACES,
  RN_TOP_CONNECTIONS,
  RN_TOP_TURNS,
  RN_TOP_EVENTS
};

/* All zeros at first. */
struct rn_top_watch {
  const char *socket_path;
  struct rn_doctor_sample samples[RN_TOP_SAMPLES]; /* the oldest first */
  size_t sample_count;
  yyjson_val *status; /* of the newest sample; NULL: the node did not answer */
  struct rn_finding findings[RN_DOCTOR_CHECK_COUNT];
  size_t finding_count;
  double history[RN_TOP_HISTORY]; /* calls per second, the newest last */
  size_t history_count;
  enum rn_top_extra extra;
  yyjson_doc *extras[2]; /* the previous answer and the newest; each may be NULL */
  double extras_apart_s;
  uint64_t extra_ns;
};

/* Takes a sample, and judges the last ones. */
void rn_top_watch_second(struct rn_top_watch *w);
/* Asks for the answer that a screen needs. */
void rn_top_watch_extra(struct rn_top_watch *w, enum rn_top_extra extra);
void rn_top_watch_fini(struct rn_top_watch *w);

/* How fast a counter of `rpcnetctl stats` grew on an lcore between the last two samples. Negative:
 * not known. */
double rn_top_rate(const struct rn_top_watch *w, size_t lcore, const char *group, const char *name);
/* Frames per second that an lcore lost for lack of room or time. Negative: not known. */
double rn_top_lost(const struct rn_top_watch *w, size_t lcore);

/* ---- rows.c ---- */

#define RN_TOP_SCREENS 5u

struct rn_top_screen {
  const char *name;
  const struct rn_ctl_column
      *columns;    /* the most important first: a narrow terminal loses the last */
  int sort_column; /* at first; -1: the order of the rows */
  enum rn_top_extra extra;
  /* Adds an object to list for each row. Its first field tells it from the other rows. Returns a
   * line for below the rows, or NULL. */
  const char *(*fill)(const struct rn_top_watch *w, yyjson_mut_doc *doc, yyjson_mut_val *list);
};
extern const struct rn_top_screen rn_top_screens[RN_TOP_SCREENS];

/* ---- view.c ---- */

enum rn_top_mode { RN_TOP_TABLE, RN_TOP_TYPING, RN_TOP_DETAIL, RN_TOP_HELP };

struct rn_top_view {
  size_t screen;
  enum rn_top_mode mode;
  int sort_column;
  bool reversed, paused;
  char filter[40];
  char chosen[RN_CTL_CELL_BYTES]; /* the first field of the row under the cursor; "": no cursor */

  /* Made by rn_top_view_update: */
  yyjson_doc *doc;
  yyjson_val **rows; /* filtered and sorted */
  size_t row_count, cursor;
  const char *note;
};

void rn_top_view_show(struct rn_top_view *v, size_t screen);
/* Makes the rows anew. The cursor stays on its row, wherever that is now. */
void rn_top_view_update(struct rn_top_view *v, const struct rn_top_watch *w);
/* Handles a key of ncurses. page: rows that fit the terminal. false: the key ends the program. */
bool rn_top_view_key(struct rn_top_view *v, int key, int page);
void rn_top_view_fini(struct rn_top_view *v);

/* ---- canvas.c ---- */

/* Words are dim, values plain. Colour is only for what needs a look. */
enum rn_top_style { RN_TOP_PLAIN, RN_TOP_DIM, RN_TOP_BOLD, RN_TOP_WARN, RN_TOP_BAD, RN_TOP_MARKED };

struct rn_top_canvas {
  int width, height, x, y;
  bool unicode; /* the terminal has block characters */
  struct rn_top_cell {
    wchar_t c;
    enum rn_top_style style;
  } *cells;
};

/* Makes a blank canvas. false: out of memory. free(cells) ends it. */
bool rn_top_canvas_init(struct rn_top_canvas *c, int width, int height);
/* Writes at x and y, and moves x. What does not fit the line is cut. */
__attribute__((format(printf, 3, 4))) void
rn_top_put(struct rn_top_canvas *c, enum rn_top_style style, const char *format, ...);
/* Writes a text of exactly `width` columns; a negative width pads on the right. */
void rn_top_put_field(struct rn_top_canvas *c, enum rn_top_style style, int width,
                      const char *text);
/* Writes a text on as many lines as it needs, each from the present x on. */
void rn_top_put_wrapped(struct rn_top_canvas *c, enum rn_top_style style, const char *text);
void rn_top_newline(struct rn_top_canvas *c);
/* share: 0..1 of the width. */
void rn_top_put_bar(struct rn_top_canvas *c, enum rn_top_style style, int width, double share);
/* One column for each value, as high as its share of the largest. */
void rn_top_put_sparkline(struct rn_top_canvas *c, const double *values, size_t count);

/* ---- draw.c ---- */

#define RN_TOP_FRAME_LINES 9 /* about as many lines are not rows of the table */

/* interactive: with the tabs and the keys. Returns the lines that were used. */
int rn_top_draw(struct rn_top_canvas *c, const struct rn_top_watch *w, const struct rn_top_view *v,
                bool interactive);

/* ---- answers ---- */

/* The number, or the text, at a JSON pointer such as "/calls/per_s". -1, and "": there is none. */
static inline double rn_top_number(yyjson_val *root, const char *pointer) {
  yyjson_val *v = yyjson_ptr_get(root, pointer);
  return yyjson_is_num(v) ? yyjson_get_num(v) : -1;
}

static inline const char *rn_top_text(yyjson_val *root, const char *pointer) {
  const char *text = yyjson_get_str(yyjson_ptr_get(root, pointer));
  return text != NULL ? text : "";
}
