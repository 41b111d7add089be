/* --fix, --keep and --undo of tools/ctl/doctor, on made-up machines. */
#include "tools/ctl/doctor/check.h"

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../control/machine.h"
#include "rn_test.h"
#include "util/err.h"

#define RMEM     "/proc/sys/net/core/rmem_max"
#define WMEM     "/proc/sys/net/core/wmem_max"
#define GOVERNOR "/sys/cpu1/governor"
#define IRQ      "/proc/irq/41/smp_affinity_list"
#define BOOT     "/proc/sys/kernel/random/boot_id"
#define OLD      "/var/lib/" RN_DOCTOR_STATE_DIR "/old.json"
#define SYSCTL   "/etc/sysctl.d/90-rpcnet-doctor.conf"
#define TMPFILES "/etc/tmpfiles.d/rpcnet-doctor.conf"
#define BEFORE   "1 2 powersave 0-3"
#define AFTER    "9 9 performance 0"

static struct rn_finding findings[4]; /* the first one has no setting */

static int begin(void **state) {
  (void)state;
  machine_begin("af_xdp:ens1");
  machine_set(RMEM "=1|" WMEM "=2|" GOVERNOR "=powersave|" IRQ "=0-3|" BOOT "=first|"
                   "/var/lib/x=|/etc/sysctl.d/x=|/etc/tmpfiles.d/x=");
  rn_doctor_setting(&findings[1], "9", "/proc/sys/net/core/{r,w}mem_max");
  rn_doctor_setting(&findings[2], "performance", "/sys/cpu[0-9]*/governor");
  rn_doctor_setting(&findings[3], "0", IRQ);
  return 0;
}

static int end(void **state) {
  (void)state;
  machine_end();
  return 0;
}

static const char *values(void) {
  static char text[4 * RN_HOST_WORD_BYTES];
  snprintf(text, sizeof(text), "%s %s %s %s", rn_host_read(&m.host, RMEM).text,
           rn_host_read(&m.host, WMEM).text, rn_host_read(&m.host, GOVERNOR).text,
           rn_host_read(&m.host, IRQ).text);
  return text;
}

static int fix(bool keep) { return rn_doctor_fix(&m.host, findings, 4, keep); }

static void assert_all_undone(void) {
  assert_string_equal(values(), BEFORE);
  assert_false(rn_host_has(&m.host, OLD) || rn_host_has(&m.host, SYSCTL) ||
               rn_host_has(&m.host, TMPFILES));
}

static void fix_prints_each_change_and_undo_puts_the_first_values_back(void **state) {
  (void)state;
  assert_int_equal(fix(false), 4);
  assert_string_equal(values(), AFTER);
  assert_string_equal(m.steps, "echo 9 > " RMEM "\necho 9 > " WMEM "\necho performance > " GOVERNOR
                               "\necho 0 > " IRQ "\n");
  assert_false(rn_host_has(&m.host, SYSCTL));
  assert_int_equal(fix(false), 4);
  assert_int_equal(rn_doctor_undo(&m.host), 4);
  assert_all_undone();
  assert_int_equal(rn_doctor_undo(&m.host), 0);
}

static void without_a_setting_nothing_is_written(void **state) {
  (void)state;
  assert_int_equal(rn_doctor_fix(&m.host, findings, 1, true), 0);
  assert_false(rn_host_has(&m.host, "/var/lib/" RN_DOCTOR_STATE_DIR));
}

static void kept_changes_can_be_undone_after_a_reboot(void **state) {
  (void)state;
  assert_int_equal(fix(true), 4);
  assert_string_equal(rn_host_field(&m.host, "net/core/wmem_max", SYSCTL).text, "= 9");
  assert_string_equal(rn_host_field(&m.host, "w ", TMPFILES).text, GOVERNOR " - - - - performance");
  assert_non_null(strstr(m.steps, "# not kept"));
  machine_set(BOOT "=second|" IRQ "=0-3");
  assert_int_equal(rn_doctor_undo(&m.host), 3);
  assert_all_undone();
}

static void a_reboot_has_undone_the_other_changes(void **state) {
  (void)state;
  assert_int_equal(fix(false), 4);
  machine_set(BOOT "=second|" RMEM "=5");
  assert_int_equal(rn_doctor_undo(&m.host), 0);
  assert_string_equal(rn_host_read(&m.host, RMEM).text, "5");
}

static void a_change_that_fails_is_named_and_not_kept(void **state) {
  (void)state;
  m.changes_left = 1;
  assert_int_equal(fix(true), RN_ERR_SYS);
  assert_non_null(strstr(m.host.why, WMEM));
  assert_string_equal(rn_host_field(&m.host, "net/core/wmem_max", SYSCTL).text, "");
  assert_int_equal(rn_doctor_undo(&m.host), RN_ERR_SYS);
  m.changes_left = UINT32_MAX;
  assert_int_equal(rn_doctor_undo(&m.host), 1);
  assert_all_undone();
}

static void undo_works_after_a_fix_that_was_killed(void **state) {
  (void)state;
  for (uint32_t changes = 0; changes < 4; changes++) {
    if (fork() == 0) {
      m.changes_left = changes;
      m.is_killed = true;
      _exit(fix(true));
    }
    int status;
    assert_true(wait(&status) > 0 && status == 0);
    assert_int_equal(rn_doctor_undo(&m.host), changes + 1);
    assert_all_undone();
  }
}

static void a_value_that_cannot_be_saved_is_left_alone(void **state) {
  (void)state;
  machine_set(RMEM "=");
  assert_int_equal(fix(false), RN_ERR_SYS);
  assert_string_equal(values(), " 2 powersave 0-3");
}

static void old_values_that_others_can_write_are_refused(void **state) {
  char path[RN_HOST_PATH_BYTES];
  (void)state;
  assert_int_equal(fix(false), 4);
  assert_int_equal(chmod(rn_host_path(&m.host, path, "/var/lib/" RN_DOCTOR_STATE_DIR), 0777), 0);
  assert_int_equal(rn_doctor_undo(&m.host), RN_ERR_SYS);
  assert_string_equal(values(), AFTER);
}

int main(void) {
#define ON_MACHINE(test) cmocka_unit_test_setup_teardown(test, begin, end)
  const struct CMUnitTest tests[] = {
    ON_MACHINE(fix_prints_each_change_and_undo_puts_the_first_values_back),
    ON_MACHINE(without_a_setting_nothing_is_written),
    ON_MACHINE(kept_changes_can_be_undone_after_a_reboot),
    ON_MACHINE(a_reboot_has_undone_the_other_changes),
    ON_MACHINE(a_change_that_fails_is_named_and_not_kept),
    ON_MACHINE(undo_works_after_a_fix_that_was_killed),
    ON_MACHINE(a_value_that_cannot_be_saved_is_left_alone),
    ON_MACHINE(old_values_that_others_can_write_are_refused),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
