// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension LabCluster {
    /// How often a wait checks a Kafka cluster.
    ///
    /// Each check competes with JVMs that are starting.
    static let kafkaInterval: Duration = .milliseconds(500)

    /// Starts the controllers, the brokers and the clients of a new lab.
    ///
    /// ZooKeeper, if there is one, already serves.
    func startKafka(
        within limit: Duration,
        progress: @escaping @Sendable (String) -> Void
    ) async throws(LabError) {
        let setup = self.record.setup
        let servers = self.record.dedicatedControllers + self.brokers
        if setup.isReal, setup.mode != .zookeeper {
            try await Concurrently.forEach(servers) { (host) async throws(LabError) in
                try await ChildProcess.succeed(
                    [
                        self.layout.kafkaCommand, "storage", "format", "--cluster-id", self.clusterID, "--config",
                        self.layout.host(host.name).kafkaConfiguration,
                    ],
                    doing: "formatting the storage of \(host.name)"
                )
            }
            progress("formatted the storage of \(servers.count) Kafka servers")
        }
        try await self.require(.kafkaController, "start", on: self.record.dedicatedControllers)
        try await self.require(.kafka, "start", on: self.brokers)
        guard self.record.kafka != nil else {
            return
        }
        try await self.waitForKafka("all brokers are registered", within: limit, services: self.record.serverServices) {
            $0.views.allSatisfy { $0?.brokers == self.brokers.count }
        }
        progress("\(self.brokers.count) brokers are registered")
        guard let client = self.record.client else {
            return
        }
        try await ChildProcess.succeed(
            [
                self.layout.kafkaCommand, "topics", "--bootstrap-server", self.record.bootstrap(self.ports.broker),
                "--create", "--topic", KafkaSetup.topic, "--partitions", "\(KafkaSetup.partitions)",
            ],
            doing: "creating the topic '\(KafkaSetup.topic)'"
        )
        try await self.require(.producer, "start", on: client.name)
        try await self.require(.consumer, "start", on: client.name)
        // The consumer's output is the records that it has read.
        let output = self.layout.host(client.name).output(.consumer)
        try await self.waitForKafka("the consumer reads a record", within: limit, services: self.record.kafkaServices) {
            _ in
            (Files.readText(output) ?? "").split(separator: "\n").contains { Int($0) != nil }
        }
        progress(
            "a producer writes to '\(KafkaSetup.topic)' with acks=all, and the group '\(KafkaSetup.group)' reads it"
        )
    }

    /// Waits for a condition, and fails with the end of its log as soon as one of the services has exited.
    private func waitForKafka(
        _ what: String,
        within limit: Duration,
        services: [HostService],
        until isDone: (KafkaStatus) -> Bool
    ) async throws(LabError) {
        var exited: HostService?
        try await Waiting.until(what, within: limit, every: Self.kafkaInterval) { () async -> Waiting.Attempt in
            exited = services.first(where: self.isDown)
            guard exited == nil else {
                return .done
            }
            guard let status = try? await self.kafkaStatus() else {
                return .notYet("the status is unknown")
            }
            return isDone(status) ? .done : .notYet(status.problems.joined(separator: "; "))
        }
        if let exited {
            let log = Files.readText(self.layout.host(exited.host).output(exited.service)) ?? ""
            let lines = log.split(separator: "\n").filter { !$0.hasPrefix("\t") }
            let errors = lines.filter { $0.contains("ERROR") || $0.contains("Exception") }
            throw LabError(
                .couldNotStart,
                "\(exited.service.rawValue) on \(exited.host) exited while starting. Its log says:\n"
                    + (errors.isEmpty ? lines : errors).suffix(8).joined(separator: "\n")
            )
        }
    }

    func isDown(_ unit: HostService) -> Bool {
        self.process(unit.service, on: unit.host)?.state ?? .down == .down
    }

    func kafkaStatus() async throws(LabError) -> KafkaStatus {
        let controllers = try await Concurrently.map(self.record.controllers) {
            (host) async throws(LabError) in
            KafkaStatus.Controller(
                name: host.name,
                address: host.address,
                process: self.process(self.record.voterService, on: host.name)?.state ?? .down,
                sshd: self.process(.sshd, on: host.name)?.state ?? .down,
                leads: await KafkaClient(address: host.address, port: self.ports.controller).leads()
            )
        }
        let views = try await Concurrently.map(self.brokers) { (host) async throws(LabError) in
            await KafkaClient(address: host.address, port: self.ports.broker).metadata()
        }
        return KafkaStatus(
            mode: self.record.setup.mode,
            controllers: controllers,
            views: views,
            stoppedClients: self.record.clientServices.filter {
                self.process($0.service, on: $0.host)?.state.isRunning != true
            }.map(\.service)
        )
    }
}
