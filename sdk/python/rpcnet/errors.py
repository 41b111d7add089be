"""Status codes, and an exception for each."""

from __future__ import annotations

import dataclasses
import enum
from typing import TYPE_CHECKING, Any

from rpcnet.compat import Self
from rpcnet.metadata import Metadata

if TYPE_CHECKING:
    from rpcnet._native import Answer

# enum rpcnet_status, and the two values of enum rpcnet_answer_status that the package tells apart.
OK, AGAIN, CLOSED, TOOBIG = 0, -1, -2, -3
ANSWER_ERROR, ANSWER_END = 1, 9


class Code(enum.IntEnum):
    """How a call ended. Names, numbers and meanings are those of gRPC."""

    OK = 0
    CANCELLED = 1
    UNKNOWN = 2
    INVALID_ARGUMENT = 3
    DEADLINE_EXCEEDED = 4
    NOT_FOUND = 5
    ALREADY_EXISTS = 6
    PERMISSION_DENIED = 7
    RESOURCE_EXHAUSTED = 8
    FAILED_PRECONDITION = 9
    ABORTED = 10
    OUT_OF_RANGE = 11
    UNIMPLEMENTED = 12
    INTERNAL = 13
    UNAVAILABLE = 14
    DATA_LOSS = 15
    UNAUTHENTICATED = 16


class Error(Exception):
    """A call without a result. A client raises the subclass for the code, and a handler raises one to answer with its code and text."""

    code: Code = Code.UNKNOWN
    may_have_run: bool = True
    """False: the server has not run the call, so it is safe to make it again."""
    metadata: Metadata = Metadata()
    """The metadata of the answer. A handler adds entries with Call.add_metadata."""
    details: bytes = b""
    """Up to 1,000 bytes for programs, in an encoding of your own."""
    status: int | None = None
    """enum rpcnet_answer_status of the C library. None: this error is not the answer of a call."""

    def __init__(self, text: str = "", *, details: bytes = b"") -> None:
        super().__init__(text)
        self.details = bytes(details)

    def __reduce__(self) -> tuple[Any, ...]:
        return _rebuilt, (type(self), self.args), self.__dict__

    def _answered(self, answer: Answer) -> Self:
        self.status, code, _, self.may_have_run, pairs, details, *_ = answer
        self.code = Code(code) if code in _BY_CODE else Code.UNKNOWN
        self.metadata, self.details = Metadata(pairs), details or b""
        return self


def _rebuilt(cls: type[Error], args: tuple[Any, ...]) -> Error:
    return cls.__new__(cls, *args)


class Cancelled(Error):
    """The caller gave up."""

    code = Code.CANCELLED


class Unknown(Error):
    """An error that has only a text."""

    code = Code.UNKNOWN


class InvalidArgument(Error):
    """The request, or an option of the call, is wrong."""

    code = Code.INVALID_ARGUMENT


class DeadlineExceeded(Error):
    """The time ran out. The call may have had its effect."""

    code = Code.DEADLINE_EXCEEDED


class NotFound(Error):
    """What the call names does not exist."""

    code = Code.NOT_FOUND


class AlreadyExists(Error):
    """What the call would create exists."""

    code = Code.ALREADY_EXISTS


class PermissionDenied(Error):
    """This caller may not do that."""

    code = Code.PERMISSION_DENIED


class ResourceExhausted(Error):
    """The call is above a rate, a quota or a size."""

    code = Code.RESOURCE_EXHAUSTED


class FailedPrecondition(Error):
    """The service is not in the state for this call."""

    code = Code.FAILED_PRECONDITION


class Aborted(Error):
    """A conflict: begin the whole sequence of calls again."""

    code = Code.ABORTED


class OutOfRange(Error):
    """The call goes past the present end of something."""

    code = Code.OUT_OF_RANGE


class Unimplemented(Error):
    """The server has no such method."""

    code = Code.UNIMPLEMENTED


class Internal(Error):
    """The service or the node is broken."""

    code = Code.INTERNAL


class Unavailable(Error):
    """Not now, or not here: another try may succeed."""

    code = Code.UNAVAILABLE


class DataLoss(Error):
    """Data is lost or damaged for good."""

    code = Code.DATA_LOSS


class Unauthenticated(Error):
    """The caller has not proved who it is."""

    code = Code.UNAUTHENTICATED


_BY_CODE: dict[int, type[Error]] = {cls.code: cls for cls in Error.__subclasses__()}


def of_answer(answer: Answer) -> Error:
    return _BY_CODE.get(answer[1], Unknown)(answer[2].decode(errors="replace"))._answered(answer)


def not_run(error: Error) -> Error:
    error.may_have_run = False
    return error


class ServiceError(Error):
    """The error of a typed method. rpcnet-gen derives a class from this for each struct, enum and variant that is an error.

    An error of another type, such as String, is ServiceError(value).
    """

    def __init__(self, value: Any = None) -> None:
        self.value = value

    def with_code(self, code: Code) -> Self:
        """Sets the status code with which a handler answers, in place of UNKNOWN."""
        self.code = Code(code)
        return self

    def _fields(self) -> dict[str, Any]:
        names = [field.name for field in dataclasses.fields(self)] if dataclasses.is_dataclass(self) else ["value"]
        return {name: getattr(self, name) for name in names}

    def __eq__(self, other: object) -> bool:
        return isinstance(other, ServiceError) and type(self) is type(other) and self._fields() == other._fields()

    def __hash__(self) -> int:
        return hash(type(self))

    def __str__(self) -> str:
        fields = self._fields()
        return ", ".join(repr(value) if list(fields) == ["value"] else f"{name}={value!r}" for name, value in fields.items())

    def __repr__(self) -> str:
        return f"{type(self).__qualname__}({self})"
