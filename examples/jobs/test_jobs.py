"""Runs three jobs at once while a node is killed, and the fourth through a network partition.

Each expected value comes from the generated input alone.
"""

import contextlib
import json
import os
import random
import socket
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
import carts
import devices
import dunlindb
import logins
import network
import pytest

NOW = datetime.now(UTC)
THIS_HOUR = NOW.replace(minute=0, second=0, microsecond=0)
TODAY = THIS_HOUR.replace(hour=0)
ACCOUNTS = [f"a{i}" for i in range(8)]
OPENING_CENTS = 10_000
SHOPPERS = [f"s{i}" for i in range(30)]


def until(condition):
    deadline = time.monotonic() + 180  # only ends a test that would otherwise hang
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.2)


def free_hosts():
    """Three addresses on loopback at which no node listens."""
    for _ in range(100):
        subnet = f"127.106.{random.randrange(256)}"
        hosts = [f"{subnet}.{i}" for i in (1, 2, 3)]
        with contextlib.suppress(OSError):
            for host in hosts:
                socket.create_server((host, 7480)).close()
            return hosts
    pytest.fail("port 7480 is taken on all addresses")


class Cluster:
    """Three nodes, and an environment in which the command reaches them and never the cluster of the shell."""

    def __init__(self, directory, hosts, inside=contextlib.nullcontext):
        self.directory = directory
        self.hosts = hosts
        self.inside = inside
        self.nodes = []
        self.address = ",".join(hosts)
        binary = Path(os.environ["DUNLINTEST_BINARY"]).resolve()
        (directory / "dunlin").symlink_to(binary)
        self.environment = {
            "PATH": f"{directory}:{os.defpath}",
            "HOME": str(directory),
            "DUNLIN_NODE": self.address,
            "DUNLIN_DATA_DIR": str(directory / hosts[0]),  # its admin.key allows changes
            "DUNLIN_JOIN_TOKEN": "the-token-of-the-nodes-in-this-test",
            "DUNLIN_MEMORY_BUDGET": "160MiB",
        }

    def start(self, *founder_flags):
        for host in self.hosts:
            founder = ["--bootstrap", "--replication-factor", "3", *founder_flags]
            role = founder if host == self.hosts[0] else ["--join", self.hosts[0]]
            with self.inside(host), (self.directory / f"{host}.log").open("w") as log:
                command = ["dunlin", "serve", "--listen-host", host, "--data-dir", self.directory / host, *role]
                self.nodes.append(subprocess.Popen(command, env=self.environment, stdout=log, stderr=log))
        until(self.has_all_members)

    def has_all_members(self):
        assert all(node.poll() is None for node in self.nodes), f"a node has ended: see the logs in {self.directory}"
        status = json.loads(self.run("dunlin", "status", "-o", "json").stdout or "{}")
        states = [member["state"] for member in status.get("members") or []]
        return states == ["normal"] * len(self.hosts) and not status.get("change")

    def run(self, *command):
        with self.inside(self.hosts[0]):
            return subprocess.run(command, env=self.environment, cwd=self.directory, capture_output=True, text=True, check=False)

    def stop(self):
        for node in self.nodes:
            node.kill()
            node.wait()


@pytest.fixture(scope="module", autouse=True)
def has_own_network():
    """Comes before all tests, because the client's one thread stays in the network in which it was started."""
    return network.leave_the_machines_network()


@pytest.fixture(autouse=True)
def without_the_shells_login(monkeypatch):
    for name in ("DUNLIN_USER", "DUNLIN_PASSWORD", "DUNLIN_CA"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path, free_hosts())
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        cluster.start("--insecure")
        yield cluster


@pytest.fixture
def cables(has_own_network):
    if not has_own_network:
        pytest.skip("network namespaces need root")
    return network.Network()


@pytest.fixture
def services(tmp_path, cables):
    """The clients of a protected cluster, by user: one for the first two nodes, and one for the third."""
    cluster = Cluster(tmp_path, cables.hosts, cables.inside)
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        cluster.start()
        users = cluster.run(Path(__file__).with_name("users.sh"))
        assert users.returncode == 0, users.stderr
        ca = tmp_path / "ca.pem"
        ca.write_text(cluster.run("dunlin", "ca").stdout)
        yield {
            user: [
                stack.enter_context(dunlindb.connect(side, user=user, password=password, ca=ca))
                for side in (cables.hosts[:2], cables.hosts[2:])
            ]
            for user, password in map(str.split, users.stdout.splitlines())
        }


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


def make_changes(rng, items):
    return [(shopper, rng.choice(items), rng.choice([1, 1, 2, -1])) for shopper in SHOPPERS for _ in range(3)]


def change_carts(db, changes):
    for change in changes:
        carts.change(db, *change)


def filled(changes):
    """Returns each shopper's cart after the changes."""
    counts = {shopper: Counter() for shopper in SHOPPERS}
    for shopper, item, count in changes:
        counts[shopper][item] += count
    return {shopper: {item: n for item, n in cart.items() if n > 0} for shopper, cart in counts.items()}


def read_carts(db, r):
    return {shopper: carts.contents(db, shopper, r) for shopper in SHOPPERS}


def read_logins(db, r):
    """Returns the settings and the end of each valid token."""
    tokens = [key.name for key in db.list_keys(logins.BUCKET, r=r)]
    return {token: (logins.settings(db, token, r), db.get(logins.BUCKET, token, r=r).expires) for token in tokens}


def reaches_all(db):
    with contextlib.suppress(dunlindb.Unavailable):
        return carts.contents(db, "nobody", "all") == {}
    return False


def check_permissions(cart_db, login_db, token):
    for forbidden in (
        lambda: logins.settings(cart_db, token),
        lambda: logins.log_in(cart_db, "s0"),
        lambda: list(cart_db.list_keys(logins.BUCKET)),
        lambda: cart_db.delete_stream("cart/s0"),
        lambda: carts.contents(login_db, "s0"),
        lambda: carts.change(login_db, "s0", "rope", 1),
        lambda: list(login_db.list_keys(None)),
    ):
        with pytest.raises(dunlindb.AccessDenied):
            forbidden()
    with pytest.raises(dunlindb.WritesFailed) as refusal:
        login_db.put_many([dunlindb.Delete(logins.BUCKET, "absent"), dunlindb.Put("prices", "rope", "0")])
    own, foreign = refusal.value.results
    assert own is None
    assert isinstance(foreign, dunlindb.AccessDenied)


def test_carts_and_logins_through_a_partition(cables, services):
    (cart_db, cut_cart_db), (login_db, cut_login_db) = services["carts"], services["logins"]
    rng = random.Random(1)
    earlier, of_majority, of_minority = (make_changes(rng, ["rope", item]) for item in ("chart", "flag", "lamp"))
    ends = {shopper: THIS_HOUR + timedelta(days=1, seconds=i) for i, shopper in enumerate(SHOPPERS)}
    leavers, stayers = SHOPPERS[:3], SHOPPERS[3:]  # the names of some who stay begin with those of leavers

    change_carts(cart_db, earlier)
    tokens = logins.invite(login_db, ends)
    second_token = logins.log_in(login_db, leavers[0])
    valid = read_logins(login_db, "all")  # these two reads leave all replicas equal
    assert read_carts(cart_db, "all") == filled(earlier)
    assert NOW + timedelta(minutes=29) < valid.pop(second_token)[1] < datetime.now(UTC) + timedelta(minutes=31)
    assert valid == {tokens[shopper]: ({}, ends[shopper]) for shopper in SHOPPERS}
    check_permissions(cart_db, login_db, second_token)

    cables.plug(cables.hosts[2], "island")
    change_carts(cart_db, of_majority)
    change_carts(cut_cart_db, of_minority)
    for shopper in leavers:
        logins.log_out_everywhere(login_db, shopper)
    for shopper in SHOPPERS:
        assert logins.remember(login_db, tokens[shopper], "language", "fr") == (shopper in stayers)
    assert read_carts(cart_db, "quorum") == filled(earlier + of_majority)
    assert read_carts(cut_cart_db, "one") == filled(earlier + of_minority)
    assert logins.settings(cut_login_db, second_token, "one") == {}  # it has missed the logout
    with pytest.raises(dunlindb.Unavailable):
        logins.remember(cut_login_db, second_token, "language", "de")

    cables.plug(cables.hosts[2], "main")
    until(lambda: reaches_all(cart_db) and reaches_all(cut_cart_db))
    # Only a read of all replicas is sure to see a write that one has acknowledged.
    assert read_carts(cart_db, "all") == filled(earlier + of_majority + of_minority)
    for db in (cut_login_db, login_db):
        assert read_logins(db, "quorum") == {tokens[shopper]: ({"language": "fr"}, ends[shopper]) for shopper in stayers}
