/* tools/ctl/top/view.c */
#include "tools/ctl/top/top.h"

#include <curses.h>
#include <stdlib.h>
#include <string.h>

#define ESCAPE 27
#define DELETE 127

/* ---- rows ---- */

static const char *name_of(yyjson_val *row) {
  yyjson_obj_iter fields = yyjson_obj_iter_with(row);
  return rn_top_text(yyjson_obj_iter_get_val(yyjson_obj_iter_next(&fields)), "");
}

static bool passes(const struct rn_top_view *v, yyjson_val *row) {
  char cell[RN_CTL_CELL_BYTES];
  for (const struct rn_ctl_column *c = rn_top_screens[v->screen].columns; c->title != NULL; c++)
    if (c->format == RN_AS_TEXT && strcasestr(rn_ctl_cell(row, c, cell), v->filter) != NULL)
      return true;
  return false;
}

/* Numbers: the largest first. Equal rows go by their names, so they do not swap each second. */
static int compare(const void *pa, const void *pb, void *arg) {
  const struct rn_top_view *v = arg;
  const struct rn_ctl_column *c = &rn_top_screens[v->screen].columns[v->sort_column];
  yyjson_val *a = *(yyjson_val *const *)pa, *b = *(yyjson_val *const *)pb;
  char cells[2][RN_CTL_CELL_BYTES];
  const double x = rn_ctl_value(a, c), y = rn_ctl_value(b, c);
  int order = c->format == RN_AS_TEXT
                  ? strverscmp(rn_ctl_cell(a, c, cells[0]), rn_ctl_cell(b, c, cells[1]))
                  : (x < y) - (x > y);
  order = order != 0 ? order : strverscmp(name_of(a), name_of(b));
  return v->reversed ? -order : order;
}

static void choose(struct rn_top_view *v, size_t row) {
  v->cursor = row;
  snprintf(v->chosen, sizeof(v->chosen), "%s", row < v->row_count ? name_of(v->rows[row]) : "");
}

static void find_cursor(struct rn_top_view *v) {
  size_t row = 0;
  while (row < v->row_count &&
         strncmp(name_of(v->rows[row]), v->chosen, sizeof(v->chosen) - 1) != 0)
    row++;
  if (row == v->row_count && v->mode == RN_TOP_DETAIL)
    v->mode = RN_TOP_TABLE;
  choose(v, row);
}

void rn_top_view_update(struct rn_top_view *v, const struct rn_top_watch *w) {
  rn_top_view_fini(v);
  yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
  yyjson_mut_val *list = yyjson_mut_arr(doc);
  v->note = w->status != NULL ? rn_top_screens[v->screen].fill(w, doc, list) : NULL;
  v->doc = yyjson_mut_val_imut_copy(list, NULL);
  yyjson_mut_doc_free(doc);
  yyjson_arr_iter each = yyjson_arr_iter_with(yyjson_doc_get_root(v->doc));
  v->rows = calloc(each.max + 1, sizeof(v->rows[0]));
  for (yyjson_val *row; v->rows != NULL && (row = yyjson_arr_iter_next(&each)) != NULL;)
    if (passes(v, row))
      v->rows[v->row_count++] = row;
  if (v->sort_column >= 0 && v->row_count > 0)
    qsort_r(v->rows, v->row_count, sizeof(v->rows[0]), compare, v);
  find_cursor(v);
}

void rn_top_view_fini(struct rn_top_view *v) {
  yyjson_doc_free(v->doc);
  free(v->rows);
  v->doc = NULL;
  v->rows = NULL;
  v->row_count = 0;
}

/* ---- keys ---- */

void rn_top_view_show(struct rn_top_view *v, size_t screen) {
  v->screen = screen;
  v->mode = RN_TOP_TABLE;
  v->sort_column = rn_top_screens[screen].sort_column;
  v->reversed = v->paused = false;
  v->filter[0] = v->chosen[0] = '\0';
}

/* Without a cursor, the first step puts it on the first row. */
static void move_cursor(struct rn_top_view *v, long rows) {
  const long last = (long)v->row_count - 1,
             to = v->cursor == v->row_count ? (rows > 1 ? rows : 0) : (long)v->cursor + rows;
  choose(v, (size_t)(to < 0 || last < 0 ? 0 : to < last ? to : last));
}

static void move_order(struct rn_top_view *v, int step) {
  const int to = v->sort_column + step;
  if (to >= 0 && rn_top_screens[v->screen].columns[to].title != NULL)
    v->sort_column = to;
}

/* While a filter is typed, no letter is a command. */
static void type(struct rn_top_view *v, int key) {
  const size_t len = strlen(v->filter);
  if (key == ESCAPE)
    v->filter[0] = '\0';
  if (key == ESCAPE || key == '\n' || key == KEY_ENTER)
    v->mode = RN_TOP_TABLE;
  else if ((key == KEY_BACKSPACE || key == DELETE || key == '\b') && len > 0)
    v->filter[len - 1] = '\0';
  else if (key >= ' ' && key < DELETE && len + 1 < sizeof(v->filter))
    memcpy(v->filter + len, (char[]){ (char)key, '\0' }, 2);
}

static void go_back(struct rn_top_view *v) {
  if (v->mode == RN_TOP_TABLE)
    v->filter[0] = v->chosen[0] = '\0';
  v->mode = RN_TOP_TABLE;
}

static void on_command(struct rn_top_view *v, int key, int page) {
  switch (key) {
  case KEY_UP:
  case KEY_DOWN:
    move_cursor(v, key == KEY_UP ? -1 : 1);
    break;
  case KEY_PPAGE:
  case KEY_NPAGE:
    move_cursor(v, key == KEY_PPAGE ? -page : page);
    break;
  case KEY_HOME:
  case KEY_END:
    move_cursor(v, key == KEY_HOME ? -(long)v->row_count : (long)v->row_count);
    break;
  case '<':
  case KEY_LEFT:
    move_order(v, -1);
    break;
  case '>':
  case KEY_RIGHT:
    move_order(v, 1);
    break;
  case '\n':
  case KEY_ENTER:
    move_cursor(v, 0);
    v->mode = v->mode == RN_TOP_TABLE ? RN_TOP_DETAIL : RN_TOP_TABLE;
    break;
  case 'r':
    v->reversed = !v->reversed;
    break;
  case ' ':
    v->paused = !v->paused;
    break;
  case '/':
    v->mode = RN_TOP_TYPING;
    break;
  case '?':
    v->mode = v->mode == RN_TOP_HELP ? RN_TOP_TABLE : RN_TOP_HELP;
    break;
  case ESCAPE:
    go_back(v);
    break;
  default:
    break;
  }
}

bool rn_top_view_key(struct rn_top_view *v, int key, int page) {
  if (v->mode == RN_TOP_TYPING)
    type(v, key);
  else if (key == 'q')
    return false;
  else if (key >= '1' && key < '1' + (int)RN_TOP_SCREENS)
    rn_top_view_show(v, (size_t)(key - '1'));
  else if (key == 'd' || key == '\t')
    rn_top_view_show(v, key == 'd' ? RN_TOP_SCREENS - 1 : (v->screen + 1) % RN_TOP_SCREENS);
  else
    on_command(v, key, page);
  return true;
}
