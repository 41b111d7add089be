/* sdk/python/native/glibc.c: lets a module built with glibc 2.38 or later load with an older one.
 *
 * The new headers send these functions to variants that also read binary numbers, such as "0b1".
 * Nothing here needs that, OpenSSL's archive included. So the module defines the variants itself,
 * with the old functions. This file must not include stdlib.h or stdio.h, which would rename those.
 * tools/wheel fails if another new symbol comes in. */
#include <stdarg.h>

long strtol(const char *text, char **end, int base);
unsigned long strtoul(const char *text, char **end, int base);
unsigned long long strtoull(const char *text, char **end, int base);
int old_vsscanf(const char *text, const char *format, va_list args) __asm__("__isoc99_vsscanf");

long rn_py_strtol(const char *text, char **end, int base) __asm__("__isoc23_strtol");
unsigned long rn_py_strtoul(const char *text, char **end, int base) __asm__("__isoc23_strtoul");
unsigned long long rn_py_strtoull(const char *text, char **end,
                                  int base) __asm__("__isoc23_strtoull");
int rn_py_sscanf(const char *text, const char *format, ...) __asm__("__isoc23_sscanf");

long rn_py_strtol(const char *text, char **end, int base) { return strtol(text, end, base); }

unsigned long rn_py_strtoul(const char *text, char **end, int base) {
  return strtoul(text, end, base);
}

unsigned long long rn_py_strtoull(const char *text, char **end, int base) {
  return strtoull(text, end, base);
}

int rn_py_sscanf(const char *text, const char *format, ...) {
  va_list args;
  va_start(args, format);
  const int count = old_vsscanf(text, format, args);
  va_end(args);
  return count;
}
