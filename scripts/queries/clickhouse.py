"""Runs each line of standard input as SQL in ClickHouse, whose data directory is the argument.

Each response is one line of JSON, with the rows or an error, and the CPU time of the process.
"""

import json
import sys
import time

from chdb.session import Session  # type: ignore[import-not-found]


def main() -> None:
    session = Session(sys.argv[1])
    for statement in sys.stdin:
        began = time.process_time_ns()
        try:
            output = session.query(statement, "JSONCompactStringsEachRow").bytes()
        except RuntimeError as error:
            print(json.dumps({"error": str(error)}), flush=True)
            continue
        cpu = time.process_time_ns() - began
        rows = [json.loads(line) for line in output.splitlines()]
        print(json.dumps({"cpu": cpu, "rows": rows}), flush=True)
    session.close()


if __name__ == "__main__":
    main()
