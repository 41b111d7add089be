"""Converts the messages of a call that came as JSON, with the servicer's own classes of protobuf."""

# protobuf is optional, and has no annotations.
# mypy: disable-error-code="import-untyped, import-not-found"

from __future__ import annotations

import contextlib
import json
from collections.abc import Callable
from typing import Any

from rpcnet.errors import Code

Deserializer = Callable[[bytes], Any]
Serializer = Callable[[Any], bytes]


class Refusal(Exception):
    """A request cannot be converted."""

    def __init__(self, code: Code, text: str) -> None:
        super().__init__(text)
        self.code = code


def _unsupported(path: str) -> Refusal:
    """The gateway knows the beginning of this text, and answers with the status 415."""
    return Refusal(Code.UNIMPLEMENTED, f"Unsupported media type: {path} cannot take this JSON, because its messages are not classes of protobuf")


def _class_of(deserialize: Deserializer) -> Any:
    """An empty message shows the class, even through a wrapper. None: it is not one of protobuf."""
    try:
        from google.protobuf.message import Message

        empty = deserialize(b"")
    except Exception:
        return None
    return type(empty) if isinstance(empty, Message) else None


def _parse(data: bytes, message: Any) -> bytes:
    from google.protobuf import json_format

    about = message.DESCRIPTOR
    try:
        if about.file.package != "google.protobuf" and not data.lstrip().startswith(b"{"):  # protobuf takes [] for an empty message
            raise ValueError("expected an object")
        return bytes(json_format.Parse(data, message, descriptor_pool=about.file.pool).SerializeToString())
    except Exception as why:
        raise Refusal(Code.INVALID_ARGUMENT, f"the request is not a {about.full_name} in JSON: {why!s:.500}") from None


def _print(message: Any) -> bytes:
    from google.protobuf import json_format

    value = json_format.MessageToDict(message, descriptor_pool=message.DESCRIPTOR.file.pool)
    return json.dumps(value, ensure_ascii=False, separators=(",", ":")).encode()


def codec_for(path: str, deserialize: Deserializer | None, serialize: Serializer | None) -> tuple[Deserializer | None, Serializer | None]:
    """Returns the functions for one call in JSON. A method that takes bytes, or that reads JSON itself, gets the text as it is.

    A service may pass on its own caller's content-type with a request in protobuf. Such a call is served in protobuf.
    """
    if deserialize is None:
        return None, serialize
    request_class, is_binary = _class_of(deserialize), False

    def as_it_is(data: bytes) -> Any:
        try:
            return deserialize(data)
        except Exception:
            raise _unsupported(path) from None

    def converted(data: bytes) -> Any:
        nonlocal is_binary
        try:
            if serialize is None:  # the responses would be bytes of an unknown class
                raise _unsupported(path)
            return deserialize(_parse(data, request_class()))
        except Refusal:
            with contextlib.suppress(Exception):
                if not data.startswith((b"{", b"[")):  # protobuf could skip these as an unknown group
                    request, is_binary = deserialize(data), True
                    return request
            raise

    def encoded(response: Any) -> Any:
        return response if serialize is None else serialize(response) if is_binary else _print(response)

    return (as_it_is, serialize) if request_class is None else (converted, encoded)
