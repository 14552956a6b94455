"""A private network with hosts on it."""

import contextlib
import ctypes
import os
import re
import shutil
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path

from .host import BRIDGE, Host
from .root import LOGIN, make_key
from .support import Failure, run

NETWORK = "10.78.0"
OPERATOR_ADDRESS = f"{NETWORK}.1"
CGROUPS = Path("/sys/fs/cgroup")
CLONE_FS, CLONE_NEWNS, CLONE_NEWNET = 0x200, 0x20000, 0x40000000


def obstacle() -> str | None:
    """Returns the reason why this machine cannot boot hosts."""
    if os.geteuid() != 0:
        return "booting hosts needs root"
    for program in ("systemd-nspawn", "dbus-daemon", "sshd", "sudo", "ip", "pgrep"):
        if not shutil.which(program, path="/usr/sbin:/usr/bin"):
            return f"{program} is not installed; run 'scripts/packages hosts'"
    return None


@contextlib.contextmanager
def _private_namespaces() -> Iterator[None]:
    libc = ctypes.CDLL(None, use_errno=True)

    def check(status: int) -> None:
        if status != 0:
            raise Failure(f"could not change namespaces: {os.strerror(ctypes.get_errno())}")

    directory = os.getcwd()
    with open("/proc/thread-self/ns/net") as network, open("/proc/thread-self/ns/mnt") as mounts:
        check(libc.unshare(CLONE_NEWNS | CLONE_NEWNET))
        try:
            run("mount", "--make-rprivate", "/")
            yield
        finally:
            # setns refuses a thread that shares its root directory with the threads that it has started.
            check(libc.unshare(CLONE_FS))
            check(libc.setns(network.fileno(), CLONE_NEWNET))
            check(libc.setns(mounts.fileno(), CLONE_NEWNS))
            os.chdir(directory)


class Site:
    """Moves the calling thread into new network and mount namespaces, until the same thread calls close().

    That is the operator's place: the thread, and the threads and programs that it starts, reach the hosts by name, and
    no other machine. The directory must not exist, and close() removes it.
    """

    def __init__(self, directory: Path) -> None:
        if reason := obstacle():
            raise Failure(reason)
        if directory.exists():
            raise Failure(f"{directory} exists; name a new directory")
        self.directory = directory = directory.resolve()
        self.identity = directory / "id_ed25519"
        self.known_hosts = directory / "known_hosts"
        self.hosts: dict[str, Host] = {}
        self._addresses = [f"{NETWORK}.{number}" for number in range(11, 255)]
        with contextlib.ExitStack() as stack:
            directory.mkdir(mode=0o700, parents=True)
            stack.callback(run, "rm", "--recursive", "--one-file-system", directory)
            stack.enter_context(_private_namespaces())
            # The hosts' users must be able to read their files. This mask too belongs only to the thread.
            stack.callback(os.umask, os.umask(0o022))
            self._login_key = make_key(self.identity)
            self._write_names()
            self._mount()
            own = Path("/proc/self/cgroup").read_text().rpartition("0::/")[2].strip()
            self._cgroup = Path(tempfile.mkdtemp(prefix="host-lab-", dir=CGROUPS / own))
            stack.callback(self._cgroup.rmdir)
            run("ip", "link", "set", "lo", "up")
            # Without its own address, a bridge changes it when a host joins or leaves.
            run("ip", "link", "add", "name", BRIDGE, "address", "02:00:00:00:00:01", "up", "type", "bridge")
            run("ip", "address", "add", f"{OPERATOR_ADDRESS}/24", "dev", BRIDGE)
            (directory / "pid").write_text(str(threading.get_native_id()))
            self._cleanup = stack.pop_all()

    def _mount(self) -> None:
        # systemd-nspawn keeps files there under each host's name, and the machine's name services listen there.
        run("mount", "--no-mtab", "--types=tmpfs", "--options=mode=755", "lab", "/run")
        run("mount", "--bind", self.directory / "names", "/etc/hosts")
        # crun refuses the hybrid layout of cgroups.
        if (CGROUPS / "unified").is_mount():
            run("mount", "--bind", CGROUPS / "unified", CGROUPS)

    def _write_names(self) -> None:
        hosts = self.hosts.values()
        names = f"127.0.0.1 localhost\n{OPERATOR_ADDRESS} operator {os.uname().nodename}\n"
        (self.directory / "names").touch()
        # Running hosts read this file, so it must never be empty.
        with (self.directory / "names").open("r+") as file:
            file.write(names + "".join(f"{host.address} {host.name}\n" for host in hosts))
            file.truncate()
        self.known_hosts.write_text("".join(f"{host.name},{host.address} {host.key}\n" for host in hosts))

    def ssh_settings(self) -> dict[str, object]:
        """Returns the section 'ssh' of a configuration."""
        return {"user": LOGIN, "identity_file": str(self.identity), "known_hosts": str(self.known_hosts)}

    def add(self, name: str) -> Host:
        """Creates a host, without booting it."""
        if not re.fullmatch(r"[a-z][a-z0-9-]{0,62}", name) or name in self.hosts:
            raise Failure(f"'{name}' must be a new host name of lower-case letters, digits and hyphens")
        if not self._addresses:
            raise Failure(f"{NETWORK}.0/24 has no address left for {name}; use fewer hosts")
        host = Host(name, self._addresses.pop(0), self.directory / "hosts" / name, self._cgroup / name, self._login_key)
        self.hosts[name] = host
        self._write_names()
        return host

    def boot(self, *names: str) -> list[Host]:
        """Boots hosts side by side, and first creates those that do not exist."""
        hosts = [self.hosts.get(name) or self.add(name) for name in names]
        for host in hosts:
            host.power_on()
        for host in hosts:
            host.await_boot()
        return hosts

    def remove(self, name: str) -> None:
        self.hosts.pop(name).remove()

    def close(self) -> None:
        for name in self.hosts:
            self._cleanup.callback(self.remove, name)
        self._cleanup.close()
