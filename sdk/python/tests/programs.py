"""A node on a real socket, and real processes that use it."""

import contextlib
import json
import os
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import dunlindb

# Only a flush at the exit stores what is sent just before it.
PRELUDE = """
import asyncio, dunlindb, logging, multiprocessing, os, signal, socket, sys, threading, time
dunlindb._exits.EXIT_SECONDS = dunlindb._exits.SIGTERM_SECONDS = 600
dunlindb._sigterm._POSTPONE_MAX_SECONDS = 600
dunlindb._producer._LINGER_SECONDS = 0.2
db = dunlindb.connect(timeout=600)
"""


class Node(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def respond(self, body=b""):
        self.send_response(self.server.status)
        self.send_header("Dunlin-Clock", "1000")
        self.send_header("Content-Length", str(len(body)))
        if self.server.closes:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)

    def do_HEAD(self):
        self.respond()

    def do_GET(self):
        self.server.reading.set()
        self.rfile.read(1)  # until the client hangs up
        self.server.hung_up.set()

    def do_POST(self):
        events = [json.loads(line) for line in self.rfile.read(int(self.headers["Content-Length"])).splitlines()]
        self.server.events.update({event["id"]: (event["data"], self.client_address) for event in events})
        reports = [{"line": number, "id": event["id"], "status": "ok"} for number, event in enumerate(events, 1)]
        self.respond("".join(json.dumps(report) + "\n" for report in reports).encode())


@contextlib.contextmanager
def serving(server):
    thread = threading.Thread(target=server.serve_forever, args=[0.01])
    with server:
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()


def new_node():
    server = ThreadingHTTPServer(("127.0.0.1", 0), Node)
    server.events = {}
    server.status = 200
    server.closes = False
    server.reading = threading.Event()
    server.hung_up = threading.Event()
    return server


def stored(node):
    return [data for data, _ in node.events.values()]


def python(node, *arguments, **options) -> subprocess.Popen:
    environment = {
        "PYTHONPATH": str(Path(dunlindb.__file__).parents[1]),
        "DUNLIN_NODE": f"localhost:{node.server_port}",
    }
    command = [sys.executable, "-W", "ignore::DeprecationWarning", *arguments]
    pipes = {"stdin": subprocess.PIPE, "stderr": subprocess.PIPE}
    return subprocess.Popen(command, env=os.environ | environment, text=True, **pipes, **options)


def start(node, program: str, first: str = "") -> subprocess.Popen:
    return python(node, "-c", first + PRELUDE + program)


def outcome(process: subprocess.Popen) -> tuple[int, str]:
    with process:
        try:
            _, errors = process.communicate(timeout=300)
        finally:
            process.kill()
    return process.returncode, errors


def finish(process: subprocess.Popen) -> None:
    code, errors = outcome(process)
    assert (code, errors) == (0, ""), errors
