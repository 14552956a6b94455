"""Writes the files of a host. Its programs are those in the machine's /usr, which it mounts read-only."""

import re
import resource
import shutil
import tarfile
import uuid
from pathlib import Path

from .support import attempt, run

LOGIN = "selfheal"
USERS = {"root": 0, "messagebus": 100, "sshd": 101, "kafka": 900, LOGIN: 1000, "nobody": 65534}
JOURNAL_GROUP = 102
USR_LINKS = ("bin", "sbin", "lib", "lib64")
# The parts of the machine's /etc that programs in /usr refer to.
SHARED_SETTINGS = ("alternatives", "java-*", "ld.so.cache", "os-release", "protocols", "services")
# Of the units that packages add to these targets, only BOOT_UNITS start.
TARGETS = ("sysinit", "sockets", "timers", "local-fs", "multi-user")
BOOT_UNITS = ("systemd-journald.service", "systemd-journal-flush.service", "dbus.socket", "dbus.service")

PAM_SETTINGS = """auth required pam_unix.so
account required pam_unix.so
password required pam_unix.so
session required pam_env.so
"""
SSH_UNIT = """[Service]
Type=notify
ExecStart=/usr/sbin/sshd -D
KillMode=process
RuntimeDirectory=sshd
"""
SSH_SETTINGS = """HostKey /etc/ssh/ssh_host_ed25519_key
PermitRootLogin no
PasswordAuthentication no
KbdInteractiveAuthentication no
UsePAM yes
Subsystem sftp internal-sftp
"""
# Containers share their host's network. A host has no cgroup controllers to give them, and cannot raise its limits.
PODMAN_SETTINGS = """[containers]
cgroups = "disabled"
netns = "host"
keyring = false
default_sysctls = []
default_ulimits = ["nofile={files}:{files}", "nproc=4096:4096"]
[engine]
runtime = "crun"
"""


def write(root: Path, path: str, text: str, mode: int = 0o644) -> None:
    file = root / path.lstrip("/")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    file.chmod(mode)


def make_key(path: Path) -> str:
    """Creates an SSH key, and returns its public half."""
    run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", path)
    return Path(f"{path}.pub").read_text().strip()


def _accounts() -> dict[str, str]:
    homes = {"root": "/root:/bin/bash", LOGIN: f"/home/{LOGIN}:/bin/bash"}
    users = (f"{name}:x:{n}:{n}::{homes.get(name, '/:/usr/sbin/nologin')}\n" for name, n in USERS.items())
    groups = USERS | {"tty": 5, "systemd-journal": JOURNAL_GROUP}
    return {"passwd": "".join(users), "group": "".join(f"{name}:x:{n}:\n" for name, n in groups.items())}


def create(root: Path, name: str, login_key: str) -> None:
    for directory in ("usr", "etc", "opt", "root", "var/tmp", "var/lib", "var/log/journal", "var/backups"):
        (root / directory).mkdir(parents=True, exist_ok=True)
    (root / "var/tmp").chmod(0o1777)
    (root / "var/run").symlink_to("../run")
    for link in USR_LINKS:
        (root / link).symlink_to(f"usr/{link}")
    run("cp", "--archive", *(path for each in SHARED_SETTINGS for path in Path("/etc").glob(each)), root / "etc")
    open_files = min(16384, resource.getrlimit(resource.RLIMIT_NOFILE)[1])
    files = _accounts() | {
        "hostname": f"{name}\n",
        "machine-id": f"{uuid.uuid4().hex}\n",
        "nsswitch.conf": "passwd: files\ngroup: files\nshadow: files\nhosts: files\n",
        "login.defs": "",
        "pam.d/other": PAM_SETTINGS,
        "security/pam_env.conf": "",
        "environment": "",
        "ssh/sshd_config": SSH_SETTINGS,
        "systemd/system/ssh.service": SSH_UNIT,
        "systemd/system/multi-user.target.d/lab.conf": "[Unit]\nWants=ssh.service\nAfter=ssh.service dbus.service\n",
        "systemd/journald.conf": "[Journal]\nRateLimitBurst=0\nReadKMsg=no\nAudit=\n",
        "containers/containers.conf": PODMAN_SETTINGS.format(files=open_files),
        "containers/policy.json": '{"default": [{"type": "insecureAcceptAnything"}]}\n',
    }
    for path, text in files.items():
        write(root, f"etc/{path}", text)
    write(root, "etc/shadow", "".join(f"{user}:*:20000::::::\n" for user in USERS), 0o600)
    sudoers = "Defaults secure_path=/usr/sbin:/usr/bin, use_pty\nroot ALL=(ALL:ALL) ALL\n@includedir /etc/sudoers.d\n"
    write(root, "etc/sudoers", sudoers, 0o440)
    (root / "etc/sudoers.d").mkdir()
    write(root, f"home/{LOGIN}/.ssh/authorized_keys", f"{login_key}\n")
    run("chown", "--recursive", f"{USERS[LOGIN]}:{USERS[LOGIN]}", root / "home" / LOGIN)
    shutil.chown(root / "var/log/journal", group=JOURNAL_GROUP)
    (root / "var/log/journal").chmod(0o2755)
    for target in TARGETS:
        wants = root / f"etc/systemd/system/{target}.target.wants"
        wants.mkdir()
        for unit in Path("/usr/lib/systemd/system", wants.name).glob("*"):
            if unit.name not in BOOT_UNITS:
                (wants / unit.name).symlink_to("/dev/null")


def write_image(path: Path) -> None:
    """Writes the archive of a container image with BusyBox."""
    busybox = "/usr/bin/busybox"
    links = {name: f"usr/{name}" for name in USR_LINKS}
    links |= {f"usr/bin/{name}": "busybox" for name in run(busybox, "--list").split() if name != "busybox"}
    with tarfile.open(path, "w", dereference=True) as archive:
        for file in (busybox, *re.findall(r"/\S+", attempt("ldd", busybox).stdout)):
            archive.add(file, "usr" + file.removeprefix("/usr"))
        archive.add("/tmp", recursive=False)
        for name, target in links.items():
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname = tarfile.SYMTYPE, target
            archive.addfile(entry)
