# Our client for tests against servers of other implementations. tests/interop/run runs it.
our_client = executable('our-client',
  files('our_client/load.c', 'our_client/main.c', 'our_client/network.c', 'our_client/peer.c', 'our_client/streaming.c',
        'our_client/unary.c'),
  include_directories: inc, dependencies: shared_client)

# Our client of a director. tests/interop/cluster.py runs it.
our_director_client = executable('our-director-client', files('our_client/director.c', 'our_client/peer.c'), include_directories: inc,
  dependencies: shared_client)
interop_programs = [our_client, our_director_client]
