"""Times and durations as callers give them. Inside the package, a time is nanoseconds since 1970."""

import math
import re
from datetime import UTC, date, datetime, timedelta

from ._errors import InvalidRequest

Time = datetime | date | str | float
"""An aware datetime, a date (midnight in UTC), RFC 3339 text with a zone, or Unix time in seconds."""
Duration = timedelta | str | float
"""A timedelta, text such as "90s" or "1h30m", or seconds."""
Bound = Time | timedelta
"""A time, or how long ago: a timedelta, or text such as "1h"."""

SECOND = 10**9
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
END = 7258118400 * SECOND  # the year 2200; events have earlier times

_UNITS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}
_TERM = re.compile(r"(\d+(?:\.\d+)?)(ms|s|m|h|d|w)")
_DURATION = re.compile(f"(?:{_TERM.pattern})+")
_RFC3339 = re.compile(r"(\d{4}-\d\d-\d\d)(?:[Tt ](\d\d:\d\d(?::\d\d)?)(?:\.(\d{1,9}))?([Zz]|[+-]\d\d:\d\d)?)?")


def is_duration(text: str) -> bool:
    return _DURATION.fullmatch(text) is not None


def is_time(text: str) -> bool:
    return _RFC3339.fullmatch(text) is not None


def seconds(value: Duration, name: str, *, zero: bool = False) -> float:
    """Returns the length of a duration, which must be positive unless `zero` is allowed."""
    if isinstance(value, timedelta):
        length = value.total_seconds()
    elif isinstance(value, str) and is_duration(value):
        length = sum(float(number) * _UNITS[unit] for number, unit in _TERM.findall(value))
    elif _is_number(value):
        length = float(value)
    else:
        raise InvalidRequest(f'{name} is {value!r}: give a timedelta, seconds, or text such as "90s" or "1h30m"')
    if length < 0 or (length == 0 and not zero):
        raise InvalidRequest(f"{name} is {value!r}: give a duration above zero")
    return length


def deadline(value: Duration | None) -> float | None:
    return None if value is None else seconds(value, "deadline", zero=True)


def milliseconds(length: float) -> str:
    """Formats seconds as a parameter. It rounds up, because nodes read 0 as no limit."""
    return f"{math.ceil(length * 1000)}ms"


def instant(value: Time, name: str) -> int:
    if isinstance(value, datetime):
        if value.utcoffset() is None:
            # datetime.now() and datetime.utcnow() look alike, and a wrong guess would be hours off.
            raise InvalidRequest(f"{name} has no time zone: use datetime.now(UTC), or .astimezone() for a local time")
        return (value - _EPOCH) // timedelta(microseconds=1) * 1000
    if isinstance(value, date):
        return (value - _EPOCH.date()).days * 86400 * SECOND
    if isinstance(value, str):
        return _parse(value, name)
    if not _is_number(value):
        raise InvalidRequest(f"{name} is {value!r}: give a datetime, RFC 3339 text, or Unix time in seconds")
    if value * SECOND > END:
        raise InvalidRequest(f"{name} is {value!r}, which is after the year 2200: give Unix time in seconds")
    return round(value * 10**6) * 1000


def bound(value: Bound, name: str, now: int) -> int:
    """Returns one end of a time range, within the times that events may have."""
    if isinstance(value, timedelta) or (isinstance(value, str) and is_duration(value)):
        time = now - round(seconds(value, name, zero=True) * SECOND)
    else:
        time = instant(value, name)
    return min(max(time, 0), END)


def position(value: Bound, name: str, now: int) -> str:
    """Returns where a tail or a group begins. Text such as "start", "now" or a cursor is left to the node."""
    if isinstance(value, str) and not is_duration(value) and not is_time(value):
        return value
    return to_text(bound(value, name, now))


def check_event_time(time: int, name: str) -> int:
    if not 0 <= time < END:
        raise InvalidRequest(f"{name} is out of range: an event's time must be between 1970 and 2200")
    return time


def check_expiry(time: int) -> int:
    """Refuses only what `to_text` may not be able to write. A node decides by its own clock what is past."""
    if not 0 <= time < END:
        raise InvalidRequest("expires is out of range: give a time in the future, and within 20 years")
    return time


def to_datetime(time: int) -> datetime:
    return _EPOCH + timedelta(microseconds=time // 1000)


def to_text(time: int) -> str:
    return f"{to_datetime(time):%Y-%m-%dT%H:%M:%S}.{time % SECOND:09d}Z"


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool) and math.isfinite(value)


def _parse(text: str, name: str) -> int:
    """Reads RFC 3339. A plain date is midnight in UTC."""
    invalid = InvalidRequest(f'{name} is {text!r}, which is not a time: use RFC 3339, such as "2026-03-14T09:30:00Z"')
    match = _RFC3339.fullmatch(text)
    if match is None:
        raise invalid
    day, clock, fraction, zone = match.groups("")
    if clock and not zone:
        raise InvalidRequest(f'{name} is {text!r}, which has no time zone: add "Z" for UTC, or an offset like "+01:00"')
    offset = zone if len(zone) > 1 else "+00:00"
    try:
        whole = datetime.fromisoformat(f"{day}T{clock or '00:00'}{offset}")
    except ValueError:
        raise invalid from None
    return instant(whole, name) + int(fraction.ljust(9, "0"))
