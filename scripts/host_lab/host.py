"""One host: systemd under systemd-nspawn, with journald, D-Bus, sshd, sudo, Podman and an unprivileged login."""

import os
import subprocess
import time
from pathlib import Path

from . import root
from .root import LOGIN
from .support import Failure, attempt, run, wait_until

BRIDGE = "lab"
IMAGE = "localhost/busybox"
STOP_SECONDS = 60
# With this exit status, systemd-nspawn leaves a reboot to its caller.
REBOOT_STATUS = 133


def as_root_in(process: int) -> list[str]:
    """Returns the words before a command that runs as root in the host whose systemd is this process."""
    # journald and Podman expect their callers in one of the host's cgroups.
    join = f'echo $$ >/proc/{process}/root/sys/fs/cgroup/init.scope/cgroup.procs && exec "$@"'
    environment = ["env", "--ignore-environment", "PATH=/usr/sbin:/usr/bin", "HOME=/root", "LANG=C.UTF-8"]
    return ["sh", "-c", join, "sh", "nsenter", f"--target={process}", "--all", *environment]


class Host:
    def __init__(self, name: str, address: str, directory: Path, cgroup: Path, login_key: str) -> None:
        self.name = name
        self.address = address
        self._directory = directory
        self._root = directory / "root"
        self._cgroup = cgroup
        self._link = f"host{address.rpartition('.')[2]}"
        self._mounts: list[Path] = []
        self._container: subprocess.Popen[bytes] | None = None
        self._systemd = 0
        root.create(self._root, name, login_key)
        self.key = root.make_key(self.path("/etc/ssh/ssh_host_ed25519_key"))
        self.share(Path("/usr"), "/usr")

    # ── Files ──

    def path(self, path: str) -> Path:
        """Returns the place of a host's file for the caller. The host's /run and /tmp are not visible there."""
        return self._root / path.lstrip("/")

    def write(self, path: str, text: str, mode: int = 0o644) -> None:
        root.write(self._root, path, text, mode)

    def share(self, source: Path, path: str) -> None:
        """Mounts a directory of the machine read-only. Call it before the boot."""
        self._mount(path, "--bind", "--read-only", source)

    def add_disk(self, path: str, mebibytes: int) -> None:
        """Mounts a small file system. Call it before the boot."""
        self._mount(path, "--types=tmpfs", f"--options=size={mebibytes}m,mode=755", "disk")

    def _mount(self, path: str, *words: str | Path) -> None:
        self.path(path).mkdir(parents=True, exist_ok=True)
        run("mount", "--no-mtab", *words, self.path(path))
        self._mounts.append(self.path(path))

    # ── Power and network ──

    def power_on(self) -> None:
        self._cgroup.mkdir()
        words = [
            *("sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(self._cgroup)),
            # The host ends with the calling thread, even if that is killed.
            *("setpriv", "--pdeathsig=TERM", "systemd-nspawn", "--kill-signal=SIGKILL"),
            *("--quiet", "--boot", f"--directory={self._root}", f"--machine={self.name}", "--keep-unit"),
            *("--register=no", "--console=read-only", "--link-journal=no", "--resolv-conf=off", "--timezone=off"),
            *(f"--network-veth-extra={self._link}:eth0", "--bind-ro=/etc/hosts", "--settings=no"),
            # The machine's polkit and logind must not start on demand.
            *("--tmpfs=/usr/share/dbus-1/system-services", "systemd.unit=multi-user.target"),
        ]
        with (self._directory / "console").open("wb") as console:
            environment = {"PATH": "/usr/sbin:/usr/bin", "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"}
            self._container = subprocess.Popen(
                words, stdin=subprocess.DEVNULL, stdout=console, stderr=console, env=environment, start_new_session=True
            )

    def _has_booted(self) -> bool:
        if self._container is None or self._container.poll() is not None:
            raise Failure(f"{self.name} did not boot: {(self._directory / 'console').read_text()[-2000:]}")
        self._systemd = int(attempt("pgrep", f"--parent={self._container.pid}", "--exact", "systemd").stdout or 0)
        return self._systemd > 0 and self.attempt("systemctl", "is-active", "multi-user.target").returncode == 0

    def await_boot(self) -> None:
        wait_until(f"{self.name} has booted", self._has_booted)
        (self._directory / "pid").write_text(str(self._systemd))
        self.shell(f"ip address add {self.address}/24 dev eth0; ip link set eth0 up")
        self.connect()

    def connect(self) -> None:
        run("ip", "link", "set", self._link, "master", BRIDGE, "up")

    def disconnect(self) -> None:
        """Drops all packets from and to the host. Its processes keep running."""
        run("ip", "link", "set", self._link, "nomaster")

    def block(self, port: int) -> None:
        """Drops the packets that arrive for a TCP port. The host's own connections to others keep working."""
        chain = f"chain input {{ type filter hook input priority 0; tcp dport {port} drop; }}"
        self.run("nft", f"table inet lab {{ {chain}; }}")

    def block_hosts(self, addresses: list[str]) -> None:
        """Drops the packets from and to these addresses, until unblock."""
        chains = (
            f"chain {hook} {{ type filter hook {hook} priority 0; ip {field} {{ {', '.join(addresses)} }} drop; }};"
            for hook, field in (("input", "saddr"), ("output", "daddr"))
        )
        self.run("nft", f"table inet lab {{ {' '.join(chains)} }}")

    def unblock(self) -> None:
        self.run("nft", "add table inet lab; delete table inet lab")

    def complete_reboot(self) -> bool:
        """Boots the host again if it has shut down for a reboot, and returns whether it had."""
        if self._container is None or self._container.poll() != REBOOT_STATUS:
            return False
        self._power_off()
        attempt("ip", "link", "delete", self._link)
        self.power_on()
        self.await_boot()
        return True

    def _power_off(self) -> None:
        if self._container:
            (self._cgroup / "cgroup.kill").write_text("1")
            self._container.wait(STOP_SECONDS)
            # An interrupted script needs this wait too, so it is not wait_until.
            end = time.monotonic() + STOP_SECONDS
            while "populated 1" in (self._cgroup / "cgroup.events").read_text() and time.monotonic() < end:
                time.sleep(0.02)
            for directory, _, _ in os.walk(self._cgroup, topdown=False):
                os.rmdir(directory)
            self._container = None

    def remove(self) -> None:
        """Kills the host, and releases its cgroups and mounts."""
        self._power_off()
        while self._mounts:
            run("umount", "--no-mtab", "--lazy", self._mounts.pop())
        run("rm", "--recursive", "--one-file-system", self._directory)

    # ── Commands, as root ──

    def attempt(self, *words: str | Path) -> subprocess.CompletedProcess[str]:
        return attempt(*as_root_in(self._systemd), *words)

    def run(self, *words: str | Path) -> str:
        result = self.attempt(*words)
        if result.returncode != 0:
            output = (result.stdout + result.stderr).strip()[-2000:]
            raise Failure(f"'{' '.join(map(str, words))}' failed on {self.name}: {output}")
        return result.stdout

    def shell(self, script: str, *arguments: str) -> str:
        return self.run("sh", "-ec", script, "sh", *arguments)

    def add_unit(self, name: str, text: str) -> None:
        self.write(f"/etc/systemd/system/{name}.service", text)
        if self._container:
            self.run("systemctl", "daemon-reload")

    def unit_property(self, unit: str, name: str) -> str:
        return self.run("systemctl", "show", "--value", f"--property={name}", unit).strip()

    def set_sudoers(self, *lines: str) -> None:
        """Replaces the login's rules. A new host has none."""
        self.write(f"/etc/sudoers.d/{LOGIN}", "".join(f"{line}\n" for line in lines), 0o440)
        self.run("visudo", "--check")

    def set_password(self, password: str) -> None:
        self.shell('printf "%s\\n" "$1" | chpasswd --crypt-method SHA512', f"{LOGIN}:{password}")

    def import_image(self) -> None:
        """Gives root's Podman the image IMAGE."""
        root.write_image(self.path("/var/tmp/image.tar"))
        self.run("podman", "import", "--quiet", "--change", "ENV PATH=/usr/sbin:/usr/bin", "/var/tmp/image.tar", IMAGE)
