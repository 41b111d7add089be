/* tools/docgen/findings.c: docs/reference/findings.md from lib/schema/findings.def. */
#include "tools/docgen/gen.h"

static const char findings_intro[] =
    "# Findings\n"
    "\n"
    "<!-- Made from lib/schema/findings.def by tools/gen-docs: do not edit. -->\n"
    "\n"
    "[`rpcnetctl doctor`](rpcnetctl.md#doctor) measures a node and its machine for 10 s. Run it "
    "while the problem is occurring. It names the most likely cause first, with its figures and a "
    "command. A threshold has to be exceeded in most of those seconds, so a short spike is not a "
    "finding. `rpcnetctl status` ends with the findings that need no measurement.\n"
    "\n"
    "| answer | meaning | exit status |\n"
    "|---|---|---|\n"
    "| fine | | 0 |\n"
    "| note | it works, but you should know | 0 |\n"
    "| slow | it works worse than it could, or will stop working | 1 |\n"
    "| broken | clients are refused, or will be within days; or there is no node | 2 |\n"
    "| not known | the data for the check is not available | 3 if you named the check, or have no "
    "access to the admin socket |\n"
    "\n"
    "A wrong command line also ends with 3. So `doctor` can serve as a plugin of Nagios or Icinga. "
    "It needs no root: the group of the admin socket is enough. Without a node it checks the "
    "machine.\n"
    "\n"
    "`--fix` needs root. It changes only what can be undone at once: sysctl settings, the "
    "governor, and the cores of interrupts. It prints each change, and measures again. The old "
    "values are in `/var/lib/rpcnet-doctor`, and `--undo` puts them back. A reboot does so too, "
    "unless you add `--keep`: that writes `/etc/sysctl.d/90-rpcnet-doctor.conf` and "
    "`/etc/tmpfiles.d/rpcnet-doctor.conf`.\n"
    "\n"
    "The checks are listed below, causes before their effects.\n";

void gen_findings(FILE *out) {
  fputs(findings_intro, out);
#define RN_FINDING(name, needs, measured, when, advice)                                            \
  fprintf(out, "\n## %s\n\n%s\n\n- **Finding:** %s\n- **Do:** %s\n", #name, measured, when, advice);
#include "schema/findings.def"
}
