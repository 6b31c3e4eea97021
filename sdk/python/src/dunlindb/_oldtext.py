"""Nodes up to release 0.5 send no reason codes. Only this module reads the wording of their messages."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def reason_of(problem: Mapping[str, Any]) -> str | None:
    """Returns a problem's reason code, or the code that the words of an older node stand for."""
    if "reason" in problem:
        return str(problem["reason"])
    if str(problem.get("detail")).startswith("query is a log query"):
        return "log_query"
    return None
