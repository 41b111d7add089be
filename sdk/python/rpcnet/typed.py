"""The base classes of the clients and servers that rpcnet-gen writes."""

from __future__ import annotations

from collections.abc import AsyncIterable, Iterable, Iterator
from typing import Any, ClassVar, Generic, TypeVar

from rpcnet import errors
from rpcnet.client import AsyncClient, Client, result
from rpcnet.compat import Self, Unpack
from rpcnet.data import typed_items_of
from rpcnet.handlers import Handler
from rpcnet.options import CallOptions, ClientOptions
from rpcnet.streams import AsyncStream, Stream
from rpcnet.table import Method

C = TypeVar("C", Client, AsyncClient)


def _requests(method: Method, given: Any) -> Any:
    return typed_items_of(given, method.encode_request) if method.takes_stream else (given,)


def _only(method: Method, responses: list[Any]) -> Any:
    """The response to a stream of requests."""
    if len(responses) != 1:
        raise errors.Internal(f"{method.name}: the server has sent {len(responses)} responses in place of one")
    if isinstance(responses[0], errors.ServiceError):
        responses[0].status = errors.ANSWER_ERROR
        raise responses[0]
    return responses[0]


class _Base(Generic[C]):
    _methods: ClassVar[tuple[Method, ...]]
    _client_class: type[C]

    def __init__(self, server: str | C = "localhost", **options: Unpack[ClientOptions]) -> None:
        """server is an address, with the options of a client; or a client, which several services can share."""
        self._owns = isinstance(server, str)
        if not isinstance(server, str) and (options or not isinstance(server, self._client_class)):
            raise TypeError(f"expected an address with options, or an rpcnet.{self._client_class.__name__} without any")
        self.client: C = self._client_class(server, **options) if isinstance(server, str) else server
        for method in self._methods:
            if method.idempotent:
                self.client.idempotent(method.name)

    def close(self) -> None:
        """Closes the client, unless it was given."""
        if self._owns:
            self.client.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class TypedClient(_Base[Client]):
    """A method raises the class of its error, or another Error."""

    _client_class = Client

    def _call(self, method: Method, request: Any, options: CallOptions) -> Any:
        return method.decode_response(result(self.client._call(method.name, method.encode_request(request), options), options, method.error_of))

    def _open(self, method: Method, requests: Any, options: CallOptions) -> Stream[Any, Any]:
        return self.client._stream(method.name, _requests(method, requests), options, method)

    def _upload(self, method: Method, requests: Iterable[Any], options: CallOptions) -> Any:
        with self._open(method, requests, options) as stream:
            return _only(method, [response for _, response in zip(range(2), stream, strict=False)])


class AsyncTypedClient(_Base[AsyncClient]):
    """A method raises the class of its error, or another Error."""

    _client_class = AsyncClient

    async def _call(self, method: Method, request: Any, options: CallOptions) -> Any:
        return method.decode_response(result(await self.client._call(method.name, method.encode_request(request), options), options, method.error_of))

    def _open(self, method: Method, requests: Any, options: CallOptions) -> AsyncStream[Any, Any]:
        return self.client._stream(method.name, _requests(method, requests), options, method)

    async def _upload(self, method: Method, requests: Iterable[Any] | AsyncIterable[Any], options: CallOptions) -> Any:
        responses = []
        async with self._open(method, requests, options) as stream:
            async for response in stream:
                responses.append(response)
                if len(responses) > 1:
                    break
        return _only(method, responses)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()


class TypedServer:
    """A method that is not overridden is not served. A handler raises the class of its error."""

    _methods: ClassVar[tuple[Method, ...]]
    _describer: ClassVar[str]
    _descriptions: ClassVar[dict[str, str]]

    def _handlers(self) -> Iterator[Handler]:
        generated = next(cls for cls in type(self).__mro__ if "_methods" in vars(cls))
        served = [m for m in self._methods if getattr(getattr(self, m.attribute), "__func__", None) is not vars(generated)[m.attribute]]
        if not served:
            raise TypeError(f"{type(self).__qualname__} overrides no method of {generated.__qualname__}")

        async def describe(method: bytes) -> str:
            try:
                return self._descriptions[method.decode(errors="replace")]
            except KeyError:
                raise errors.NotFound("the method has no description") from None

        # First, or the node would list the methods as untyped for a moment.
        yield Handler(self._describer, describe, takes_stream=False, gives_stream=False, idempotent=True)
        for m in served:
            yield Handler(m.name, getattr(self, m.attribute), takes_stream=m.takes_stream, gives_stream=m.gives_stream, idempotent=m.idempotent, typed=m,
                          description=self._descriptions.get(m.name))
