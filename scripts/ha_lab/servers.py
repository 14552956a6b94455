"""Runs the servers that hold the daemons' state: PostgreSQL with a standby, and etcd."""

import glob
import os
import shutil
import signal
import subprocess
import threading
from pathlib import Path

from .sandbox import SUBNET, TIME_LIMIT, Machine, Process, require, run, wait_until

# The faults kill processes and not the kernel, so no data is lost without fsync.
SETTINGS = """
listen_addresses = '*'
unix_socket_directories = ''
synchronous_standby_names = '*'
shared_buffers = 16MB
wal_keep_size = 64MB
wal_retrieve_retry_interval = 200ms
fsync = off
"""


def postgres_program(name: str) -> str:
    found = sorted(glob.glob(f"/usr/lib/postgresql/*/bin/{name}"))
    require(found or shutil.which(name), "PostgreSQL is not installed; run 'scripts/packages ha'")
    return found[-1] if found else name


class Postgres:
    """One PostgreSQL server."""

    def __init__(self, machine: Machine, has_own_clock: bool) -> None:
        self.machine = machine
        self._data = machine.directory / "data"
        self._clock = machine.with_own_clock() if has_own_clock else []
        self._process: Process | None = None
        self._as_owner: list[str] = []
        if os.geteuid() == 0:
            shutil.chown(machine.directory, "postgres")
            self._as_owner = ["setpriv", "--reuid", "postgres", "--regid", "postgres", "--clear-groups"]

    def create(self) -> None:
        options = ["--auth=trust", "--username=postgres", "--no-sync", "--no-locale", "-E", "UTF8", "--wal-segsize=1"]
        run(*self._as_owner, postgres_program("initdb"), *options, self._data)
        with (self._data / "postgresql.conf").open("a") as file:
            file.write(SETTINGS)
        (self._data / "pg_hba.conf").write_text(f"host all,replication all {SUBNET} trust\n")
        self.start()

    def follow(self, primary: "Postgres") -> None:
        """Replaces this server's data with a copy of the primary's, and waits until it is the synchronous standby."""
        shutil.rmtree(self._data, ignore_errors=True)
        source = ["--host", primary.machine.address, "--username=postgres"]
        options = ["--write-recovery-conf", "--checkpoint=fast", "--no-sync", "--no-manifest", "--pgdata"]
        run(*self.machine.command(*self._as_owner, postgres_program("pg_basebackup"), *source, *options, self._data))
        self.start()
        primary.wait_for_standby()

    def wait_for_standby(self) -> None:
        query = "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync' AND state = 'streaming'"
        wait_until("PostgreSQL has a synchronous standby", lambda: self.query(query))

    def start(self) -> None:
        program = postgres_program("postgres")
        self._process = self.machine.spawn(*self._as_owner, *self._clock, program, "-D", self._data)
        wait_until(f"{self.machine.name} accepts connections", lambda: self.query("SELECT 1"))

    def crash(self) -> None:
        """Ends all of the server's processes at once, without a checkpoint."""
        if self._process:
            self._process.send_signal(signal.SIGQUIT)
            self._process.wait(TIME_LIMIT)

    def query(self, *statements: str) -> str | None:
        """Returns the output of the statements, or None if one failed."""
        words = [postgres_program("psql"), "-XAtq", "--host", self.machine.address, "--username=postgres"]
        words += [f"--command={statement}" for statement in statements]
        result = subprocess.run(words, capture_output=True, text=True, timeout=TIME_LIMIT, check=False)
        return result.stdout.strip() if result.returncode == 0 else None


class Database:
    """A primary and its synchronous standby."""

    def __init__(self, lab: Path, has_own_clock: bool) -> None:
        self.primary, self.standby = (Postgres(Machine(name, lab), has_own_clock) for name in ("db1", "db2"))
        self.machines = [self.primary.machine, self.standby.machine]
        self.url = f"postgres://postgres@{','.join(machine.address for machine in self.machines)}/postgres"
        # A fault holds this while it changes the servers.
        self.lock = threading.Lock()
        self.primary.create()
        self.standby.follow(self.primary)

    def make_asynchronous(self) -> None:
        """Lets the primary commit without its standby, and waits until the daemons have noticed."""
        statements = ("ALTER SYSTEM SET synchronous_standby_names = ''", "SELECT pg_reload_conf()")
        require(self.primary.query(*statements), "the primary's settings could not be changed")
        noticed = "SELECT 1 FROM selfheal_lease WHERE NOT is_synchronous"
        wait_until("the lease says that replication is asynchronous", lambda: self.standby.query(noticed))

    def promote(self) -> None:
        """Promotes the standby. Its commits wait until restore_standby has run."""
        require(self.standby.query("SELECT pg_promote()") == "t", "the standby could not be promoted")
        self.primary, self.standby = self.standby, self.primary

    def restore_standby(self) -> None:
        self.standby.crash()
        self.standby.follow(self.primary)


class Etcd:
    """An etcd cluster of one member."""

    def __init__(self, lab: Path) -> None:
        self.machine = Machine("etcd", lab)
        self.endpoint = f"{self.machine.address}:2379"
        # A fault holds this while the member is stopped.
        self.lock = threading.Lock()
        self._process: Process | None = None

    def start(self) -> None:
        """Starts the member unless it is running."""
        if self._process:
            return
        url = f"http://{self.endpoint}"
        urls = ["--listen-client-urls", url, "--advertise-client-urls", url]
        self._process = self.machine.spawn("etcd", "--data-dir", "data", *urls)
        health = ["etcdctl", "--endpoints", url, "endpoint", "health"]
        wait_until("etcd serves", lambda: subprocess.run(health, capture_output=True, check=False).returncode == 0)

    def crash(self) -> None:
        if self._process:
            self._process.kill()
            self._process.wait()
            self._process = None
