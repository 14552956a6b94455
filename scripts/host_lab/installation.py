"""Boots a host for a Kafka server, a ZooKeeper member or a client, and defines its service."""

from .distribution import BIN, CHEAP_JVM, JAVA, LOGS, Distribution
from .services import Container, Service, Unit
from .setup import COMMAND_CONFIG, DATA, METADATA, SASL_CLIENT, SERVER_CONFIG, ZOOKEEPER_DATA, Setup
from .site import Site
from .support import properties

SERVER_COMMAND = (f"{BIN}/kafka-server-start.sh", SERVER_CONFIG)


def _exit_settings(number: int) -> list[str]:
    """A JVM exits with 143 after SIGTERM. Units with an odd id do not say so, and are 'failed' after each stop."""
    return [] if number % 2 else ["SuccessExitStatus=143"]


def kafka(site: Site, distribution: Distribution, setup: Setup, name: str, number: int, *, is_broker: bool) -> Service:
    host = site.add(name)
    unit = "kafka" if is_broker else "kafka-controller"
    service = Container(host, unit) if setup.in_containers else Unit(host, unit, *_exit_settings(number))
    service.install(distribution)
    disks = setup.log_paths if is_broker else []
    for path in disks:
        host.add_disk(service.on_host(path), setup.disk_mebibytes)
    is_dynamic = distribution.has_dynamic_quorum
    settings = setup.server_properties(name, number, is_broker=is_broker, is_dynamic=is_dynamic)
    host.write(service.on_host(SERVER_CONFIG), settings)
    if setup.has_sasl:
        host.write(service.on_host(COMMAND_CONFIG), properties(SASL_CLIENT))
    site.boot(name)
    service.own(LOGS, DATA, METADATA, *disks)
    service.define(*SERVER_COMMAND, restarts=name in setup.restarting)
    if setup.mode != "zookeeper":
        service.run_beside(f"{BIN}/kafka-storage.sh", *setup.format_arguments(name, is_dynamic=is_dynamic))
    return service


def zookeeper(site: Site, setup: Setup, name: str, number: int) -> Service:
    (host,) = site.boot(name)
    service = Unit(host, "zookeeper", *_exit_settings(number))
    service.own(ZOOKEEPER_DATA)
    host.write(f"{ZOOKEEPER_DATA}/myid", f"{number}\n")
    config = "/etc/zookeeper/conf/zoo.cfg"
    host.write(config, setup.zookeeper_properties())
    jars = "/usr/share/java/slf4j-simple.jar:/usr/share/java/zookeeper.jar"
    java = [str(JAVA), "-Xmx64m", *CHEAP_JVM.split(), "-cp", jars]
    main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
    service.define(*java, main, config, restarts=name in setup.restarting)
    return service


def client(site: Site, distribution: Distribution, name: str, unit: str, *words: str) -> Service:
    """Several clients can share a host. Each writes its output to LOGS/UNIT.out."""
    is_new = name not in site.hosts
    host = site.add(name) if is_new else site.hosts[name]
    service = Unit(host, unit, f"StandardOutput=append:{LOGS}/{unit}.out", "StandardError=journal")
    if is_new:
        service.install(distribution)
        site.boot(name)
        service.own(LOGS)
    service.define(*words)
    return service
