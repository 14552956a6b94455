// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// One reason that a failover would not go well.
package struct Risk: Hashable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case coordinator = "coordinator"
        case target = "secondary"
        case approvers = "approvers"
        case missingTopics = "missing-topics"
        case activeGroups = "active-groups"
        case unknown = "unknown"
        case stoppedMirror = "mirror-stopped"
        case revivedMirror = "mirror-running"
        case failedTasks = "failed-tasks"
        case lag = "lag"
        case unmirroredTopics = "unmirrored-topics"
        case missingCheckpoints = "checkpoints"
        case shareGroups = "share-groups"
        case unmeasured = "unmeasured"
        case passiveWrites = "passive-writes"
        case partitionCounts = "partitions"
        case access = "access"
        case canary = "canary"
        case rebuiltTopics = "rebuilt-topics"
        /// Released versions raised it, so the daemon must still clear it.
        case direction = "direction"

        /// Whether it is harm that is being done, and so pages at once.
        package var isCritical: Bool { self == .revivedMirror || self == .passiveWrites }

        /// Whether it is expected of a mirror that has not been started yet.
        package var concernsCopying: Bool {
            [.missingTopics, .stoppedMirror, .failedTasks, .lag, .unmirroredTopics, .missingCheckpoints].contains(self)
        }

        /// Whether it is expected just after a move, when the mirror has no offset sync yet and groups keep old sessions.
        package var followsMove: Bool { self.concernsCopying || self == .unknown || self == .activeGroups }
    }

    package let kind: Kind
    /// The names that it is about; while they stay the same, it is the same risk.
    package let subjects: Set<String>
    package let text: String

    package init(_ kind: Kind, _ subjects: some Sequence<String> = [], _ text: String) {
        self.kind = kind
        self.subjects = Set(subjects)
        self.text = text
    }
}

extension Risk {
    /// Reports writes to the target of a direction whose source is active.
    package static func passiveWrites(to topics: some Collection<String>, _ direction: Direction) -> Risk {
        let text =
            "Clients write to \(direction.target), although \(direction.source) is active: \(topics.shortList). "
            + "No mirror copies these records. "
            + (direction.settings.fencesBrokers
                ? "To block the clients, on its brokers too"
                : "A client beside its brokers is blocked only with the setting 'fence_brokers: true'. To block the clients")
            + ": selfheal run builtin:failover_fence --param action=fence --param datacenter=\(direction.target)"
        return Risk(.passiveWrites, topics, text)
    }
}

/// Finds the risks of a failover in the state of the target and the last measurement of the source.
package struct Readiness {
    let direction: Direction
    let target: TargetState
    let measurement: Measurement?
    let now: Instant
    /// Whether the mirror should be running, so that a missing offset sync is a fault.
    package var expectsCopying = true

    package init(_ direction: Direction, _ target: TargetState, _ measurement: Measurement?, at now: Instant) {
        self.direction = direction
        self.target = target
        self.measurement = measurement
        self.now = now
    }

    /// The applications' topics on the source: those that were measured, and those that have a copy.
    package var topics: Set<String> {
        Set(self.target.topics.keys.compactMap(self.direction.originalName))
            .union(self.measurement.map { Array($0.topics.keys) } ?? [])
    }

    /// The topics of each consumer group, by their names on the source.
    package var groups: [String: Set<String>] {
        let checkpointed = (self.target.checkpoints ?? [:]).mapValues {
            Set($0.partitions.keys.compactMap(self.direction.originalName))
        }
        return checkpointed.merging((self.measurement?.groups ?? [:]).mapValues { Set($0.topics) }) { $0.union($1) }
            .filter { !$0.value.isEmpty && !self.direction.settings.ignoredGroups.matches($0.key) }
    }

    /// The groups that were consuming shortly before the source was last seen.
    package var consumingGroups: Set<String> {
        let window = Milliseconds.minutes(10)
        if let measurement = self.measurement {
            return Set(
                measurement.groups.filter {
                    $0.value.activeAt.map { measurement.at.elapsed(since: $0) <= window } == true
                }.keys
            )
        }
        let checkpoints = self.target.checkpoints ?? [:]
        let newest = checkpoints.values.map(\.newest).max() ?? self.now
        return Set(checkpoints.filter { newest.elapsed(since: $0.value.newest) <= window }.keys)
    }

    /// The groups that lacked a checkpoint when they were measured, and have got none since.
    package var groupsWithoutCheckpoints: [String] {
        guard let measurement = self.measurement else {
            return []
        }
        return measurement.groups.filter { name, group in
            !group.hasCheckpoints && self.target.checkpoints?[name].map { $0.newest <= measurement.at } ?? true
        }.keys.sorted()
    }

    package var risks: [Risk] {
        [
            self.passiveWrites, self.failedTasks, self.stoppedMirror, self.lag, self.unmirroredTopics,
            self.missingCheckpoints,
            self.shareGroups, self.weakTarget, self.missingTopics, self.partitionCounts, self.access, self.activeGroups,
            self.unknown,
        ].compactMap { $0 }
    }

    package var notes: [String] {
        let ignored = (self.measurement?.ignoredTopics ?? []).filter { !FailoverSettings.isInternal(topic: $0) }
        let unchecked = self.measurement?.unchecked ?? []
        return [
            self.topicsToCreate, self.renaming,
            ignored.isEmpty ? nil : "Topics that are left out: \(ignored.shortList).",
            unchecked.isEmpty ? nil : "Not checked: \(unchecked.joined(separator: "; ")).",
        ].compactMap { $0 }
    }

    /// Under the default policy, these are a risk instead.
    private var topicsToCreate: String? {
        let names = self.topics.filter { self.target.topics[$0] == nil }
        return names.isEmpty || !self.direction.settings.keepsNames
            ? nil : "A move creates these topics in \(self.direction.target), without ACLs: \(names.shortList)."
    }

    /// The warning about the groups whose ``Skips`` have not been counted.
    private var renaming: String? {
        let settings = self.direction.settings
        // Offsets in a copy prove nothing, because a handover gives them to every group.
        let names = self.groups.keys.filter {
            !settings.patternGroups.matches($0) && self.measurement?.groups[$0]?.unread == nil
        }
        return settings.keepsNames || names.isEmpty
            ? nil : "Risk: Groups that subscribe by name skip an unknown number of records: \(names.shortList)."
    }

    // MARK: The mirror

    private var mirror: String { "the mirror into \(self.direction.target)" }

    private var failedTasks: Risk? {
        let tasks = self.target.failedTasks
        return tasks.min { $0.key < $1.key }.map { first in
            Risk(.failedTasks, tasks.keys, "Failed tasks of \(self.mirror): \(tasks.keys.shortList) (\(first.value)).")
        }
    }

    private var stoppedMirror: Risk? {
        let idle = self.target.connectors.filter { $0.value != "RUNNING" }.map { "\($0.key) is \($0.value)" }
        guard self.target.connectors.isEmpty else {
            return idle.isEmpty ? nil : Risk(.stoppedMirror, idle, "Not all of \(self.mirror) runs: \(idle.shortList).")
        }
        guard let age = self.target.heartbeat.map(self.now.elapsed), age > self.direction.settings.staleAfter else {
            return nil
        }
        return Risk(
            .stoppedMirror,
            [],
            "The last heartbeat of \(self.mirror) is at least \(age.rounded) old; it is not running, "
                + "or its alias for \(self.direction.source) is not \(self.direction.sourceAlias)."
        )
    }

    private var lag: Risk? {
        guard let measurement = self.measurement, measurement.lag > self.direction.settings.staleAfter else {
            return nil
        }
        let behind = measurement.topics.filter {
            $0.value.isMirrored && $0.value.partitions.contains { $0.missing > 0 }
        }
        let text = "The oldest record that \(self.mirror) had not copied was \(measurement.lag.rounded) old."
        return Risk(.lag, [], "\(text) Topics that were behind: \(behind.keys.shortList).")
    }

    private var unmirroredTopics: Risk? {
        let names = (self.measurement?.topics ?? [:]).filter { name, topic in
            self.target.topics[self.direction.copyName(of: name)]?.ends.count ?? 0 < topic.partitions.count
        }.keys
        let remedy = "Check MirrorMaker's 'topics' and settings.mirror_policy, or list them in settings.ignored_topics."
        return names.isEmpty
            ? nil : Risk(.unmirroredTopics, names, "Topics that are not mirrored: \(names.shortList). \(remedy)")
    }

    private var missingCheckpoints: Risk? {
        let names = self.groupsWithoutCheckpoints
        let text =
            "Groups without a checkpoint: \(names.shortList). They would read their topics again from the start. "
            + "Check MirrorMaker's 'groups', or list them in settings.ignored_groups."
        return names.isEmpty ? nil : Risk(.missingCheckpoints, names, text)
    }

    private var shareGroups: Risk? {
        let names = self.measurement?.shareGroups ?? []
        let text =
            "Share groups, whose positions MirrorMaker does not copy: \(names.shortList). By default they would skip "
            + "their backlog. Set their share.auto.offset.reset in \(self.direction.target), and then list them in "
            + "settings.ignored_groups."
        return names.isEmpty ? nil : Risk(.shareGroups, names, text)
    }

    // MARK: The target

    private var weakTarget: Risk? {
        let offline = self.target.topics.filter { $0.value.ends.contains(nil) }.keys
        let reduced = self.target.topics.filter { $0.value.inSync < $0.value.replicas }.keys
        var parts: [String] = []
        if self.target.liveBrokers < self.target.configuredBrokers {
            parts.append("only \(self.target.liveBrokers) of \(self.target.configuredBrokers) brokers are alive")
        }
        parts += offline.isEmpty ? [] : ["topics with offline partitions accept no writes there: \(offline.shortList)"]
        parts += reduced.isEmpty ? [] : ["some replicas are not in sync: \(reduced.shortList)"]
        return parts.isEmpty
            ? nil : Risk(.target, offline, "In \(self.direction.target), \(parts.joined(separator: "; ")).")
    }

    private var missingTopics: Risk? {
        let names = self.topics.filter { self.target.topics[$0] == nil }
        // With the identity policy, they are already reported as not mirrored.
        guard !names.isEmpty, !self.direction.settings.keepsNames else {
            return nil
        }
        let text =
            "Topics that producers need are missing in \(self.direction.target): \(names.shortList). "
            + "A failover creates them, without ACLs."
        return Risk(.missingTopics, names, text)
    }

    /// With another number of partitions, a key's new records do not follow its old ones.
    private var partitionCounts: Risk? {
        let counts = (self.measurement?.topics ?? [:]).compactMap { name, topic -> String? in
            let (wanted, count) = (topic.partitions.count, self.target.topics[name]?.ends.count)
            // With the identity policy, a copy with too few is already reported as not mirrored.
            guard let count, count > wanted || count < wanted && !self.direction.settings.keepsNames else {
                return nil
            }
            return "\(name) (\(count), not \(wanted))"
        }
        let text =
            "Topics with another number of partitions in \(self.direction.target): \(counts.shortList). Add partitions to the smaller one."
        return counts.isEmpty ? nil : Risk(.partitionCounts, counts, text)
    }

    private var access: Risk? {
        let gaps = self.measurement?.missingAccess ?? []
        let text =
            "Users and ACLs that \(self.direction.target) lacks: \(gaps.shortList). Add them, or list users that need not move "
            + "in settings.ignored_users."
        return gaps.isEmpty ? nil : Risk(.access, gaps, text)
    }

    private var passiveWrites: Risk? {
        let times = (self.measurement?.topics ?? [:]).compactMapValues { $0.passive?.writtenAt }
        guard let last = times.values.max(), let now = self.measurement?.at else {
            return nil
        }
        guard now.elapsed(since: last) > PassiveTopic.quietTime else {
            return .passiveWrites(to: times.keys, self.direction)
        }
        let text =
            "Clients wrote to \(self.direction.target) within the last \(PassiveTopic.memory), although "
            + "\(self.direction.source) is active: \(times.keys.shortList). They have stopped for now."
        return Risk(.passiveWrites, times.keys, text)
    }

    private var activeGroups: Risk? {
        let names = self.target.activeGroups.intersection(self.groups.keys)
        let text = "Groups with members in \(self.direction.target), whose offsets cannot be set: \(names.shortList)."
        return names.isEmpty ? nil : Risk(.activeGroups, names, text)
    }

    private var unknown: Risk? {
        var parts = self.target.unknown + (self.measurement?.groupProblem.map { ["the consumer groups (\($0))"] } ?? [])
        let unmeasured = (self.measurement?.topics ?? [:]).filter { !$0.value.isMeasured }.keys
        if self.expectsCopying, !unmeasured.isEmpty {
            let remedy = "check settings.primary_alias and settings.secondary_alias"
            parts.append("the lag of \(unmeasured.shortList) (MirrorMaker has no offset sync for it; \(remedy))")
        }
        return parts.isEmpty ? nil : Risk(.unknown, [], "Could not be checked: \(parts.joined(separator: "; ")).")
    }
}
