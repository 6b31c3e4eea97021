"""The errors by which a handler says what should follow its failure."""

from __future__ import annotations

import builtins

from .sizer import Wish

_GROUP = getattr(builtins, "BaseExceptionGroup", ())  # from Python 3.11


class RetryLater(Exception):
    """A handler raises this if no event is to blame, as in an outage of the handler's database.

    The batch comes again, and none of its events becomes a dead letter. This verdict overrules `Park`. Both also
    count as the cause of another error (`raise ... from`), and in an ExceptionGroup.
    """


class Park(Exception):
    """A handler raises this if an event of the batch will never succeed.

    The batch is split at once. An event that gets this verdict alone becomes a dead letter without more attempts,
    within `dead_letter_limit`.
    """


def wish_of(failure: BaseException) -> Wish | None:
    wish = None
    seen = set()
    errors: list[BaseException | None] = [failure]
    while errors:
        error = errors.pop()
        if error is None or id(error) in seen:
            continue
        seen.add(id(error))
        if isinstance(error, RetryLater):
            return Wish.LATER
        if isinstance(error, Park):
            wish = Wish.PARK
        errors.append(error.__cause__)
        if isinstance(error, _GROUP):
            errors += getattr(error, "exceptions", ())
    return wish
