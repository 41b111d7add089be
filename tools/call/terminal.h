/* tools/call/terminal.h: prints what a server has sent. A terminal must not obey its escape
 * sequences. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

/* Writes text, with each byte that a terminal would not show as "\xNN". lines: newlines and tabs
 * stay as they are. */
void rn_terminal_put(FILE *to, const void *text, size_t len, bool lines);

/* Whether rn_terminal_result would write "\xNN" for a byte of this result. */
bool rn_terminal_garbles(const void *data, size_t len);

/* Writes a result to stdout: as rn_terminal_put does to a terminal, and unchanged to anything else.
 * Adds a newline if asked to, and flushes. False: stdout did not take it; the reason is printed on
 * stderr, after the program's name. */
bool rn_terminal_result(const char *program, const void *data, size_t len, bool newline);

/* Writes valid JSON as one line. Each character that a terminal would not show becomes "\uNNNN", or
 * a space between tokens. So the JSON keeps its meaning. */
void rn_terminal_put_json(FILE *to, const void *json, size_t len);
