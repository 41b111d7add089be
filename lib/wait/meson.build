wait_files = files('accounts.c', 'admission.c', 'admission_slots.c', 'admission_tickets.c', 'board.c', 'dispatch.c', 'dispatch_board.c', 'dispatch_posts.c', 'last_resort.c', 'limit.c', 'marks.c', 'outcomes.c', 'overload.c', 'queue.c', 'retry.c', 'slots.c', 'turns.c')
wait_lib = static_library('rn_wait', wait_files, include_directories: inc, dependencies: util_dep)
wait_dep = declare_dependency(link_with: wait_lib, include_directories: inc, dependencies: util_dep)
