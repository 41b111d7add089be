"""An HTTP/1.1 client with a connection for each request, which hangs up when it is cancelled, as `requests.post(timeout=)` does."""

import asyncio


async def post(server, method, body, headers):
    """Returns the body of the response, with the framing of its chunks. Any status but 200 raises ConnectionError."""
    host, port = server.rsplit(":", 1)
    reader, writer = await asyncio.open_connection(host, int(port))
    try:
        lines = [f"POST /{method} HTTP/1.1", f"Host: {server}", "Connection: close", f"Content-Length: {len(body)}",
                 *(f"{name}: {value}" for name, value in headers.items())]
        writer.write("\r\n".join([*lines, "", ""]).encode() + body)
        head, _, response = (await reader.read()).partition(b"\r\n\r\n")
    finally:
        writer.close()
    if not head.startswith(b"HTTP/1.1 200"):
        raise ConnectionError(head[9:12] + b" " + response[:200])
    return response
