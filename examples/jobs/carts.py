"""Shopping carts that stay available in a network partition.

A cart is a stream of changes. As one value, it would keep only the later side's items after a partition.
"""

from collections import Counter

import dunlindb


def change(db: dunlindb.Client, cart: str, item: str, count: int) -> None:
    """Adds items, or removes them with a negative count. One replica is enough, so a cut-off node accepts it too."""
    db.append(f"cart/{cart}", {"item": item, "count": count}, w="one")


def contents(db: dunlindb.Client, cart: str, r: str = "quorum") -> dict[str, int]:
    """With r="one" a cut-off node responds too, without the other side's changes."""
    counts: Counter[str] = Counter()
    for event in db.read(f"cart/{cart}", r=r):
        counts[event.data["item"]] += event.data["count"]
    return dict(+counts)  # both sides may have removed the same item
