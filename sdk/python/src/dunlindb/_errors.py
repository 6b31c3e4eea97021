"""The errors of the package, and how a node's refusal (RFC 9457) becomes one."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from http.client import responses
from typing import TYPE_CHECKING, Any

from ._receipt import Receipt, to_receipt

if TYPE_CHECKING:
    from ._model import NewEvent

_EXCERPT_BYTES = 500  # of a proxy's error page
_PROBLEM_PREFIX = "urn:dunlin:problem:"


class DunlinError(Exception):
    """The base class of all errors of this package.

    Attributes:
        may_be_applied: Some attempt may have stored the write, or may yet store it. If false, nothing was written.
        status: The HTTP status, or None if no node has responded.
        problem: The fields of the node's refusal, such as "detail", "field" and "disk_full".
        id: The event's id, if an append has failed. Pass it as `id` to repeat the append without a duplicate.
        receipt: After a failure for lack of replicas: which have responded, when, and which have not. Otherwise None.
    """

    def __init__(
        self,
        message: str,
        *,
        status: int | None = None,
        may_be_applied: bool = False,
        problem: Mapping[str, Any] | None = None,
    ) -> None:
        super().__init__(message)
        self.status = status
        self.may_be_applied = may_be_applied
        self.problem = dict(problem or {})
        self.id: str | None = None
        self.receipt: Receipt | None = to_receipt(self.problem.get("receipt"))
        self._foreign = False  # the response is not Dunlin's, but perhaps a gateway's


class InvalidRequest(DunlinError, ValueError):
    """The client or a node has refused an argument. The same call would fail again."""


class AccessDenied(DunlinError):
    """The login is wrong, or the user lacks a permission."""


class NotFound(DunlinError):
    """The consumer group or the route does not exist."""


class Unavailable(DunlinError):
    """No node has served the request in all its attempts, or before the deadline. A later call may succeed."""


class ConditionFailed(DunlinError):
    """The stream or the key has another version than the call has expected. Nothing was written."""

    @property
    def version(self) -> str | None:
        """The id of the stream's last event, or the value's version. None means that nothing is stored."""
        return self.problem.get("version") or None


class OutcomeUnknown(DunlinError):
    """A conditional write may have been applied, or may yet be, even after a read has shown it absent.

    To settle an append, repeat the call with `id=error.id`. To settle a put or a delete, send another write with the
    same condition: at most one of the two is applied.
    """


class Superseded(DunlinError):
    """The write may have been applied, and its retry has found a newer write or delete.

    To repeat the call would overrule the newer write, so read the data first.
    """


class BufferFull(DunlinError):
    """A producer has not accepted the event, because its buffer has stayed full."""


@dataclass(frozen=True)
class Failure:
    """An event that was not acknowledged."""

    index: int
    """The event's position, from 0, in the iterable or among the events that the producer has accepted."""
    event: NewEvent
    """The event, with its id if it was valid. Sending it again stores no duplicate."""
    error: DunlinError


class EventsFailed(DunlinError):
    """Some events of `append_many` or of a producer were not acknowledged.

    Attributes:
        stored: How many events were acknowledged.
        failed: How many events were not.
        failures: Those events, in order. A producer keeps as many as fit into the size of its buffer.
    """

    stored: int
    failed: int
    failures: Sequence[Failure]


def events_failed(stored: int, failed: int, failures: Sequence[Failure]) -> EventsFailed:
    first = failures[0]
    error = EventsFailed(
        f"{failed} of {stored + failed} events were not acknowledged; the first is event {first.index}: {first.error}",
        status=first.error.status,
        may_be_applied=stored > 0 or failed > len(failures) or any(f.error.may_be_applied for f in failures),
    )
    error.stored = stored
    error.failed = failed
    error.failures = failures
    error.receipt = first.error.receipt
    return error


class WritesFailed(DunlinError):
    """Some writes of `put_many` were not acknowledged.

    Attributes:
        stored: How many writes were acknowledged.
        failed: How many writes were not.
        results: For each write of the call, in order, its error, or None if it was acknowledged.
    """

    stored: int
    failed: int
    results: Sequence[DunlinError | None]


def writes_failed(results: Sequence[DunlinError | None]) -> WritesFailed:
    errors = [result for result in results if result]
    first = errors[0]
    error = WritesFailed(
        f"{len(errors)} of {len(results)} writes were not acknowledged; "
        f"the first is write {results.index(first)}: {first}",
        status=first.status,
        may_be_applied=any(result is None or result.may_be_applied for result in results),
    )
    error.stored = len(results) - len(errors)
    error.failed = len(errors)
    error.results = results
    error.receipt = first.receipt
    error.__cause__ = first
    return error


class ReplayFailed(DunlinError):
    """Some dead letters have failed in a replay, and wait for the next replay.

    Attributes:
        replayed: How many events the handler has taken.
        failed: How many letters have failed. After `RetryLater`, the remaining letters were not tried.
    """

    replayed: int
    failed: int


_CLASSES: dict[int, type[DunlinError]] = {
    401: AccessDenied,
    403: AccessDenied,
    404: NotFound,
    412: ConditionFailed,
    429: Unavailable,
    502: Unavailable,
    503: Unavailable,
    504: Unavailable,
}


def from_problem(status: int, problem: Mapping[str, Any]) -> DunlinError:
    kind = _CLASSES.get(status, InvalidRequest if 400 <= status < 500 else DunlinError)
    foreign = not str(problem.get("type")).startswith(_PROBLEM_PREFIX)
    # Neither a proxy's error nor a node's bug says what became of the write.
    unexplained = status == 500 or (status > 500 and foreign)
    detail = problem.get("detail") or problem.get("title") or responses.get(status, "unknown status")
    may_be_applied = bool(problem.get("may_have_applied")) or unexplained
    error = kind(f"{detail} ({status})", status=status, may_be_applied=may_be_applied, problem=problem)
    error._foreign = foreign
    return error


def json_object(body: bytes) -> dict[str, Any]:
    """Returns the fields of a body that may be anything. Only a JSON object has fields."""
    try:
        fields = json.loads(body)
    except ValueError:
        return {}
    return fields if isinstance(fields, dict) else {}


def from_response(method: str, status: int, headers: Mapping[str, str], body: bytes) -> DunlinError:
    problem = json_object(body)
    is_summary = {"accepted", "failed", "errors"} <= problem.keys()
    if not problem or not headers.get("content-type", "").startswith("application/problem+json"):
        problem = {"detail": body[:_EXCERPT_BYTES].decode(errors="replace").strip()}
    retry_after = headers.get("retry-after", "")
    if retry_after.isdecimal():
        problem["retry_after"] = int(retry_after)
    error = from_problem(status, problem)
    if is_summary or (method == "HEAD" and "dunlin-clock" in headers):
        error._foreign = False
    return error


def is_foreign(error: DunlinError) -> bool:
    return error._foreign


def is_rejection(error: DunlinError) -> bool:
    """Returns whether all nodes would reject the request. A 500 may be the fault of one node."""
    return error.status is not None and error.status < 500 and error.status != 429 and not is_foreign(error)


def expired(deadline: float, last: DunlinError | None) -> Unavailable:
    error = Unavailable(f"the deadline of {deadline:g} s has passed: {last or 'no node has responded'}")
    error.__cause__ = last
    error.receipt = last.receipt if last else None
    return error


def recall_replicas(error: DunlinError, earlier: Receipt | None) -> None:
    """Keeps an attempt at a node that is down from hiding which replicas an earlier attempt has lacked."""
    if earlier and error.receipt is None and isinstance(error, Unavailable):
        error.receipt = earlier
        error.args = (f"{error}; an earlier attempt had too few replicas: {earlier}",)


def superseded_error() -> Superseded:
    return Superseded(
        "the write may have been applied, and a newer write or delete has superseded it: "
        "read the data before you repeat the write",
        may_be_applied=True,
    )


def malformed(cause: object) -> Unavailable:
    """Returns the error for a response that says neither success nor failure."""
    return Unavailable(f"cannot read the response, which may not be a Dunlin node's: {cause}", may_be_applied=True)
