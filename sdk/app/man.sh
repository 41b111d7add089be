#!/bin/sh
# usage: man.sh NAME SUMMARY PACKAGE HEADER...
# Writes a manual page of section 3 from public headers, whose comments are the manual. PACKAGE: the
# name for pkg-config.
# example: man.sh rpcnet-app 'serve methods' rpcnet-app include/rpcnet/app.h
set -eu

name=$1 summary=$2 package=$3
shift 3
cat <<TEXT
.TH $name 3 "" rpcnet "Library functions"
.SH NAME
$name \\- $summary
.SH SYNOPSIS
.nf
.B #include <rpcnet/${1##*/}>
.sp
.B cc ... \$(pkg\\-config \\-\\-cflags \\-\\-libs $package)
.SH DESCRIPTION
.nf
TEXT
# Leaves out the lines that only compilers need, and the marks of comments. Prototypes are bold.
sed -s -e '/^#if/,/^#endif/d' -e '/^#pragma/d' -e '/^#include/d' -e '1d' \
  -e 's|^/\* ---- \(.*\) ---- \*/$|.SS \1\n.nf|;t' \
  -e 's/ RPCNET_PRINTF;/;/' -e 's/\\/\\e/g' -e 's/-/\\-/g' \
  -e '/^[a-z].*(.*;$/s/.*/\\fB&\\fR/' \
  -e '/^ \{0,1\}[/*]/s| \*/$||' -e 's|^/\* ||' -e 's|^ \* \{0,1\}||' -e 's/^\([.'"'"']\)/\\\&\1/' "$@" | cat -s
