"""Probes of the section tracing."""

import asyncio

from collector import Collector, call_with, metadata, trace

from .scene import PATIENCE_S
from .table import NEVER, probe

URL, SECURE_URL = "http://127.0.0.1:4318", "https://127.0.0.1:4318"
ALL = {"tracing.endpoint": URL, "tracing.sample_one_in": 1}
SAMPLED = trace(f"00-{'1' * 32}-{'2' * 16}-01")


def collector_of(look, certs=None):
    collector = Collector(look.node.place, certs=certs)
    look.undo.push_async_callback(asyncio.to_thread, collector.close)
    return collector


async def gets(look, collector, text, fields=b""):
    """Whether the collector gets the text. Calls go on meanwhile: rpcnet-export may be starting."""
    peer = await look.target().connect(None, PATIENCE_S, alpn_protocols=["rpcnet/1"])

    async def has_come():
        await call_with(peer, fields, "reverse", b"x")
        return collector.has(text)

    return await look.soon(has_come)


@probe("tracing.endpoint", URL, {"tracing.sample_one_in": 1})
async def spans_arrive(look):
    return await gets(look, collector_of(look), b"reverse")


@probe("tracing.sample_one_in", 1, {"tracing.endpoint": URL, "tracing.sample_one_in": "none", "tracing.metadata": ["probe"]}, slow=True)
async def sample_one_in(look):
    """Spans of an earlier probe may still be on their way, so ours have a text of their own."""
    return await gets(look, collector_of(look), b"one in one", metadata("probe", b"one in one"))


@probe("tracing.ca", "{certs}/node.crt", {**ALL, "tracing.endpoint": SECURE_URL}, slow=True)
async def ca(look):
    return await gets(look, collector_of(look, look.certs), b"reverse")


@probe("tracing.service_name", "bookshop", ALL, slow=True)
async def service_name(look):
    return await gets(look, collector_of(look), b"bookshop")


@probe("tracing.metadata", ["tenant"], ALL, slow=True)
async def named_metadata(look):
    return await gets(look, collector_of(look), b"acme inc", metadata("tenant", b"acme inc"))


@probe("tracing.timeout", "100ms", {**ALL, "tracing.timeout": NEVER}, slow=True, alone=True)
async def timeout(look):
    collector_of(look).answering.clear()
    return await look.soon(lambda: "timed out" in look.node.log())


@probe("tracing.spans_per_second", 2, {"tracing.endpoint": URL, "tracing.sample_one_in": "none"})
async def spans_per_second(look):
    skipped, peer = await look.rise("records.spans_skipped"), await look.target().connect(None, PATIENCE_S, alpn_protocols=["rpcnet/1"])
    await asyncio.gather(*(call_with(peer, SAMPLED, "reverse", b"x") for _ in range(20)))
    return await look.soon(skipped)
