// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// Finds a stop request that was sent to the process itself, as by `kafka-server-stop.sh`, and not to its manager.
extension ServiceReader {
    /// Kafka logs this on a signal, and not when it shuts down after a fatal error.
    private static let stopRequest = "Terminating process due to signal"
    /// The patterns of the lines by which Kafka and systemd announce a new process.
    private static let starts = [LogExcerpt.kafkaStart, #"^Started .*\.$"#]
    /// Replaces the drivers' limits, because a broker that shuts down logs several lines for each partition.
    private static let longerLimits = ["--lines=200": "--lines=20000", "--tail=200": "--tail=20000"]

    /// Turns a crash into a stop if the process was shutting down on request when it was killed.
    func consideringShutdown(_ reading: ServiceReading) async -> ServiceReading {
        guard reading.isCrashByKill, let command = self.logsCommand else {
            return reading
        }
        var reading = reading
        do {
            // The usual command comes first, because sudo may allow no other.
            var event = try await self.lastEvent(in: command)
            let longer = command.map { Self.longerLimits[$0] ?? $0 }
            if event == nil, longer != command {
                event = try await self.lastEvent(in: longer)
            }
            if event?.hasPrefix(Self.stopRequest) == true {
                (reading.state, reading.summary) = (.stopped, "is stopped (killed during a requested shutdown)")
            }
        } catch {
            (reading.state, reading.summary) = (nil, "was killed, and may have been shutting down (\(error.problem))")
        }
        return reading
    }

    /// Returns the last start or stop request in a log.
    private func lastEvent(in command: [String]) async throws(NoReply) -> Substring? {
        let pattern = (Self.starts + ["\(Self.stopRequest) SIG(TERM|INT)"]).joined(separator: "|")
        return try await self.readLog(command, through: "GREP_OPTIONS= grep -aoE '\(pattern)' | tail -n 1").lines.last
    }
}
