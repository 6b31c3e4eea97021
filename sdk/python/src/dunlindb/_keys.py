"""Lists keys, page after page."""

from collections.abc import AsyncGenerator, Mapping

from . import _codec
from ._errors import json_object
from ._model import Key
from ._session import Request, Session, log

_PAGE = 5000


async def pages(
    session: Session, params: Mapping[str, object], limit: int | None, deadline: float | None
) -> AsyncGenerator[list[Key]]:
    cursor = None
    found = False
    while limit is None or limit > 0:
        page = {"cursor": cursor, "limit": _PAGE if limit is None else min(_PAGE, limit)}
        request = Request("GET", "/v1/keys", {**params, **page}, deadline=deadline)
        request.is_genuine = lambda response: "keys" in json_object(response.body)
        fields = _codec.loads((await session.call(request)).body)
        keys = [Key(each["bucket"], each["key"]) for each in fields["keys"]]
        found = found or bool(keys)
        if not found and "warning" in fields:
            log.warning("list_keys: %s", fields["warning"])
        yield keys
        cursor = fields.get("next")  # a page may be short or empty, and still have a successor
        if cursor is None:
            return
        if limit is not None:
            limit -= len(keys)
