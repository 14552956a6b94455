// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The cluster that would take over, as its brokers and its mirror show it.
package struct TargetState: Hashable, Sendable {
    package struct Topic: Hashable, Sendable {
        /// The end offset of each partition; `nil` for one without a leader.
        package var ends: [Int64?]
        package var replicas: Int
        /// The size of its smallest set of in-sync replicas.
        package var inSync: Int

        package init(ends: [Int64?], replicas: Int, inSync: Int) {
            self.ends = ends
            self.replicas = replicas
            self.inSync = inSync
        }

        package func end(of partition: Int) -> Int64? {
            self.ends.indices.contains(partition) ? self.ends[partition] : nil
        }
    }

    package struct Checkpoints: Hashable, Sendable {
        /// The partitions that have one, by the topic's name on the target.
        package var partitions: [String: Set<Int32>]
        package var newest: Instant

        package init(partitions: [String: Set<Int32>], newest: Instant) {
            self.partitions = partitions
            self.newest = newest
        }
    }

    /// The applications' topics and their copies.
    package var topics: [String: Topic] = [:]
    package var liveBrokers = 0
    package var configuredBrokers = 0
    /// The checkpoints by group, or `nil` if they cannot be read.
    package var checkpoints: [String: Checkpoints]?
    /// The groups that have members on this cluster.
    package var activeGroups: Set<String> = []
    /// The age of the oldest record that a group with members would read here.
    package var consumerLag: Milliseconds?
    /// The time of the mirror's last heartbeat on this cluster.
    package var heartbeat: Instant?
    /// The time at which a dedicated MirrorMaker last started a copying task that it reports as running.
    package var copyingSince: Instant?
    /// Whether the heartbeats and the tasks could be read.
    package var isMirrorRead = false
    /// The failed tasks of the mirror, with the first line of their error.
    package var failedTasks: [String: String] = [:]
    /// The state of each connector, if the mirror runs in Kafka Connect.
    package var connectors: [String: String] = [:]
    /// The parts that could not be read, each with the reason.
    package var unknown: [String] = []

    package init() {}

    /// Returns the first line of the error in Connect's status of a task, or `nil` if the task has not failed.
    package static func error(in status: JSON) -> String? {
        status["state"] == "FAILED"
            ? (status["trace"]?.stringValue ?? "").prefix(200).prefix { !$0.isNewline }.printable : nil
    }

    /// Whether the mirror has written no heartbeat, checkpoint or start of a task lately, and no connector runs.
    package func isMirrorSilent(at now: Instant, _ settings: FailoverSettings) -> Bool {
        guard self.isMirrorRead, let checkpoints = self.checkpoints else {
            return false
        }
        let writes = [self.heartbeat, self.copyingSince].compactMap { $0 } + checkpoints.values.map(\.newest)
        return writes.allSatisfy { now.elapsed(since: $0) > settings.staleAfter }
            && !self.connectors.values.contains("RUNNING")
    }

    /// Whether a mirror that was silent at the handover writes again, which after a partition needs no new task.
    package func hasMirrorReturned(since handover: Handover, at now: Instant, _ settings: FailoverSettings) -> Bool {
        // Once the mirror back is positioned, it may write the same heartbeats.
        handover.wasMirrorSilent == true && handover.uncopied == nil
            && self.heartbeat.map { $0 > handover.at && now.elapsed(since: $0) <= settings.staleAfter } == true
    }

    /// Whether the mirror into this cluster was seen to run after it was stopped at `time`.
    package func mirrorRuns(after time: Instant, at now: Instant, _ settings: FailoverSettings) -> Bool {
        guard self.connectors.isEmpty else {
            return self.connectors.values.contains { !["STOPPED", "PAUSED"].contains($0) }
        }
        // The mirror in the other direction may write the same heartbeats, and a killed one leaves its tasks as running.
        return self.copyingSince.map { $0 > time } == true
            && self.heartbeat.map { now.elapsed(since: $0) <= settings.staleAfter } != false
    }
}
