"""Values of typed services for which Python has no type of its own, and the conversion of times and addresses."""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta, timezone
from ipaddress import IPv4Address, IPv6Address
from typing import Any, Generic, NamedTuple, SupportsIndex, TypeVar
from uuid import UUID

from rpcnet.compat import Self

T = TypeVar("T")


@dataclass(frozen=True)
class Ok(Generic[T]):
    """The good side of a Result that is part of a message."""

    value: T


@dataclass(frozen=True)
class Err(Generic[T]):
    """The bad side of a Result that is part of a message."""

    value: T


@dataclass(frozen=True)
class Some(Generic[T]):
    """The value of an Option whose item can be None too, such as Option<Option<T>>."""

    value: T


class SocketAddr(NamedTuple):
    """An address and a port. Only JSON carries scope_id."""

    ip: IPv4Address | IPv6Address
    port: int
    scope_id: int = 0


class OrderedSet(frozenset[T]):
    """A decoded set. It iterates in the order of the message, so a BTreeSet stays sorted."""

    _order: tuple[T, ...]

    def __new__(cls, items: Iterable[T] = ()) -> Self:
        order = tuple(dict.fromkeys(items))
        self = super().__new__(cls, order)
        self._order = order
        return self

    def __iter__(self) -> Iterator[T]:
        return iter(self._order)


# ---- times ----

class Exact:
    """A time that Python's class cannot hold: it has nanoseconds, is a leap second, or is out of range.

    The object is the nearest value that Python has. It keeps the numbers of the C struct in `exact`, and is encoded from them.
    """

    exact: tuple[int, ...] | None = None  # None in a result of arithmetic

    def __eq__(self, other: object) -> bool:
        same = super().__eq__(other)
        theirs = getattr(other, "exact", None)
        return self.exact == theirs if same is True and self.exact and theirs else same

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return super().__hash__()

    def __reduce_ex__(self, protocol: SupportsIndex) -> tuple[Any, ...]:
        return *super().__reduce_ex__(protocol)[:2], self.__dict__


class ExactTimedelta(Exact, timedelta):
    pass


class ExactDatetime(Exact, datetime):
    pass


class ExactDate(Exact, date):
    pass


class ExactTime(Exact, time):
    pass


def _exact(nearest: Any, numbers: tuple[int, ...]) -> Any:
    made: Exact
    if isinstance(nearest, timedelta):
        made = ExactTimedelta(nearest.days, nearest.seconds, nearest.microseconds)
    elif isinstance(nearest, datetime):
        made = ExactDatetime.combine(nearest.date(), nearest.timetz())
    elif isinstance(nearest, date):
        made = ExactDate(nearest.year, nearest.month, nearest.day)
    else:
        made = ExactTime(nearest.hour, nearest.minute, nearest.second, nearest.microsecond)
    made.exact = numbers
    return made


_EPOCH = datetime(1970, 1, 1)


def _delta(secs: int, nanos: int) -> timedelta:
    try:
        return timedelta(seconds=secs, microseconds=min(nanos // 1000, 999_999))
    except OverflowError:
        return timedelta.max if secs > 0 else timedelta.min


def _of_delta(delta: timedelta) -> tuple[int, int]:
    return delta.days * 86400 + delta.seconds, delta.microseconds * 1000


def _naive(secs: int, nanos: int, _: int = 0) -> datetime:
    try:
        return _EPOCH + _delta(secs, nanos)
    except OverflowError:
        return datetime.max if secs > 0 else datetime.min


def _of_naive(moment: datetime) -> tuple[int, int, int]:
    if moment.utcoffset() is not None:
        raise ValueError("a NaiveDateTime has no time zone")
    return *_of_delta(moment - _EPOCH), 0


def _aware(secs: int, nanos: int, offset_minutes: int = 0) -> datetime:
    return _naive(secs + 60 * offset_minutes, nanos).replace(tzinfo=timezone(timedelta(minutes=offset_minutes)))


def _of_aware(moment: datetime) -> tuple[int, int, int]:
    offset = moment.utcoffset()
    if offset is None:
        raise ValueError("the datetime needs a time zone, such as datetime.timezone.utc")
    return *_of_delta(moment - _EPOCH.replace(tzinfo=timezone.utc)), offset // timedelta(minutes=1)


def _date(year: int, month: int, day: int) -> date:
    return date.min if year < 1 else date.max if year > 9999 else date(year, month, day)


# ---- addresses ----

def _ip(tag: int, octets: bytes) -> IPv4Address | IPv6Address:
    return IPv6Address(octets) if tag else IPv4Address(octets[:4])


def _parts(address: SocketAddr, version: int) -> tuple[bytes, int, int]:
    if getattr(address.ip, "version", None) != version:
        raise TypeError(f"expected an IPv{version}Address in the SocketAddr, not {address.ip!r}")
    return address.ip.packed, address.port, address.scope_id


@dataclass(frozen=True)
class Form:
    """Converts between an object and a struct of rpcnet/codec.h."""

    wanted: type | tuple[type, ...]
    layout: str
    make: Callable[..., Any]
    numbers: Callable[[Any], tuple[Any, ...]]

    def pack(self, value: Any) -> bytes:
        if not isinstance(value, self.wanted):
            names = (kind.__name__ for kind in (self.wanted if isinstance(self.wanted, tuple) else (self.wanted,)))
            raise TypeError(f"expected {' or '.join(names)}, not {type(value).__qualname__}")
        try:
            return struct.pack(self.layout, *self.numbers(value))
        except struct.error:
            raise ValueError(f"{value} is out of range") from None

    def unpack(self, data: bytes) -> Any:
        return self.make(*struct.unpack(self.layout, data))


def _time_form(wanted: type, layout: str, count: int, make: Callable[..., Any], numbers: Callable[[Any], tuple[int, ...]]) -> Form:
    """count: how many of the numbers the struct uses."""
    def made(*given: int) -> Any:
        nearest = make(*given)
        return nearest if numbers(nearest)[:count] == given else _exact(nearest, given)

    def taken(value: Any) -> tuple[int, ...]:
        plain = numbers(value)
        exact = getattr(value, "exact", None) or ()
        return (exact + plain[len(exact):])[:count]

    return Form(wanted, layout, made, taken)


_V4, _V6 = struct.Struct("<4sH"), struct.Struct("<16sH2xI")
_IP = (IPv4Address, IPv6Address)


def _socket(tag: int, data: bytes) -> SocketAddr:
    octets, *rest = (_V6 if tag else _V4).unpack_from(data)
    return SocketAddr(_ip(tag, octets), *rest)


def _of_socket(address: SocketAddr) -> tuple[int, bytes]:
    return (1, _V6.pack(*_parts(address, 6))) if isinstance(address.ip, IPv6Address) else (0, _V4.pack(*_parts(address, 4)[:2]))


FORMS = {
    "duration": _time_form(timedelta, "<QI4x", 2, _delta, _of_delta),
    "time_delta": _time_form(timedelta, "<qi4x", 2, _delta, _of_delta),
    "system_time": _time_form(datetime, "<QI4x", 2, _aware, _of_aware),
    "date_time_utc": _time_form(datetime, "<qI4x", 2, _aware, _of_aware),
    "date_time_offset": _time_form(datetime, "<qIi", 3, _aware, _of_aware),
    "naive_date_time": _time_form(datetime, "<qI4x", 2, _naive, _of_naive),
    "naive_date": _time_form(date, "<iBB2x", 3, _date, lambda d: (d.year, d.month, d.day)),
    "naive_time": _time_form(time, "<BBBxI", 4, lambda h, m, s, nanos: time(h, m, min(s, 59), nanos // 1000),
                             lambda t: (t.hour, t.minute, t.second, t.microsecond * 1000)),
    "ipv4_addr": Form(IPv4Address, "4s", IPv4Address, lambda ip: (ip.packed,)),
    "ipv6_addr": Form(IPv6Address, "16s", IPv6Address, lambda ip: (ip.packed,)),
    "ip_addr": Form(_IP, "<I16s", _ip, lambda ip: (ip.version == 6, ip.packed)),
    "socket_addr_v4": Form(SocketAddr, _V4.format, lambda octets, port: SocketAddr(IPv4Address(octets), port), lambda a: _parts(a, 4)[:2]),
    "socket_addr_v6": Form(SocketAddr, _V6.format, lambda octets, *rest: SocketAddr(IPv6Address(octets), *rest), lambda a: _parts(a, 6)),
    "socket_addr": Form(SocketAddr, "<I24s", _socket, _of_socket),
    "uuid": Form(UUID, "16s", lambda data: UUID(bytes=data), lambda u: (u.bytes,)),
}
