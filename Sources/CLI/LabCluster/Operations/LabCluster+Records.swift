// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation

extension LabCluster {
    /// The consumer gives up when no record arrives for this long.
    private static let readIdleMilliseconds = 45_000
    private static let readLimit: Duration = .seconds(300)

    /// Reads the producer's topic back and reports which acknowledged records are missing.
    ///
    /// A partition without a leader is an error, because its records are unavailable and may not be lost. `start` is a Unix time.
    package func auditWrites(since start: UInt32? = nil) async throws(LabError) -> WriteAudit.Result {
        guard let client = self.record.client else {
            throw LabError(
                .badOption,
                "the lab runs its producer only with real brokers; start the lab with 'selfheal lab up --kafka DIR'"
            )
        }
        let path = self.layout.host(client.name).output(.producer)
        let now = Date()
        guard let log = Files.readText(path) else {
            throw LabError(.file, "the producer's log '\(path)' is missing or larger than 128 MiB")
        }
        guard try await self.kafkaStatus().offline == 0 else {
            throw LabError(
                .timedOut,
                "the topic cannot be read while partitions are offline; run 'selfheal lab heal\(self.layout.option)' first"
            )
        }
        let arguments = [
            self.layout.kafkaCommand, "console-consumer", "--bootstrap-server",
            self.record.bootstrap(self.record.ports.broker), "--topic", KafkaSetup.topic, "--from-beginning",
            "--timeout-ms", "\(Self.readIdleMilliseconds)", "--property", "print.partition=true", "--property",
            "print.offset=true",
        ]
        let audit = try await Blocking.run { () throws(LabError) -> WriteAudit in
            var audit = WriteAudit(producerLog: log)
            guard !audit.isComplete else {
                return audit
            }
            var lastLine = ""
            try ChildProcess.follow(arguments, within: Self.readLimit) { line in
                audit.read(line)
                lastLine = line
                return !audit.isComplete
            }
            guard audit.hasRead else {
                throw LabError(
                    .timedOut,
                    "the consumer read no record of '\(KafkaSetup.topic)': \(lastLine)"
                )
            }
            return audit
        }
        return audit.result(from: start.map { Int64($0) * 1_000 }, to: Int64(now.timeIntervalSince1970 * 1_000))
    }
}
