// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The files that configure and start real Kafka servers and clients.
struct KafkaConfiguration: Sendable {
    /// The password of both SASL users.
    ///
    /// The listener is on loopback, and the lab holds no real data.
    static let password = "lab-password"

    let layout: Layout
    let record: LabRecord
    /// The unpacked distribution.
    let home: String
    let java: String

    private var setup: KafkaSetup { self.record.setup }

    func write() throws(LabError) {
        try Files.write(self.layout.kafkaEnvironment, self.environment)
        try Files.write(self.layout.kafkaCommand, self.command, mode: 0o700)
        if self.setup.hasSASL {
            try Files.write(self.layout.kafkaPassword, Self.password + "\n")
            try Files.write(self.layout.commandConfiguration, Self.saslClient)
        }
        for host in self.record.brokers + self.record.dedicatedControllers {
            let directory = self.layout.host(host.name)
            let isBroker = self.record.brokers.contains(host)
            try Files.write(directory.kafkaConfiguration, self.server(host, isBroker: isBroker))
            try Files.write(
                directory.daemon(isBroker ? .kafka : .kafkaController),
                self.daemon("The Kafka server \(host.name)", ["server-start", directory.kafkaConfiguration])
            )
        }
        if let client = self.record.client {
            try self.writeClients(in: self.layout.host(client.name))
        }
    }

    /// Variables that Kafka's scripts read.
    private var environment: String {
        let javaHome = self.java.hasSuffix("/bin/java") ? String(self.java.dropLast("/bin/java".count)) : ""
        return """
            # Read by bin/kafka and by every login. The JVMs are small and start quickly.
            export JAVA_HOME=\(Shell.quote(javaHome))
            export KAFKA_HEAP_OPTS='-Xms32m -Xmx256m'
            export KAFKA_JVM_PERFORMANCE_OPTS='-XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Djava.awt.headless=true'
            # Without a value here, Kafka's scripts enable JMX, which listens on all addresses.
            export KAFKA_JMX_OPTS=-Djava.net.preferIPv4Stack=true
            export EXTRA_ARGS='-name kafkaServer'
            export LOG_DIR="\(self.layout.hosts)/${SELFHEAL_LAB_HOST:-\(LabRecord.clientName)}/log"
            unset JMX_PORT KAFKA_DEBUG KAFKA_OPTS KAFKA_LOG4J_OPTS CLASSPATH

            """
    }

    private var command: String {
        """
        #!/bin/sh
        # Runs one of Kafka's scripts with the lab's JVM settings: 'kafka topics --list …' runs kafka-topics.sh.
        . \(Shell.quote(self.layout.kafkaEnvironment))
        name=${1:?usage: kafka NAME [ARGUMENT...]}
        shift
        exec \(Shell.quote(self.home))"/bin/kafka-$name.sh" "$@"

        """
    }

    private func daemon(_ title: String, _ arguments: [String]) -> String {
        ServiceCommand.daemon(
            title: title,
            needs: [(self.java, "default-jre-headless")],
            command: [self.layout.kafkaCommand] + arguments
        )
    }

    // MARK: Servers

    /// Timeouts keep Kafka's defaults, because the runbooks depend on them.
    ///
    /// Only retention is checked more often.
    func server(_ host: LabRecord.Host, isBroker: Bool) -> String {
        let directory = self.layout.host(host.name)
        let ports = self.record.ports
        let isController = self.record.controllers.contains(host)
        var clientListeners = isBroker ? ["PLAINTEXT://\(host.address):\(ports.broker)"] : []
        if isBroker, self.setup.hasSASL {
            clientListeners.append("SASL_PLAINTEXT://\(host.address):\(ports.sasl)")
        }
        let listeners = clientListeners + (isController ? ["CONTROLLER://\(host.address):\(ports.controller)"] : [])
        var lines = ["listeners=\(listeners.joined(separator: ","))"]
        if self.setup.mode == .zookeeper {
            let members = self.record.members.map { "\($0.address):\(ports.client)" }
            lines += ["broker.id=\(host.number)", "zookeeper.connect=\(members.joined(separator: ","))"]
        } else {
            let roles = (isBroker ? ["broker"] : []) + (isController ? ["controller"] : [])
            let voters = self.record.controllers.map { "\($0.number)@\($0.address):\(ports.controller)" }
            lines += [
                "node.id=\(host.number)", "process.roles=\(roles.joined(separator: ","))",
                "controller.quorum.voters=\(voters.joined(separator: ","))", "controller.listener.names=CONTROLLER",
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                "metadata.log.dir=\(directory.metadata)",
            ]
        }
        let directories = isBroker ? self.setup.logPaths.map { "\(directory.directory)/\($0)" } : [directory.metadata]
        lines += [
            "log.dirs=\(directories.joined(separator: ","))", "min.insync.replicas=\(self.setup.minISR)",
            "default.replication.factor=\(KafkaSetup.replicas)", "num.network.threads=2",
        ]
        if isBroker {
            lines += [
                "advertised.listeners=\(clientListeners.joined(separator: ","))",
                "inter.broker.listener.name=PLAINTEXT", "auto.create.topics.enable=false",
                "offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0",
                "log.cleaner.dedupe.buffer.size=2097152", "log.retention.check.interval.ms=5000",
                "log.segment.delete.delay.ms=1000",
            ]
        }
        return (lines + (self.setup.hasSASL ? self.security : [])).joined(separator: "\n") + "\n"
    }

    /// The user `selfheal` may do everything, and so may the plaintext listeners.
    ///
    /// The user `guest` has no ACLs.
    private var security: [String] {
        let authorizer =
            self.setup.mode == .zookeeper
            ? "kafka.security.authorizer.AclAuthorizer" : "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
        return [
            "sasl.enabled.mechanisms=PLAIN",
            "listener.name.sasl_plaintext.plain.sasl.jaas.config=\(Self.loginModule) required "
                + "user_selfheal=\"\(Self.password)\" user_guest=\"\(Self.password)\";",
            "authorizer.class.name=\(authorizer)", "super.users=User:ANONYMOUS;User:selfheal",
        ]
    }

    private static let loginModule = "org.apache.kafka.common.security.plain.PlainLoginModule"

    private static let saslClient = """
        security.protocol=SASL_PLAINTEXT
        sasl.mechanism=PLAIN
        sasl.jaas.config=\(Self.loginModule) required username="selfheal" password="\(Self.password)";

        """

    // MARK: Clients

    private func writeClients(in directory: HostLayout) throws(LabError) {
        let common = [
            "--bootstrap-server", self.record.bootstrap(self.record.ports.broker), "--topic", KafkaSetup.topic,
        ]
        let settings = "\(directory.etc)/producer.properties"
        // Short timeouts, so that a pause in the writes is the cluster's and not the producer's own backlog.
        try Files.write(settings, "request.timeout.ms=5000\ndelivery.timeout.ms=6000\nlinger.ms=100\n")
        // The keys spread the records over all partitions.
        let producer = ["--acks", "-1", "--throughput", "50", "--repeating-keys", "60", "--producer.config", settings]
        try Files.write(
            directory.daemon(.producer),
            self.daemon("The producer", ["verifiable-producer"] + common + producer)
        )
        let consumer = ["--group", KafkaSetup.group, "--from-beginning"]
        try Files.write(
            directory.daemon(.consumer),
            self.daemon("The consumer", ["console-consumer"] + common + consumer)
        )
    }
}
