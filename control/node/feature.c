/* control/node/feature.c */
#include "control/node/feature.h"

const struct rn_feature *const rn_feature_list[] = {
#define RN_FEATURE(folder, name) &rn_feature_##name,
#include "control/node/features.def"
  NULL
};
