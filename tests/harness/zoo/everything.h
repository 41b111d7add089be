/* tests/harness/zoo/everything.h: a value with a part of each kind, as serde_json writes it. */
#pragma once

#define EVERYTHING_JSON                                                                            \
  "{\"numbers\":[255,-32768,70000,-5000000000,340282366920938463463374607431768211455,"            \
  "-170141183460469231731687303715884105728,1.5e-7,9],\"text\":\"a\\\"\\u001f\\n\xc3\xa9\","       \
  "\"data\":[0,200],\"digest\":[1,2,3,4],\"shapes\":{\"first\":\"Dot\",\"rest\":["                 \
  "{\"Circle\":0.1},{\"Line\":[{\"xPos\":-1,\"yPos\":2,\"label\":null},"                           \
  "{\"xPos\":3,\"yPos\":4,\"label\":\"b\"}]},{\"Text\":{\"letter\":\"'\",\"default\":true}}]},"    \
  "\"by_id\":{\"7\":[1,2]},\"flags\":{\"true\":[\"x\"]},"                                          \
  "\"tree\":{\"Many\":[\"Leaf\",{\"Node\":\"Leaf\"}]},\"outcome\":{\"Ok\":null},"                  \
  "\"sparse\":{\"slots\":[null],\"marks\":[null,null]}}"
