/* tools/call/show.h: prints the description of a method for a person, much as Rust has it. Each
 * text of a description is escaped as in terminal.h, wherever it goes. */
#pragma once
#include <stdio.h>

#include "codec/typed.h"

/* One line without its newline, such as "Kv.get(GetRequest) -> Result<Entry, KvError>". */
void rn_show_signature(FILE *to, const struct rn_description *d);

/* The signature, the codec, each struct and enum, and a request in JSON to start from. */
void rn_show_method(FILE *to, const struct rn_typed *t);
