"""The client under real gunicorn, uvicorn and multiprocessing. See docs/reference/python-hosts.md."""

import contextlib
import http.client
import re
import socket
from pathlib import Path

import pytest
from programs import PRELUDE, finish, outcome, python, start, stored

MANUAL = Path(__file__).parents[3] / "docs/reference/python-hosts.md"


def recipe(heading):
    return re.search(rf"## {heading}\n.*?```python\n(.*?)```", MANUAL.read_text(), re.DOTALL)[1]


def serve_and_stop(node, directory, source, command):
    """Runs app.py for three requests, and ends the server by SIGTERM."""
    (directory / "app.py").write_text(PRELUDE + source)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        arguments = command.format(fd=listener.fileno()).split()
        server = python(node, *arguments, cwd=directory, pass_fds=[listener.fileno()])
    try:
        for n in range(3):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=300)) as connection:
                connection.request("GET", f"/{n}")
                assert connection.getresponse().status == 200
    finally:
        server.terminate()
        _, errors = outcome(server)
        print(errors)
    assert "dunlindb" not in errors
    return sorted(data.get("page") or data["message"] for data in stored(node))


@pytest.mark.parametrize("options", ["", "--threads 2"])
def test_gunicorn_with_preload(node, tmp_path, monkeypatch, options):
    monkeypatch.setenv("HOME", str(tmp_path))  # for gunicorn's control socket
    monkeypatch.delenv("XDG_RUNTIME_DIR", raising=False)
    source = "dunlindb._producer._LINGER_SECONDS = 0.005\n" + recipe("gunicorn")  # the fork meets the first request
    command = "-m gunicorn --preload --workers 2 --bind fd://{fd} app:app " + options
    assert serve_and_stop(node, tmp_path, source, command) == ["/0", "/1", "/2", "starting"]


# The part of a web framework that the recipe needs.
FRAMEWORK = """
async def app(scope, receive, send):
    await receive()
    if scope["type"] == "http":
        await scope["state"]["producer"].send("clicks", {"page": scope["path"]})
        await send({"type": "http.response.start", "status": 200})
        return await send({"type": "http.response.body"})
    async with lifespan(app) as state:
        scope["state"].update(state)
        await send({"type": "lifespan.startup.complete"})
        await receive()
    await send({"type": "lifespan.shutdown.complete"})
"""
# Everything is made after uvicorn has taken SIGTERM, and nothing is closed.
CARELESS = """
import contextlib
@contextlib.asynccontextmanager
async def lifespan(app):
    logging.getLogger().addHandler(dunlindb.LogHandler("logs"))
    yield {"producer": dunlindb.connect_async().producer()}
    logging.warning("stopping")
"""


@pytest.mark.parametrize("source", [recipe("uvicorn"), CARELESS], ids=["recipe", "careless"])
@pytest.mark.parametrize("command", ["-m uvicorn --fd {fd} app:app", "app.py {fd}"])
def test_uvicorn(node, tmp_path, source, command):
    main = "if __name__ == '__main__':\n    import uvicorn\n    uvicorn.run(app, fd=int(sys.argv[1]))"
    assert serve_and_stop(node, tmp_path, source + FRAMEWORK + main, command) == ["/0", "/1", "/2", "stopping"]


# The first event comes before gunicorn's worker resets the signals. Requests log nothing.
EARLY = """
import contextlib
dunlindb._producer._LINGER_SECONDS = 0.2
logging.getLogger().addHandler(dunlindb.LogHandler("logs"))
os.register_at_fork(after_in_child=lambda: logging.warning("forked"))
class Silent:
    async def send(self, *_): {send}
@contextlib.asynccontextmanager
async def lifespan(app):
    yield {{"producer": Silent()}}
    logging.warning("stopping")
"""


@pytest.mark.parametrize("send", ["pass", "logging.warning('request')"], ids=["silent", "logging"])
def test_gunicorn_with_uvicorns_worker(node, tmp_path, monkeypatch, send):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("XDG_RUNTIME_DIR", raising=False)
    command = "-m gunicorn --preload -k uvicorn.workers.UvicornWorker --bind fd://{fd} app:app"
    lines = serve_and_stop(node, tmp_path, EARLY.format(send=send) + FRAMEWORK, command)
    assert [line for line in lines if line != "request"] == ["forked", "stopping"]


def test_a_host_that_resets_sigterm(node):
    program = """
dunlindb._producer._LINGER_SECONDS = 0.2
producer = db.producer()
producer.send("s", 1)
signal.signal(signal.SIGTERM, signal.SIG_DFL)
producer.send("s", 2)
os.kill(os.getpid(), signal.SIGTERM)
time.sleep(600)
"""
    outcome(start(node, program))
    assert stored(node) == [1, 2]


@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
@pytest.mark.parametrize("joins", [True, False])
def test_a_pool(node, tmp_path, method, joins):
    source = recipe("multiprocessing")
    if not joins:
        source, removed = re.subn(r" *pool\.(close|join)\(\).*\n", "", source)
        assert removed == 2
    (tmp_path / "app.py").write_text(f"{PRELUDE}multiprocessing.set_start_method({method!r}, force=True)\n{source}")
    finish(python(node, "app.py", cwd=tmp_path))
    assert sorted(stored(node)) == [n * n for n in range(200)]


def test_a_child_whose_main_thread_misses_sigterm_still_ends(node):
    program = """
context = multiprocessing.get_context("fork")
ready = context.Event()
def work():
    db.producer().send("s", 1)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])  # so another thread receives the signal
    threading.Timer(0.1, ready.set).start()
    time.sleep(600)
child = context.Process(target=work)
child.start()
ready.wait()
child.terminate()
child.join()
"""
    finish(start(node, program))
    assert stored(node) == [1]


def test_a_child_that_is_terminated_at_once_ends(node):
    program = """
db.producer()
for _ in range(20):
    child = multiprocessing.get_context("fork").Process(target=time.sleep, args=[60])
    child.start()
    child.terminate()
    child.join()
    assert child.exitcode == -signal.SIGTERM
"""
    finish(start(node, program))


def test_a_childs_thread_may_outlast_the_childs_function(node):
    program = """
def work():
    producer = db.producer()
    threading.Thread(target=lambda: (threading.main_thread().join(), producer.send("s", 1))).start()
child = multiprocessing.get_context("fork").Process(target=work)
child.start()
child.join()
"""
    finish(start(node, program))
    assert stored(node) == [1]
