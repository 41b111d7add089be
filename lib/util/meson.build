util_lib = static_library('rn_util',
  files('addr.c', 'bucket.c', 'buddy.c', 'call_record.c', 'err.c', 'hash.c', 'heap.c', 'hist.c', 'identity.c', 'meter.c', 'routes.c', 'rss.c', 'share.c', 'slab.c', 'tally.c', 'target.c', 'text.c', 'wheel.c'),
  include_directories: inc)
util_dep = declare_dependency(link_with: util_lib, include_directories: inc)
