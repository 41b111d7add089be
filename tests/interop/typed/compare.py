"""usage: compare.py DIRECTORY

Reads the lines of random.rs, as compare.c does, and compares the modules of rpcnet-gen --lang python with them. DIRECTORY has a
module for bincode, and one for MessagePack. The objects that Python reads from bincode have to give Rust's bytes in each codec, and Rust's {:?}.
Prints the first differences, and then the sums."""
import importlib.util
import sys
from collections import Counter


def load(codec):
    spec = importlib.util.spec_from_file_location(codec, f"{sys.argv[1]}/{codec}/random.py")
    sys.modules[codec] = module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


BINCODE, MSGPACK = load("bincode"), load("msgpack")
sums = Counter()


def attempt(function, *arguments):
    try:
        return function(*arguments)
    except ValueError as why:
        return why


def same(what, got, wanted, debug):
    sums[what] += 1
    if got != wanted and not (wanted is None and isinstance(got, ValueError)):
        sums["differences"] += 1
        if sums["differences"] <= 5:
            print(f"{what}: {got!r:.600}\n  in place of {wanted!r:.600}\n  of {debug:.600}")


def main():
    # The same classes in each codec. rpcnet-gen would refuse the definition for JSON, because some of its keys are tuples.
    forms = [BINCODE._types.in_codec(name) for name in ("bincode", "msgpack", "msgpack", "json")]
    for line in sys.stdin.buffer:
        if line.startswith(b"?"):
            continue
        idx, *words, debug = line.decode().removesuffix("\n").split(" ", 5)
        marks, messages = [word[0] for word in words], [None if word == "-" else bytes.fromhex(word[1:]) for word in words]
        method, other = BINCODE._methods[int(idx)], MSGPACK._methods[int(idx)]
        row, value = method.encode_request.args[0], method.decode_request(messages[0])
        same("values", forms[0].debug(row, value), debug, debug)
        for i in 0, 1, 3:
            same("messages written", attempt(forms[i].encode, row, value), messages[i], debug)
        for form, mark, message in zip(forms, marks, messages, strict=True):
            if mark == "=":
                same("read", forms[0].encode(row, form.decode(row, message)), messages[0], debug)
        if marks[1] == "=":
            same("read", other.encode_request(other.decode_request(messages[1])), messages[1], debug)
    print(", ".join(f"{sums[what]} {what}" for what in ("values", "messages written", "read", "differences")))
    return sums["values"] == 0 or sums["differences"] > 0


sys.exit(main())
