"""The response to a call that a director sends to all workers."""

from nodes import check


def from_each(answer):
    """Decodes the answer to a call to every worker, Vec<(String, Result<Vec<u8>, String>)>, into id
    -> ("ok", bytes) or ("error", text)."""
    check("ok" in answer, f"no answer but {answer}")
    octets, at = bytes.fromhex(answer["ok"]), 0

    def take(count):
        nonlocal at
        check(at + count <= len(octets), f"ends at {len(octets)}")
        at += count
        return octets[at - count:at]

    def number(size=8):
        return int.from_bytes(take(size), "little")

    found = {}
    for _ in range(number()):
        name = take(number()).decode()
        tag, value = number(4), take(number())
        check(tag <= 1 and name not in found, f"{name}: {tag}")
        found[name] = ("error", value.decode()) if tag else ("ok", value)
    check(at == len(octets), f"{len(octets) - at} octets more")
    return found
