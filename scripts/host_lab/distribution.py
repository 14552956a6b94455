"""An unpacked Kafka distribution, and the settings with which its JVMs start quickly."""

import hashlib
import re
import shutil
import uuid
from collections.abc import Iterable
from pathlib import Path

from .host import Host
from .support import Failure, complete_lines

HOME = "/opt/apache-kafka"
BIN = f"{HOME}/bin"
LOGS = "/var/log/kafka"
CHEAP_JVM = "-XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData"
JAVA = Path("/usr/bin/java")
CACHE = Path(__file__).resolve().parents[2] / ".build/host-lab"
CACHE_IN_HOST = "/opt/classes"


class Distribution:
    def __init__(self, home: Path) -> None:
        jars = sorted(home.glob("libs/*.jar"))
        versions = [found for jar in jars if (found := re.match(r"kafka_[\d.]+-((\d+)\.\d+\.\d+)", jar.name))]
        if not versions or not (home / "bin/kafka-server-start.sh").exists():
            raise Failure(f"{home} is not an unpacked Kafka distribution, with bin/*.sh and libs/kafka_*.jar")
        if not JAVA.exists():
            raise Failure(f"{JAVA} does not exist; run 'scripts/packages kafka'")
        self.version = versions[0][1]
        major = int(versions[0][2])
        self.has_dynamic_quorum = major >= 4
        self.modes = ["zookeeper"] * (major < 4) + ["kraft", "combined"] * (major >= 3)
        # The directories that a host or container mounts, by their path there.
        self.directories = {HOME: home.resolve(), CACHE_IN_HOST: CACHE}
        files = repr([(file.name, file.stat().st_mtime) for file in (JAVA, *jars)])
        self._archive = CACHE / f"{hashlib.sha256(files.encode()).hexdigest()[:16]}.jsa"
        CACHE.mkdir(parents=True, exist_ok=True)
        CACHE.chmod(0o755)

    def environment(self) -> dict[str, object]:
        """Returns the variables for Kafka's scripts. Until the archive exists, each JVM lists its classes."""
        sharing = f"-XX:SharedArchiveFile={CACHE_IN_HOST}/{self._archive.name}"
        if not self._archive.exists():
            sharing += " -XX:DumpLoadedClassList=/var/tmp/%p.classes"
        return {
            "KAFKA_HEAP_OPTS": "-Xms96m -Xmx320m",
            "KAFKA_JVM_PERFORMANCE_OPTS": f"{CHEAP_JVM} -Xlog:disable {sharing}",
            # Without a value, the scripts start a JMX agent.
            "KAFKA_JMX_OPTS": "-Djava.net.preferIPv4Stack=true",
            "EXTRA_ARGS": "-name kafka",
            "LOG_DIR": LOGS,
        }

    def archive_classes(self, hosts: Iterable[Host], builder: Host) -> None:
        """Creates the archive for class data sharing from the classes that these hosts have loaded."""
        if self._archive.exists():
            return
        files = (file for host in hosts for file in host.path("/var/tmp").glob("*.classes"))
        lines = (line.partition(" id: ")[0] for file in files for line in complete_lines(file))
        builder.write("/var/tmp/list", "".join(f"{line}\n" for line in dict.fromkeys(lines)))
        dump = "-Xshare:dump -XX:SharedClassListFile=/var/tmp/list -XX:SharedArchiveFile=/var/tmp/archive"
        variables = [f"KAFKA_JVM_PERFORMANCE_OPTS={CHEAP_JVM}", f"KAFKA_JMX_OPTS={dump}"]
        builder.run("env", *variables, f"{BIN}/kafka-run-class.sh", "kafka.Kafka")
        Path(shutil.copy(builder.path("/var/tmp/archive"), CACHE / uuid.uuid4().hex)).replace(self._archive)
