"""Calls examples/kv.rpc.rs. First: rpcnet-gen --lang python --input examples/kv.rpc.rs --output examples/python

usage: kv_client.py SERVER get KEY | put KEY VALUE [IF_VERSION] | scan PREFIX [LIMIT]"""

import sys

import rpcnet
from kv import Entry, GetRequest, KvClient, KvError, PutRequest, ScanRequest


def ask(kv: KvClient, words: list[str]) -> list[Entry | KvError]:
    match words:
        case ["get", key]:
            return [kv.get(GetRequest(key))]
        case ["put", key, value, *version]:
            return [kv.put(PutRequest(key, value, if_version=int(version[0]) if version else None))]
        case ["scan", prefix, *limit]:
            return list(kv.scan([ScanRequest(prefix, limit=int(limit[0]) if limit else 0)], timeout=10))
    sys.exit(__doc__)


def main(server: str = "localhost", *words: str) -> int:
    try:
        with KvClient(server, timeout=10) as kv:
            answers = ask(kv, list(words))
    except KvError as error:
        answers = [error]
    except rpcnet.Error as error:
        sys.exit(f"{error.code.name}: {error}")
    for answer in answers:
        print(f"{answer.key}={answer.value} v{answer.version}" if isinstance(answer, Entry) else f"error: {answer!r}")
    return any(isinstance(answer, KvError) for answer in answers)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
