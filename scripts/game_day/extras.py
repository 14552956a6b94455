"""The servers that run only during their own fault: a fourth broker and a Connect worker."""

import json
import urllib.request
from typing import Any

from host_lab import installation
from host_lab.cluster import Cluster
from host_lab.distribution import BIN
from host_lab.support import properties, wait_until


class ExtraBroker:
    """A broker that the project does not know, like one that was decommissioned."""

    ID = 4
    HOST = f"kafka{ID}"

    def __init__(self, lab: Cluster) -> None:
        self._lab = lab
        self._service = lab.install_broker(self.ID)
        self._service.start()
        wait_until("the extra broker is registered", lambda: self.ID in lab.metadata().brokers)

    def kill(self) -> None:
        self._service.kill()

    def start(self) -> None:
        self._service.start()

    def remove(self) -> None:
        self._service.control("stop")
        if self._lab.mode != "zookeeper":
            words = ["--bootstrap-server", self._lab.bootstrap, "--id", str(self.ID)]
            self._lab.tool("cluster", "unregister", *words)
        self._lab.site.remove(self.HOST)


class Mirror:
    """A Connect worker whose MirrorMaker connector copies one topic within the lab's cluster."""

    HOST = "connect1"
    SOURCE = "events"
    TARGET = f"east.{SOURCE}"

    def __init__(self, lab: Cluster) -> None:
        self._lab = lab
        self.address = f"{self.HOST}:8083"
        path = "/etc/worker.properties"
        words = [f"{BIN}/connect-distributed.sh", path]
        worker = installation.client(lab.site, lab.distribution, self.HOST, "connect", *words)
        converter = "org.apache.kafka.connect.converters.ByteArrayConverter"
        settings: dict[str, object] = {
            "bootstrap.servers": lab.bootstrap,
            "group.id": "mirror",
            "listeners": f"http://{self.address}",
            "key.converter": converter,
            "value.converter": converter,
            "offset.storage.partitions": 1,
            "status.storage.partitions": 1,
            # Scanning the class path takes longer than the rest of the start.
            "plugin.discovery": "service_load",
            **{f"{name}.storage.topic": f"mirror-{name}.internal" for name in ("config", "offset", "status")},
        }
        worker.host.write(path, properties(settings))
        worker.start()

    def _request(self, path: str, body: object = None) -> Any:  # noqa: ANN401
        """Returns the answer of the REST API, or None if the request fails."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://{self.address}/{path}", data, {"Content-Type": "application/json"})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30) as answer:
                return json.loads(answer.read())
        except OSError:
            return None

    def start_connector(self) -> None:
        settings = {
            "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
            "source.cluster.alias": "east",
            "target.cluster.alias": "west",
            "source.cluster.bootstrap.servers": self._lab.bootstrap,
            "target.cluster.bootstrap.servers": self._lab.bootstrap,
            "topics": self.SOURCE,
            "sync.topic.configs.enabled": "false",
            "sync.topic.acls.enabled": "false",
        }
        wait_until("Connect serves", lambda: self._request("connectors") is not None)
        wait_until(
            "Connect accepts the connector", lambda: self._request("connectors", {"name": "mirror", "config": settings})
        )
        wait_until("the mirror's task runs", lambda: self.task_state() == "RUNNING")

    def task_state(self) -> str:
        status = self._request("connectors/mirror/tasks/0/status")
        return str(status["state"]) if status else "UNKNOWN"

    def remove(self) -> None:
        self._lab.site.remove(self.HOST)
