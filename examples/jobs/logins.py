"""Logins that end at a fixed time. Each is a value, and its key is the token that the browser sends.

A stored login changes only under a condition. So no update can undo a logout, and a cut-off node refuses both.
"""

import json
import secrets
from collections.abc import Mapping
from datetime import datetime
from urllib.parse import quote

import dunlindb

BUCKET = "logins"
TRY_AGAIN = (dunlindb.ConditionFailed, dunlindb.OutcomeUnknown)  # the next read says what has happened


def prefix_of(user: str) -> str:
    return quote(user, safe="") + "/"


def new_token(user: str) -> str:
    return prefix_of(user) + secrets.token_urlsafe()


def log_in(db: dunlindb.Client, user: str) -> str:
    """Returns a token that is valid for 30 minutes."""
    token = new_token(user)
    db.put(BUCKET, token, "{}", ttl="30m")
    return token


def invite(db: dunlindb.Client, ends: Mapping[str, datetime]) -> dict[str, str]:
    """Returns a token for each user, as for the links in a mailing. Each is valid until its own time."""
    tokens = {user: new_token(user) for user in ends}
    db.put_many([dunlindb.Put(BUCKET, tokens[user], "{}", expires=end) for user, end in ends.items()])
    return tokens


def settings(db: dunlindb.Client, token: str, r: str = "quorum") -> dict[str, str] | None:
    """None means that the token is not valid. With r="one" a cut-off node responds too, and may miss a logout."""
    login = db.get(BUCKET, token, r=r)
    return None if login is None else json.loads(login.data)


def remember(db: dunlindb.Client, token: str, name: str, setting: str) -> bool:
    """Stores a setting, and reports whether the token is valid."""
    while (login := db.get(BUCKET, token)) is not None:
        data = json.dumps(json.loads(login.data) | {name: setting})
        try:
            db.put(BUCKET, token, data, if_match=login.version, expires=login.expires)  # or else it would never expire
        except TRY_AGAIN:
            continue
        return True
    return False


def log_out(db: dunlindb.Client, token: str) -> None:
    while (login := db.get(BUCKET, token)) is not None:
        try:
            db.delete(BUCKET, token, if_match=login.version)
        except TRY_AGAIN:
            continue
        return


def log_out_everywhere(db: dunlindb.Client, user: str) -> None:
    """A listing scans all keys, so this is for rare events, such as a new password."""
    for key in db.list_keys(BUCKET, prefix=prefix_of(user)):
        log_out(db, key.name)
