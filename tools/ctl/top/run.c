/* tools/ctl/top/run.c */
#define NCURSES_WIDECHAR 1
#include "tools/ctl/top/top.h"

#include <curses.h>
#include <locale.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "sys/clock.h"
#include "tools/ctl/rpcnetctl.h"

#define ONCE_WIDTH  160
#define ONCE_HEIGHT 1100 /* for all rows of each screen */

static void on_signal(int sig) { rn_ctl_stopped = sig; }

static void sleep_ms(long ms) {
  nanosleep(&(struct timespec){ ms / 1000, ms % 1000 * 1000000 }, NULL);
}

static void look(struct rn_top_watch *w, const struct rn_top_view *v) {
  rn_top_watch_second(w);
  rn_top_watch_extra(w, rn_top_screens[v->screen].extra);
}

/* ---- without a terminal ---- */

/* Prints each sample of the node once. */
static int print_json(const struct rn_ctl_args *a) {
  for (double printed_ms = -1;; sleep_ms(250)) {
    yyjson_doc *answer = rn_ctl_ask(a->socket, "{\"request\": \"status\"}");
    if (answer == NULL)
      return EXIT_FAILURE;
    yyjson_val *status = yyjson_doc_ptr_get(answer, "/result");
    const double sampled_ms = rn_top_number(status, "/sampled_unix_ms");
    char *line = a->once || sampled_ms != printed_ms ? yyjson_val_write(status, 0, NULL) : NULL;
    yyjson_doc_free(answer);
    if (line != NULL)
      puts(line);
    free(line);
    printed_ms = sampled_ms;
    if (fflush(stdout) != 0 || a->once)
      return EXIT_SUCCESS;
  }
}

static int print_once(struct rn_top_watch *w, struct rn_top_view *v) {
  struct rn_top_canvas c;
  look(w, v);
  if (w->status != NULL) { /* rates need two samples */
    sleep_ms(1000);
    look(w, v);
  }
  if (w->status == NULL) {
    rn_ctl_fail(w->socket_path, w->samples[w->sample_count - 1].no_status);
    return EXIT_FAILURE;
  }
  if (!rn_top_canvas_init(&c, ONCE_WIDTH, ONCE_HEIGHT))
    return EXIT_FAILURE;
  rn_top_view_update(v, w);
  for (int y = 0, lines = rn_top_draw(&c, w, v, false); y < lines; y++) {
    const struct rn_top_cell *line = &c.cells[y * c.width];
    int len = c.width;
    while (len > 0 && line[len - 1].c == ' ')
      len--;
    for (int x = 0; x < len; x++)
      printf("%lc", (wint_t)line[x].c);
    printf("\n");
  }
  free(c.cells);
  return EXIT_SUCCESS;
}

/* ---- in a terminal ---- */

/* Keeps the terminal's own background, so that light and dark ones both work. */
static void choose_attributes(attr_t attributes[RN_TOP_MARKED + 1]) {
  const char *no_colour = getenv("NO_COLOR");
  const bool colours = (no_colour == NULL || *no_colour == '\0') && has_colors() &&
                       start_color() == OK && use_default_colors() == OK;
  attributes[RN_TOP_PLAIN] = A_NORMAL;
  attributes[RN_TOP_DIM] = A_DIM;
  attributes[RN_TOP_BOLD] = A_BOLD;
  attributes[RN_TOP_WARN] =
      colours && init_pair(1, COLOR_YELLOW, -1) == OK ? COLOR_PAIR(1) : A_UNDERLINE;
  attributes[RN_TOP_BAD] =
      A_BOLD | (colours && init_pair(2, COLOR_RED, -1) == OK ? COLOR_PAIR(2) : A_UNDERLINE);
  attributes[RN_TOP_MARKED] = A_REVERSE;
}

static void paint(const struct rn_top_watch *w, struct rn_top_view *v, const attr_t *attributes) {
  struct rn_top_canvas c;
  if (!rn_top_canvas_init(&c, COLS, LINES))
    return;
  rn_top_view_update(v, w);
  rn_top_draw(&c, w, v, true);
  for (int i = 0; i < c.width * c.height; i++) {
    (void)attrset((int)attributes[c.cells[i].style]);
    mvaddnwstr(i / c.width, i % c.width, &c.cells[i].c, 1);
  }
  refresh();
  free(c.cells);
}

/* A terminal that has hung up gives no key at once, again and again. */
static bool has_hung_up(void) {
  struct pollfd terminal = { .fd = STDIN_FILENO };
  return poll(&terminal, 1, 0) > 0;
}

static void follow(struct rn_top_watch *w, struct rn_top_view *v) {
  attr_t attributes[RN_TOP_MARKED + 1];
  choose_attributes(attributes);
  for (uint64_t next_ns = 0; !rn_ctl_stopped && !has_hung_up();) {
    if (rn_sys_now_ns() >= next_ns) {
      next_ns = rn_sys_now_ns() + RN_NS_PER_S;
      if (!v->paused)
        look(w, v);
    } else if (w->extra != rn_top_screens[v->screen].extra) {
      rn_top_watch_extra(w, rn_top_screens[v->screen].extra);
    }
    paint(w, v, attributes);
    const uint64_t now_ns = rn_sys_now_ns();
    timeout(next_ns > now_ns ? (int)((next_ns - now_ns) / RN_NS_PER_MS) + 1 : 0);
    const int key = getch();
    if (key != ERR &&
        !rn_top_view_key(v, key, LINES > RN_TOP_FRAME_LINES ? LINES - RN_TOP_FRAME_LINES : 1))
      return;
  }
}

static int run_terminal(struct rn_top_watch *w, struct rn_top_view *v) {
  const struct sigaction stop = { .sa_handler = on_signal };
  sigaction(SIGINT, &stop, NULL);
  sigaction(SIGTERM, &stop, NULL);
  sigaction(SIGHUP, &stop, NULL);
  /* A container often does not know the name of the terminal outside. */
  SCREEN *screen = newterm(NULL, stdout, stdin);
  if (screen == NULL && (screen = newterm("xterm", stdout, stdin)) == NULL) {
    fprintf(stderr, "rpcnetctl: this terminal is not known: set TERM, or use top --once\n");
    return EXIT_FAILURE;
  }
  cbreak();
  noecho();
  keypad(stdscr, TRUE);
  set_escdelay(50);
  curs_set(0);
  follow(w, v);
  endwin();
  delscreen(screen);
  return EXIT_SUCCESS;
}

/* ---- the command ---- */

static size_t screen_named(const char *name) {
  size_t i = 0;
  while (i < RN_TOP_SCREENS && strcmp(name, rn_top_screens[i].name) != 0)
    i++;
  return i;
}

int rn_ctl_top(const struct rn_ctl_args *a) {
  static struct rn_top_watch watch;
  struct rn_top_view view = { 0 };
  const size_t screen = a->operand_count > 0 ? screen_named(a->operands[0]) : 0;
  if (screen == RN_TOP_SCREENS) {
    fprintf(stderr, "rpcnetctl: top has no screen %s; there are", a->operands[0]);
    for (size_t i = 0; i < RN_TOP_SCREENS; i++)
      fprintf(stderr, " %s%s", rn_top_screens[i].name, i + 1 < RN_TOP_SCREENS ? "," : "\n");
    return RN_CTL_EXIT_USAGE;
  }
  if (a->json)
    return print_json(a);
  /* Only for characters: numbers keep their point. */
  setlocale(LC_CTYPE, "");
  watch.socket_path = a->socket;
  rn_top_view_show(&view, screen);
  const bool once = a->once || !isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO);
  const int status = once ? print_once(&watch, &view) : run_terminal(&watch, &view);
  rn_top_view_fini(&view);
  rn_top_watch_fini(&watch);
  return status;
}
