/* tools/ctl/doctor/redact.h: makes text fit for a report that is given to other people. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

/* Writes the lines of text to out, until the next line would exceed most_bytes. Then a last line
 * says how much is left out. Control characters become '?'. hide_addresses: the digits of each IPv4
 * and IPv6 address become 'x'. The text is changed. */
void rn_doctor_redact(FILE *out, char *text, size_t most_bytes, bool hide_addresses);
