"""The event loop on which all synchronous clients of a process do their I/O."""

import asyncio
import os
import socket
import threading
from collections.abc import Coroutine, Generator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from typing import Any

from ._errors import DunlinError
from ._reads import Results

THREAD_NAME = "dunlindb"
# How long a fork waits for the thread, which may need a lock that the forking thread holds.
_PAUSE_SECONDS = 10.0
_LOOKUP_CHECK_SECONDS = 0.1


class _Loop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        super().__init__()
        self._resolver = ThreadPoolExecutor(thread_name_prefix=THREAD_NAME)
        self.lookups: set[Future[Any]] = set()

    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        try:
            lookup = self._resolver.submit(socket.getaddrinfo, host, port, **options)
        except RuntimeError:  # executors refuse work while the interpreter exits, which is when producers are flushed
            return socket.getaddrinfo(host, port, **options)
        self.lookups.add(lookup)
        lookup.add_done_callback(self.lookups.discard)
        result = asyncio.wrap_future(lookup)
        try:
            # Under gevent, the loop of a process that has forked can miss the signal that the lookup has ended.
            while not result.done():
                await asyncio.wait([result], timeout=_LOOKUP_CHECK_SECONDS)
            return result.result()
        finally:
            result.cancel()


class _Fork:
    def __init__(self) -> None:
        self.paused = threading.Event()
        self.done = threading.Event()


class Background:
    """One process's loop and thread. The thread starts at the first call, so a client may be made before a fork."""

    def __init__(self) -> None:
        # Reentrant, because a signal handler or a finalizer may log while its thread holds the lock.
        self.lock = threading.RLock()
        self.is_starting = False  # asyncio logs while it makes a loop, and that record must not ask for the loop
        self._loop: _Loop | None = None
        self._forks: dict[int, _Fork] = {}  # by the forking thread
        self._thread: threading.Thread | None = None
        self._closing: set[asyncio.Task[None]] = set()

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        with self.lock:
            if self._loop is None:
                self.is_starting = True
                try:
                    loop = _Loop()
                finally:
                    self.is_starting = False
                self._thread = threading.Thread(target=loop.run_forever, name=THREAD_NAME, daemon=True)
                loop.call_soon(self._wait_for_forks)  # those that have found no loop to pause
                self._loop = loop
                try:
                    self._thread.start()
                except RuntimeError:
                    self._loop = None
                    raise
            return self._loop

    def runs(self, loop: asyncio.AbstractEventLoop) -> bool:
        return loop is self._loop

    def pause(self) -> None:
        """Stops the thread between two callbacks, for a fork.

        In a callback, the thread may be importing a module, or hold a lock of OpenSSL. A lookup holds locks of the C
        library. The child would inherit those locks and half-made modules, and no thread that could finish them.
        """
        fork = self._forks[threading.get_ident()] = _Fork()
        loop = self._loop
        if loop and not self.is_current_thread():
            loop.call_soon_threadsafe(self._wait_for_forks)
            fork.paused.wait(_PAUSE_SECONDS)
            wait(loop.lookups.copy(), _PAUSE_SECONDS)

    def resume(self) -> None:
        if fork := self._forks.pop(threading.get_ident(), None):
            fork.done.set()

    def _wait_for_forks(self) -> None:
        for fork in self._forks.copy().values():
            fork.paused.set()
            # A KeyboardInterrupt can skip `resume`. Under gevent, this thread also exists in the child, and stays here.
            while not fork.done.wait(2 * _PAUSE_SECONDS):
                if self is current():
                    fork.done.set()

    def is_current_thread(self) -> bool:
        return threading.current_thread() is self._thread

    def submit[T](self, work: Coroutine[Any, Any, T]) -> Future[T]:
        if self.is_current_thread():
            work.close()
            raise DunlinError("the client was called on its own thread, as by a log handler, and would wait for ever")
        return asyncio.run_coroutine_threadsafe(work, self.loop)

    def run[T](self, work: Coroutine[Any, Any, T], timeout: float | None = None) -> T:
        future = self.submit(work)
        try:
            return future.result(timeout)
        except BaseException:
            future.cancel()  # after a KeyboardInterrupt, the work must not go on unseen
            raise

    def iterate[T](self, results: Results[T]) -> Generator[T]:
        """Yields the results. Only whole pages cross between the threads, which costs less than each item."""

        def start_closing() -> None:
            task = asyncio.create_task(results.aclose())
            self._closing.add(task)
            task.add_done_callback(self._closing.discard)

        try:
            while True:
                if self is not current():
                    raise DunlinError("the iterator belongs to the parent process: make a new one after a fork")
                page = self.run(results._next_page())
                if page is None:
                    return
                yield from page
        finally:
            # The garbage collector ends an abandoned iterator on any thread, so this must not wait.
            if self._loop and self is current():
                self._loop.call_soon_threadsafe(start_closing)
            else:
                inherited.append(results)


_current = Background()
# What a child process has inherited is never used, and never freed: a finalizer could shut down a socket
# that the parent still uses.
inherited: list[object] = []


def current() -> Background:
    return _current


def _after_fork() -> None:
    global _current
    inherited.append(_current)
    _current = Background()


if hasattr(os, "register_at_fork"):
    # `logging` and the executors have registered earlier. So they take their locks after the thread has paused.
    os.register_at_fork(
        before=lambda: _current.pause(), after_in_parent=lambda: _current.resume(), after_in_child=_after_fork
    )
