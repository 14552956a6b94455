"""Starts the containers of a rendered pod as plain processes, with the files and the user that a kubelet would give."""

import os
import re
import shutil
from pathlib import Path
from typing import Any

from .support import DEPLOY, SELFHEAL, Case, Process, get, run

IS_ROOT = os.geteuid() == 0


def as_user(user: int | str) -> list[str]:
    return ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"] if IS_ROOT else []


class Pod:
    """Places the mounts below the test's directory. Without root, it keeps the current user."""

    def __init__(self, case: Case, name: str, spec: dict[str, Any], sources: dict[str, dict[str, str]]) -> None:
        """'sources' has the data of each ConfigMap and Secret."""
        self._case, self._name, self._spec, self._sources = case, name, spec, sources
        self._container = spec["containers"][0]
        self._mounts = {mount["name"]: mount["mountPath"] for mount in self._container["volumeMounts"]}
        # The image has an entry only for its own user.
        entry = re.findall(r"echo '(.*)' >>/etc/passwd", (DEPLOY / "Containerfile").read_text())[0]
        passwd = str(case.write("passwd", entry + "\n"))
        with_passwd = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/passwd && exec "$@"', passwd]
        self._as_user = with_passwd + as_user(spec["securityContext"]["runAsUser"]) if IS_ROOT else []
        self._generation = 0
        # The pod's user may be unable to enter the build directory.
        self._program = case.directory / "selfheal"
        try:
            os.link(SELFHEAL.resolve(), self._program)
        except OSError:
            shutil.copy(SELFHEAL, self._program)
        self.update(sources)

    def path(self, text: str) -> str:
        """Moves the paths of the mounts in a text below the test's directory."""
        for prefix in ("/etc/selfheal", "/var/lib/selfheal", "/run/secrets"):
            text = text.replace(prefix, f"{self._case.directory}{prefix}")
        return text

    def update(self, sources: dict[str, dict[str, str]]) -> None:
        """Replaces the files of the read-only volumes atomically, through the link '..data'."""
        self._generation += 1
        for volume in self._spec["volumes"]:
            source = volume.get("configMap") or volume.get("secret")
            directory = Path(f"{self._case.directory}{self._mounts[volume['name']]}")
            directory.mkdir(parents=True, exist_ok=True)
            if source is None:
                continue
            data = directory / f"..{self._generation}"
            data.mkdir()
            for key, text in sources[source.get("name") or source["secretName"]].items():
                (data / key).write_text(self.path(text))
                (data / key).chmod(source.get("defaultMode", 0o644) & (0o777 if IS_ROOT else 0o700))
                self._give_to_group(data / key)
                if not (directory / key).is_symlink():
                    (directory / key).symlink_to(f"..data/{key}")
            (directory / "..next").symlink_to(data.name)
            (directory / "..next").replace(directory / "..data")

    def start(self) -> Process:
        """Applies 'fsGroup' to the state, runs the init containers and the daemon, and waits until all probes pass."""
        state = Path(self.path(self._mounts["state"]))
        # The kubelet passes over symbolic links.
        for path in [state, *(path for path in state.rglob("*") if not path.is_symlink())]:
            path.chmod(path.stat().st_mode | (0o2770 if path.is_dir() else 0o660))
            self._give_to_group(path)
        for container in self._spec.get("initContainers", []):
            run(*self._as_user, *map(self.path, container["command"]), cwd=state)
        words = [*self._as_user, self._program, *self._container["args"]]
        process = self._case.start("pod.log", *words, env=self._environment())
        for kind in ("startupProbe", "livenessProbe", "readinessProbe"):
            url = "{scheme}://127.0.0.1:{port}{path}".format(**self._container[kind]["httpGet"])
            self._case.wait_for(process, "pod.log", f"{url} answers", lambda: get(url))  # noqa: B023
        return process

    def execute(self, *words: str) -> str:
        return run(*self._as_user, self._program, *words, cwd=self._case.directory, env=self._environment())

    def _give_to_group(self, path: Path) -> None:
        if IS_ROOT:
            os.chown(path, -1, self._spec["securityContext"]["fsGroup"])

    def _environment(self) -> dict[str, str]:
        values = {"PATH": "/usr/bin:/bin", "HOME": self.path("/var/lib/selfheal")}
        for source in self._container.get("envFrom", []):
            values |= self._sources[source["secretRef"]["name"]]
        for variable in self._container["env"]:
            match variable:
                case {"value": value}:
                    values[variable["name"]] = self.path(value)
                case {"valueFrom": {"secretKeyRef": {"name": name, "key": key}}}:
                    values[variable["name"]] = self._sources[name][key]
                case {"valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}:
                    values[variable["name"]] = self._name
        return values
