"""Has transcoder.py convert a video. It needs no retries, and no setting for long jobs.

usage: python3 transcode.py [DIRECTOR,...] <INPUT >OUTPUT.mp4
"""

import os
import sys

import rpcnet

PIECE_BYTES = 65_536


def main() -> None:
    pieces = iter(lambda: os.read(sys.stdin.fileno(), PIECE_BYTES), b"")
    try:
        with rpcnet.Client(sys.argv[1] if len(sys.argv) > 1 else "localhost:9000") as client, client.stream("transcode", pieces) as result:
            sys.stdout.buffer.writelines(result)
    except rpcnet.Error as error:
        sys.exit(f"transcode.py: {error} [{error.code.name}]")


if __name__ == "__main__":
    main()
