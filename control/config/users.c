/* control/config/users.c */
#include "control/config/users.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/err.h"

/* Reads a decimal ID that ends at the character `end`. */
static bool read_id(const char *text, char end, uint32_t *out) {
  char *rest;
  errno = 0;
  const unsigned long n = strtoul(text, &rest, 10);
  if (text[0] < '0' || text[0] > '9' || *rest != end || errno != 0 || n >= UINT32_MAX)
    return false;
  *out = (uint32_t)n;
  return true;
}

int rn_user_find(const char *text, uint32_t *uid) {
  const struct passwd *who = getpwnam(text);
  if (who != NULL)
    *uid = who->pw_uid;
  return who != NULL || read_id(text, '\0', uid) ? RN_OK : RN_ERR_NOENT;
}

/* One process of a node. */
struct process {
  const char *key;      /* what names its user, for errors */
  const char *user;     /* as node.control_user is written */
  const char *own_user; /* the user that the package makes */
  uint32_t own_id;      /* stands for own_user where that is missing, as in an image */
  struct rn_user *out;
};

/* Writes the IDs of the process's user to *p->out. Returns NULL, or the text of an error. */
static const char *find_user(const struct process *p) {
  const char *colon = strchr(p->user, ':');
  const struct passwd *who = NULL;
  struct rn_user u = { 0 };
  if (strcmp(p->user, "keep") == 0)
    return NULL;
  if (colon != NULL) {
    if (!read_id(p->user, ':', &u.uid) || !read_id(colon + 1, '\0', &u.gid))
      return "write two numbers, as in 1001:1001, or the name of a user";
  } else if ((who = getpwnam(p->user)) != NULL) {
    u = (struct rn_user){ who->pw_uid, who->pw_gid };
  } else if (strcmp(p->user, p->own_user) == 0) {
    u = (struct rn_user){ p->own_id, p->own_id };
  } else {
    return "this machine has no such user; create the user, or write UID:GID";
  }
  *p->out = u;
  return u.uid == 0 || u.gid == 0 ? "user or group is root; write keep to stay root" : NULL;
}

static bool find_group(const char *text, uint32_t *gid) {
  const struct group *group = getgrnam(text);
  if (group != NULL)
    *gid = group->gr_gid;
  return group != NULL || read_id(text, '\0', gid);
}

int rn_users_of_node(const struct rn_config *cfg, bool root, struct rn_node_users *out, char *why,
                     size_t why_bytes) {
  const struct rn_config_node *n = &cfg->node;
  const bool keeps = strcmp(n->control_user, "keep") == 0 && strcmp(n->dataplane_user, "keep") == 0;
  const char *resolve = keeps ? "keep" : "rpcnet-resolve";
  struct rn_node_users u = { 0 };
  const struct process all[] = {
    { "the user", resolve, "rpcnet-resolve", 59803, &u.resolve },
    { "the user", keeps ? "keep" : "rpcnet-relay", "rpcnet-relay", 59804, &u.relay },
    { "the user", keeps ? "keep" : "rpcnet-export", "rpcnet-export", 59805, &u.exporter },
    { "node.control_user", n->control_user, "rpcnet-control", 59801, &u.control },
    { "node.dataplane_user", n->dataplane_user, "rpcnet-dataplane", 59802, &u.dataplane },
  };
  for (const struct process *p = all; p < all + sizeof(all) / sizeof(all[0]); p++) {
    const char *wrong = find_user(p);
    if (wrong != NULL) {
      snprintf(why, why_bytes, "%s %s: %s", p->key, p->user, wrong);
      return RN_ERR_CONFIG;
    }
    for (const struct process *other = all; other < p; other++) {
      if (p->out->uid == 0 || p->out->uid != other->out->uid)
        continue;
      snprintf(why, why_bytes,
               "%s %s: %s has this user too, so each of them could kill the other one", p->key,
               p->user, other->own_user);
      return RN_ERR_CONFIG;
    }
  }
  if (cfg->apps.group[0] != '\0' && !find_group(cfg->apps.group, &u.apps_gid)) {
    snprintf(why, why_bytes,
             "apps.group %s: this machine has no such group; create the group, or give a number",
             cfg->apps.group);
    return RN_ERR_CONFIG;
  }
  *out = root ? u : (struct rn_node_users){ .apps_gid = u.apps_gid };
  return RN_OK;
}

int rn_users_of_rules(const struct rn_config_apps *c, uint32_t uids[RN_CONFIG_APP_RULES_MAX],
                      char *why, size_t why_bytes) {
  int err = RN_OK;
  for (uint32_t i = c->allow_count; i-- > 0;) {
    if (rn_user_find(c->allow[i].user, &uids[i]) == RN_OK)
      continue;
    uids[i] = UINT32_MAX; /* no process has this uid */
    snprintf(why, why_bytes,
             "apps.allow[%u].user %s: this machine has no such user; create the user, remove the "
             "entry, or give a number (uid) if the user exists only in another container",
             i, c->allow[i].user);
    err = RN_ERR_CONFIG;
  }
  return err;
}

const char *rn_user_name(uint32_t uid, char *out) {
  FILE *f = fopen("/etc/passwd", "re");
  const struct passwd *who;
  snprintf(out, RN_USER_BYTES, "%u", uid);
  while (f != NULL && (who = fgetpwent(f)) != NULL) {
    if (who->pw_uid != uid)
      continue;
    snprintf(out, RN_USER_BYTES, "%s", who->pw_name);
    break;
  }
  if (f != NULL)
    fclose(f);
  return out;
}
