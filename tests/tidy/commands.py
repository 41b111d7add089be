"""Which commands exist, and which options they take: read from the sources, so nothing is run."""
import os
import re

# Programs of this project, each with the files that declare its options.
PROGRAMS = {"rpcnetd": "control/supervisor/rpcnetd.c control/supervisor/dev.c", "rpcnet-bench": "tools/bench/main.c",
            "rpcnet-call": "tools/call/options.c", "rpcnet-gateway": "gateway/options.c", "rpcnet-attach": "attach/options.c"}
# Programs of others. Their options are not checked.
OTHERS = set("""apt apt-get bash buf cargo cat cc cd chown clang-format coredumpctl cp curl dmesg docker dpkg dpkg-buildpackage dpkg-source echo git grep grpcurl kill kubectl ls meson ninja nstat openssl perf pgrep pmap
                break for rm test ln mkdir mv pip pkg-config pytest python3 scp sed sleep sort source ssh sysctl systemctl systemd-sysusers tail tar umask valgrind jobs wait""".split())
ALWAYS = {"--help", "-h", "--version", "--usage", "-V", "-?"}
OURS = re.compile(r"(rpcnet(d|ctl|-bench|-call)|\.ci/\w+|(tools|bench|tests|build)/\S+)$")


def is_placeholder(word):
    """NAME, FILE, [OPTION...] and the like stand for something else."""
    return re.fullmatch(r"[\[<]?[A-Z][A-Z_:]*[\]>.]*|\.\.\.", word) is not None


class Commands:
    def __init__(self, tree):
        self.tree = tree
        self.paths = set(tree.paths)

    def read(self, path):
        return self.tree.read(path) if path in self.paths else ""

    # ---- objections to a command, as texts ----

    def objections(self, words):
        program, args = words[0], words[1:]
        program = re.sub(r"^(rpcnet-\*|release|/opt/\w+)/bin/", "", program)  # of an archive, or of a virtual environment
        if program == "docker":
            yield from self.in_a_container(args)
        elif program == "rpcnetctl":
            yield from self.of_rpcnetctl(args)
        elif program in PROGRAMS:
            declared = re.findall(r'\{ "([\w-]+)",\s*(?:\'(\w)\')?', "".join(map(self.read, PROGRAMS[program].split())))
            yield from self.options(program, args, {f"--{long}" for long, _ in declared} | {f"-{short}" for _, short in declared if short})
        elif program == "rpcnet-gen":
            yield from self.options(program, args, set(re.findall(r'"(--?[\w-]+)"', self.read("tools/rpcnet-gen/src/main.rs"))))
        elif program in ("rpcnet-certs", "rpcnet-cluster"):
            yield from self.of_a_script(program.replace("rpcnet-", "tools/"), args)
        elif program.startswith("build/"):
            yield from self.of_a_build(program, args)
        elif "/" in program and not program.startswith("./"):
            yield from self.of_a_script(program, args)
        elif program not in OTHERS and not program.startswith("./"):  # ./NAME: the reader's own
            yield f"{program}: no such program"

    def options(self, program, args, known):
        for arg in args:
            name = arg.split("=")[0]
            if re.match(r"--?[a-zA-Z]", arg) and name not in known | ALWAYS:
                yield f"{program} has no option {name}"

    def in_a_container(self, args):
        if args[:1] == ["exec"]:
            rest = [a for a in args[1:] if not a.startswith("-")][1:2]
            if rest:
                yield from self.objections(args[args.index(rest[0]):])
        elif args[:1] == ["run"] and "rpcnet" in args:
            at = args.index("rpcnet")
            program = args[args.index("--entrypoint") + 1] if "--entrypoint" in args[:at] else "rpcnetd"
            yield from self.objections([program, *args[at + 1:]])

    def of_rpcnetctl(self, args):
        text = self.read("lib/schema/commands.def")
        options = re.findall(r"^RN_OPTION\((\w+),\s*\"([\w-]+)\",\s*(?:'(\w)'|0),\s*\w+,\s*\"[^\"]*\",\s*\"([^\"]?)", text, re.M)
        words = [a for a in args if not a.startswith("-")]
        if not words or is_placeholder(words[0]):
            return
        command = words[0]
        forms = re.findall(rf'^RN_COMMAND\({command}, \w+, "([^"]*)"', text, re.M) + re.findall(rf'^RN_FORM\({command}, "([^"]*)"', text, re.M)
        if not forms:
            yield f"rpcnetctl has no command {command}"
            return
        taken = re.findall(rf"^RN_TAKES\({command}, (\w+),", text, re.M)
        takes = [(name, letter) for field, name, letter, general in options if general or field in taken]
        yield from self.options(f"rpcnetctl {command}", args, {f"--{name}" for name, _ in takes} | {f"-{letter}" for _, letter in takes if letter})
        literals = {form.split()[0] for form in forms if form and form[0].islower()}
        if literals and len(words) > 1 and words[1] not in literals and not any(form[:1].isupper() for form in forms):
            yield f"rpcnetctl {command} has no form {words[1]}"

    def of_a_build(self, program, args):
        """A program of a build directory: build/BUILD/DIR/NAME, made in DIR."""
        where, name = os.path.split(program.split("/", 2)[-1])
        sources = [p for p in self.paths if os.path.dirname(p) == where]
        # test_quic_tx is built from test_tx.c, replay_net from fuzz_net.c.
        last = re.split("[-_]", name)[-1]
        if not any(os.path.splitext(p)[0].endswith(last) for p in sources):
            yield f"{program}: {where} makes no {name}"
        text = "".join(self.read(p) for p in sources if p.endswith((".c", ".h")))
        if not name.startswith("fuzz_"):  # fuzzers have libFuzzer's options, which are not checked
            yield from self.options(program, args, {f"--{o}" for o in re.findall(r'\{ "([\w-]+)"', text)})

    def of_a_script(self, program, args):
        if program not in self.paths or not os.access(os.path.join(self.tree.root, program), os.X_OK):
            yield f"{program}: no such program"
        elif program == "tools/in-env":
            at = next((i for i, a in enumerate(args) if a not in ("--build", "--interop")), len(args))
            if at < len(args) and not is_placeholder(args[at]):
                yield from self.objections(args[at:])
        elif program == "tools/topology" and args[:1] == ["bench"]:
            yield from self.objections(["rpcnet-bench", *args[2:]])
        else:
            text = self.tree.read(program)
            for word in args:
                option = word.split("=")[0]
                if word.startswith("--") and option != "--help" and not re.search(re.escape(option) + r"(?![\w-])", text):
                    yield f"{program} has no option {option}"
