"""A worker that converts videos to MP4 with ffmpeg. transcode.py and rpcnet-call --stream --raw call it.

usage: python3 transcoder.py
"""

import logging
import os
import subprocess
import tempfile
from collections.abc import Iterator

import rpcnet

PIECE_BYTES = 65_536
INPUT_BYTES_MOST = 16 << 30

service = rpcnet.Service(concurrency=2, drain=3600)


def command(path: str) -> list[str]:
    """Makes a fragmented MP4, which needs no seeking. The same input always gives the same bytes."""
    return ["ffmpeg", "-nostdin", "-loglevel", "error",
            "-format_whitelist", "mov,matroska,avi,mpegts,mpeg,flv,ogg,nut,yuv4mpegpipe",  # no playlists: they could name the worker's files
            "-i", path, "-vf", "scale=-2:'min(720,trunc(ih/2)*2)'", "-pix_fmt", "yuv420p",
            "-c:v", "libx264", "-preset", "veryfast", "-threads", "2", "-x264-params", "cpu-independent=1", "-c:a", "aac",
            "-bitexact", "-movflags", "frag_keyframe+empty_moov", "-f", "mp4", "pipe:1"]


def convert(path: str, call: rpcnet.Call) -> Iterator[bytes]:
    # In a session of its own, ffmpeg does not get the Ctrl-C that drains the service.
    with tempfile.TemporaryFile() as log, subprocess.Popen(command(path), stdout=subprocess.PIPE, stderr=log, start_new_session=True) as ffmpeg:
        assert ffmpeg.stdout is not None
        call.on_cancel(ffmpeg.kill)
        while piece := os.read(ffmpeg.stdout.fileno(), PIECE_BYTES):
            yield piece  # a slow reader pauses this generator, and so ffmpeg
        if status := ffmpeg.wait():
            log.seek(0)
            error = rpcnet.InvalidArgument if status > 0 else rpcnet.Internal
            raise error(f"ffmpeg ended with status {status}: {log.read(800).decode(errors='replace').strip()}")


@service.stream
def transcode(pieces: rpcnet.Items[bytes], call: rpcnet.Call) -> Iterator[bytes]:
    """Takes a video in pieces of any size, and sends the result while ffmpeg makes it."""
    logging.info("began a job")
    try:
        with tempfile.NamedTemporaryFile() as video:  # no pipe: most cameras put the index at the end
            for piece in pieces:
                video.write(piece)
                if video.tell() > INPUT_BYTES_MOST:
                    raise rpcnet.InvalidArgument(f"the video has more than {INPUT_BYTES_MOST} bytes")
            video.flush()
            yield from convert(video.name, call)
    finally:
        logging.info("ended a job")


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    service.run()
