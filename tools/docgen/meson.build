# Writes the generated documents; tools/gen-docs runs it, tests/tidy compares.
gen_docs = executable('rn_gen_docs', 'main.c', 'commands.c', 'completion.c', 'configuration.c', 'findings.c', 'man.c', 'metrics.c', 'reasons.c',
  c_args: version_arg, include_directories: inc, dependencies: [config_dep, ctl_commands_dep, topo_dep, util_dep])

# Manual pages and the completion of rpcnetctl, where man, bash and zsh look for them.
gen_files = {}
foreach document, place : {
  'man': ['rpcnetctl.1', get_option('mandir') / 'man1', 'man'],
  'config-man': ['rpcnet.yaml.5', get_option('mandir') / 'man5', 'man'],
  'bash': ['rpcnetctl', get_option('datadir') / 'bash-completion/completions', 'completion'],
  'zsh': ['_rpcnetctl', get_option('datadir') / 'zsh/site-functions', 'completion'],
}
  gen_files += {document: custom_target(output: place[0],
    command: [gen_docs, document], capture: true, install: true, install_dir: place[1], install_tag: place[2])}
endforeach
