"""Runs the three jobs at once while a node is killed. Each expected value comes from the generated input alone."""

import contextlib
import json
import os
import random
import statistics
import subprocess
import threading
import time
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path

import accounts
import analytics
import devices
import dunlindb
import pytest

HOSTS = ["127.0.106.1", "127.0.106.2", "127.0.106.3"]
NOW = datetime.now(UTC)
THIS_HOUR = NOW.replace(minute=0, second=0, microsecond=0)
TODAY = THIS_HOUR.replace(hour=0)
ACCOUNTS = [f"a{i}" for i in range(8)]
OPENING_CENTS = 10_000


def until(condition):
    deadline = time.monotonic() + 180  # only ends a test that would otherwise hang
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.2)


class Cluster:
    """Three nodes, and an environment in which the command reaches them and never the cluster of the shell."""

    def __init__(self, directory):
        self.directory = directory
        self.nodes = []
        self.address = ",".join(HOSTS)
        binary = Path(os.environ["DUNLINTEST_BINARY"]).resolve()
        (directory / "dunlin").symlink_to(binary)
        self.environment = {
            "PATH": f"{directory}:{os.defpath}",
            "HOME": str(directory),
            "DUNLIN_NODE": self.address,
            "DUNLIN_DATA_DIR": str(directory / HOSTS[0]),  # its admin.key allows changes
            "DUNLIN_JOIN_TOKEN": "the-token-of-the-nodes-in-this-test",
            "DUNLIN_MEMORY_BUDGET": "160MiB",
        }

    def start(self):
        for host in HOSTS:
            founder = ["--bootstrap", "--insecure", "--replication-factor", "3"]
            role = founder if host == HOSTS[0] else ["--join", HOSTS[0]]
            with (self.directory / f"{host}.log").open("w") as log:
                command = ["dunlin", "serve", "--listen-host", host, "--data-dir", self.directory / host, *role]
                self.nodes.append(subprocess.Popen(command, env=self.environment, stdout=log, stderr=log))
        until(self.has_all_members)

    def has_all_members(self):
        assert all(node.poll() is None for node in self.nodes), f"a node has ended: see the logs in {self.directory}"
        status = json.loads(self.run("dunlin", "status", "-o", "json").stdout or "{}")
        states = [member["state"] for member in status.get("members") or []]
        return states == ["normal"] * len(HOSTS) and not status.get("change")

    def run(self, *command):
        return subprocess.run(command, env=self.environment, cwd=self.directory, capture_output=True, text=True, check=False)

    def stop(self):
        for node in self.nodes:
            node.kill()
            node.wait()


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    for name in ("DUNLIN_USER", "DUNLIN_PASSWORD", "DUNLIN_CA"):
        monkeypatch.delenv(name, raising=False)
    cluster = Cluster(tmp_path)
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        cluster.start()
        yield cluster


def make_readings(rng):
    """2,000 devices report on each half hour. The readings arrive in any order, and some twice."""
    times = [THIS_HOUR - timedelta(minutes=30 * i) for i in range(1, 7)]
    return [
        (f"d{i}", taken, round(rng.uniform(-5, 30), 1), round(rng.gauss(1013, 3), 1)) for i in range(2000) for taken in times
    ]


def make_views(rng):
    """The first days have few users, and the last have more than are counted exactly."""
    views = []
    for day in range(7):
        for user in rng.sample(range(6000), 400 * (day + 1)):
            viewed = TODAY - timedelta(days=7 - day) + timedelta(hours=rng.randrange(24))
            views.append((f"u{user}", viewed, f"/{min(int(rng.expovariate(0.5)), 20)}", ["de", "fr", "fr", "jp"][user % 4]))
    return views


def make_transfers(rng):
    return [(*rng.sample(ACCOUNTS, 2), rng.randrange(1, 6000), f"t{i}") for i in range(120)]


def send(db, write, records, halfway):
    with db.producer() as producer:
        for i, record in enumerate(records):
            if i == len(records) // 2:
                halfway.wait()
            write(producer, *record)


def make_all_transfers(db, transfers, halfway):
    """Returns those that were not refused."""
    made = []
    for i, transfer in enumerate(transfers):
        if i == len(transfers) // 2:
            halfway.wait()
        with contextlib.suppress(accounts.OverdrawnError):
            accounts.transfer(db, *transfer)
            made.append(transfer)
    return made


@contextlib.contextmanager
def projecting(db):
    """Runs a new ledger. Its handler fails if a credit comes before its debit."""
    ledger, stop = accounts.Ledger(), threading.Event()
    failures = []

    def apply(events):
        try:
            ledger.apply(events)
        except KeyError as error:
            failures.append(error)

    def reached(events):
        assert not failures
        return len(ledger.applied) == events

    with ThreadPoolExecutor() as pool:
        running = pool.submit(db.consume, "ledger", apply, stop=stop)
        try:
            yield ledger, reached
        finally:
            stop.set()
            running.result()


def check_devices(db, readings):
    latest = {device: temp for device, _, temp, _ in sorted(readings)}
    assert devices.latest_temperatures(db) == latest

    hours = defaultdict(list)
    for device, taken, temp, _ in readings:
        hours[device, taken.replace(minute=0)].append(temp)
    averages = {hour: statistics.fmean(temps) for hour, temps in hours.items()}
    assert devices.hourly_temperatures(db, THIS_HOUR - timedelta(hours=3), THIS_HOUR) == pytest.approx(averages)

    percentiles = statistics.quantiles([hpa for *_, hpa in readings], n=100, method="inclusive")
    for percent in (95, 99):
        assert devices.pressure_quantile(db, percent / 100) == pytest.approx(percentiles[percent - 1], abs=1e-6)


def counted(users):
    """The manual promises an exact count up to 1,600. The tolerance above that is four standard errors."""
    return len(users) if len(users) <= 1600 else pytest.approx(len(users), rel=0.032)


def check_analytics(db, views):
    by_day, by_country = defaultdict(set), defaultdict(set)
    for user, viewed, _, country in views:
        by_day[viewed.replace(hour=0)].add(user)
        by_country[country].add(user)
    assert analytics.daily_users(db, TODAY - timedelta(days=7), TODAY) == {day: counted(u) for day, u in by_day.items()}
    assert analytics.weekly_users_by_country(db, TODAY) == {country: counted(u) for country, u in by_country.items()}
    assert analytics.top_pages(db, TODAY, 3) == Counter(page for _, _, page, _ in views).most_common(3)


def settle(transfers):
    """Returns the balances, what each pair has paid, and the transfers that overdraw no account."""
    balances, paid, allowed = Counter(dict.fromkeys(ACCOUNTS, OPENING_CENTS)), Counter(), []
    for source, target, cents, reference in transfers:
        if balances[source] >= cents:
            balances.update({source: -cents, target: cents})
            paid[source, target] += cents
            allowed.append((source, target, cents, reference))
    return balances, paid, allowed


def set_up(cluster, db):
    setup = cluster.run(Path(__file__).with_name("setup.sh"))
    assert setup.returncode == 0, setup.stderr
    refusal = cluster.run("dunlin", "table", "set", "dunlin.events", "--retention", "500d", "--yes")
    assert refusal.returncode != 0
    assert "forever" in refusal.stderr
    for account in ACCOUNTS:
        accounts.post(db, account, "opened", OPENING_CENTS, "opening")


def test_three_jobs_share_a_cluster_while_a_node_is_killed(cluster):
    rng = random.Random(1)
    readings, views, transfers = make_readings(rng), make_views(rng), make_transfers(rng)
    arrivals = rng.sample(readings, len(readings)) + rng.sample(readings, 500)
    balances, paid, allowed = settle(transfers)
    assert 0 < len(allowed) < len(transfers)
    events = len(ACCOUNTS) + 2 * len(allowed)

    with dunlindb.connect(cluster.address) as db:
        set_up(cluster, db)
        halfway = threading.Barrier(3, action=cluster.nodes[0].kill, timeout=300)
        with projecting(db) as (live, reached), ThreadPoolExecutor() as pool:
            writers = [
                pool.submit(send, db, devices.report, arrivals, halfway),
                pool.submit(send, db, analytics.track, views, halfway),
                pool.submit(make_all_transfers, db, transfers, halfway),
            ]
            assert [writer.result() for writer in writers] == [None, None, allowed]
            until(lambda: reached(events))
        assert cluster.nodes[0].poll() is not None

        check_devices(db, readings)
        check_analytics(db, views)
        db.seek_group("ledger", "start")
        with projecting(db) as (rebuilt, reached):
            until(lambda: reached(events))
        for ledger in (live, rebuilt):
            assert (ledger.balances, ledger.paid, ledger.in_transit) == (balances, paid, {})
