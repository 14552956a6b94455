// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import WatchSettings

/// The daemon's record of one node; only probe results, planned work and the clock change it.
struct NodeState: Hashable, Sendable {
    /// A required monitor's consecutive failures to read the node.
    struct Blindness: Hashable, Sendable, Codable {
        let since: Instant
        /// The number of results, up to the one that sets `cause`.
        fileprivate(set) var count = 0
        /// It is set by the result number `downAfter` and then stays, so that changing words restart no deadline.
        fileprivate(set) var cause: String?

        private enum CodingKeys: String, CodingKey {
            case since = "since"
            case count = "count"
            case cause = "cause"
        }
    }

    /// The part of the record that outlasts the daemon; it changes at transitions, and not with each probe.
    struct Stored: Hashable, Sendable, Codable {
        /// The latest health, from which the next daemon tells whether its first result is a change.
        var health = HealthModel.Health.up
        /// The first result of the present failure, which may not have passed the hysteresis yet.
        var failingSince: Instant?
        /// Whether the node has been down or unreachable, and has not been seen to recover; it implies `failingSince`.
        var hasOutage = false
        var exits = Exits()
        /// The latest unplanned changes of health, oldest first, and at most one more than `flapChanges`.
        var changes: [Instant] = []
        /// It implies that `changes` is not empty.
        var isFlapping = false
        /// The active work comes first, and a run's after an operator's hold.
        ///
        /// Every excuse in it ends by the clock.
        var work: [PlannedWork] = []
        /// By the monitor's name.
        ///
        /// None begins while the node is failing.
        var blindness: [String: Blindness] = [:]

        /// Whether the node is up and has no recent past, as one without a stored record.
        var isPlain: Bool {
            self.health == .up && self.failingSince == nil && self.exits.isEmpty && self.changes.isEmpty
                && self.blindness.isEmpty
        }

        private enum CodingKeys: String, CodingKey {
            case health = "health"
            case failingSince = "failing_since"
            case hasOutage = "has_outage"
            case exits = "exits"
            case changes = "changes"
            case isFlapping = "is_flapping"
            case work = "work"
            case blindness = "blindness"
        }
    }

    /// The latest result of a monitor of symptoms, or of one that has been blind.
    enum Sight: Hashable, Sendable {
        /// This daemon has no result.
        case unprobed
        case clear
        /// It shows a fault of this node, or that clients are refused.
        case fault
        case blind(words: String)
        case notOffered
    }

    private static let causeLength = 500

    private(set) var stored: Stored
    /// It is not stored, because a new daemon must probe before it acts.
    private(set) var health: HealthModel
    /// The words of the latest result that was not up.
    private(set) var reason = ""
    private var sights: [String: Sight] = [:]
    /// The text of the symptom `finding`.
    private(set) var finding: String?
    /// The lapsed hold that has left the node down, in words; no hold is active then.
    private(set) var leftDownBy: LapsedHold?
    /// The service's cause during the previous failure.
    private var earlierCause: String?
    /// The service's latest cause in the present crash loop, which stays while the node serves between its exits.
    private var loopCause: String?
    /// The latest answer of the `service` probe during this failure, and the time of the latest question.
    private var service: [String: Fact] = [:]
    private(set) var inspectedAt: Instant?
    /// The service's state in that answer.
    private(set) var serviceReading: ServiceReading?
    /// The time of that answer, if it found the service running while the node was unreachable.
    private var ranSilentlyAt: Instant?
    /// The time of the latest result of this daemon that found the node up.
    private(set) var servedAt: Instant?
    /// The symptoms that are unknown because the server lacks a feature.
    private(set) var unofferedSymptoms: Set<String> = []

    struct ServiceReading: Hashable, Sendable {
        /// `nil` if a stop cannot be distinguished from a crash.
        let state: ServiceState?
        /// The start of the running process, if its manager knows that.
        let startedAt: Instant?
    }

    init(_ stored: Stored = Stored()) {
        self.stored = stored
        self.health = HealthModel(mayBeHung: stored.hasOutage && stored.health == .unknown)
    }

    // MARK: Reading

    var state: HealthModel.State { self.health.state }

    /// The words that follow the node's name.
    var text: String {
        if self.health.isHung { "is hung" } else if self.health.isStalled { "is unresponsive" } else { self.state.text }
    }

    /// Whether its outage may be worse than it looks, because the probes have yet to confirm it or its end.
    var isUnsettled: Bool { self.state == .unprobed || self.health.isInHang && !self.health.isHung }

    /// Whether it is down or hung, so that a start or a restart could repair it.
    var needsRepair: Bool { self.state == .down || self.health.isHung }

    /// Whether its service manager has said that the service was stopped, and did not crash.
    var isStopped: Bool { [.stopped, .stopping].contains(self.serviceReading?.state) }

    /// Whether it is held, or a run has stopped it on purpose.
    func isOutOnPurpose(at moment: Instant) -> Bool {
        self.hold != nil || self.leftDownBy?.explains(failureSince: self.failureStart(at: moment)) == true
    }

    /// The first hold on the node, which may be in its grace period.
    var hold: PlannedWork? { self.stored.work.first { $0.kind == .hold } }
    var window: PlannedWork? { self.stored.work.first { $0.kind == .window } }

    /// The reason that its service is not running, or that it keeps exiting.
    var serviceCause: String? {
        guard var parts = self.failureCause ?? self.loopCause.map(ServiceCause.init) else { return nil }
        parts.shorten { $0.text.count <= Self.causeLength }
        return parts.text.count > Self.causeLength ? parts.text.prefix(Self.causeLength) + "…" : parts.text
    }

    /// The cause of the present failure, without the log lines of the process that failed before it last served.
    private var failureCause: ServiceCause? {
        guard case .string(let cause)? = self.service["cause"], !cause.isEmpty else { return nil }
        var parts = ServiceCause(cause)
        parts.removeLines(of: ServiceCause(self.earlierCause ?? ""))
        return parts
    }

    var hasBlindMonitor: Bool {
        self.sights.values.contains { if case .blind = $0 { true } else { false } }
    }

    func sight(of monitor: String) -> Sight {
        self.sights[monitor, default: .unprobed]
    }

    func isLooping(_ settings: MonitorSettings, at moment: Instant) -> Bool {
        self.stored.exits.loopStart(within: settings.flapWindow, at: moment) != nil
    }

    /// Returns the work that excuses a failure of this node.
    func excuse(ofFailureSince start: Instant, losingQuorum: Bool = false, at moment: Instant) -> PlannedWork? {
        self.stored.work.first { $0.excuses(failureSince: start, losingQuorum: losingQuorum, at: moment) }
    }

    /// Returns the start of the present failure; that of a node which serves could begin only now.
    func failureStart(at moment: Instant) -> Instant {
        if let start = self.stored.failingSince { start } else { moment }
    }

    /// Returns the time at which a flapping node counts as stable.
    func stableAt(_ settings: MonitorSettings) -> Instant? {
        self.stored.changes.last.map { $0 + Milliseconds((settings.flapWindow.count + 1) / 2) }
    }

    // MARK: Probe results

    /// Records the result of a monitor of health, and returns the health if that has changed.
    mutating func see(
        health facts: [String: Fact],
        merged: [String: Fact],
        by monitor: String,
        at moment: Instant,
        _ settings: MonitorSettings
    ) -> HealthModel.Health? {
        let wasServing = self.health.latest == .up || self.stored.failingSince == nil
        // A node that a run took down while it was serving has not failed, so one result shows that it is back.
        let isRestarting =
            self.stored.failingSince.flatMap { self.excuse(ofFailureSince: $0, at: moment) }?.claim != nil
        let thresholds = HealthModel.Thresholds(
            downAfter: settings.downAfter,
            upAfter: isRestarting ? 1 : settings.upAfter,
            round: settings.every + settings.timeout
        )
        let processRuns = self.ranSilentlyAt.map { moment < $0 + settings.inspectionPause * 3 } ?? false
        let (health, change) = self.health.see(facts, by: monitor, processRuns: processRuns, at: moment, thresholds)
        self.ranSilentlyAt = self.state == .unreachable ? self.ranSilentlyAt : nil
        let isUp = self.state == .up && self.health.latest == .up
        // Planned restarts are neither exits nor flapping.
        let isPlanned = !self.stored.work.isEmpty
        if self.health.latest == .up {
            self.servedAt = moment
        } else {
            self.reason = HealthModel.reason(in: merged)
            if wasServing, !isPlanned, facts["serving"] == .bool(false), facts["answered"] == .bool(false) {
                self.stored.exits.addOfPort(at: moment)
            }
        }
        if let health, health != self.stored.health {
            self.stored.health = health
            if !isPlanned {
                self.countChange(at: moment, settings)
            }
        }
        self.followFailure(at: moment, settings)
        if isUp {
            // A node that a run has just stopped may still answer.
            self.stored.work.removeAll { [lapse = self.leftDownBy] in
                $0.graceEnd != nil && ($0.claim == nil || lapse == nil)
            }
            self.leftDownBy = self.hold == nil ? nil : self.leftDownBy
        }
        self.forgetPast(at: moment, settings)
        return change
    }

    private mutating func countChange(at moment: Instant, _ settings: MonitorSettings) {
        let recent = self.stored.changes.filter { moment < $0 + settings.flapWindow } + [moment]
        self.stored.changes = recent.suffix(settings.flapChanges + 1)
        self.stored.isFlapping = self.stored.isFlapping || recent.count > settings.flapChanges
    }

    private mutating func followFailure(at moment: Instant, _ settings: MonitorSettings) {
        if self.state.isOutage {
            self.stored.hasOutage = true
            // A monitor that failed just before was only the first to notice the outage.
            let (start, lead) = (
                self.failureStart(at: moment), max(settings.reportAfter, settings.every + settings.timeout)
            )
            self.stored.blindness = self.stored.blindness.filter { $0.value.since + lead <= start }
        } else if self.health.hasRecovered {
            self.stored.hasOutage = false
        }
        if self.stored.hasOutage || self.health.latest.isOutage {
            self.stored.failingSince = self.failureStart(at: moment)
        } else if self.stored.failingSince != nil {
            self.earlierCause = self.service["cause"]?.text ?? self.earlierCause
            (self.stored.failingSince, self.service, self.serviceReading, self.inspectedAt) = (nil, [:], nil, nil)
        }
    }

    /// Drops the changes and exits that no rule counts any more, and the exits of a failure that planned work takes over.
    private mutating func forgetPast(at moment: Instant, _ settings: MonitorSettings) {
        if let last = self.stored.changes.last, !self.stored.isFlapping, last + settings.flapWindow <= moment {
            self.stored.changes = []
        }
        if self.loopCause != nil, !self.isLooping(settings, at: moment) {
            self.loopCause = nil
        }
        guard !self.stored.exits.isEmpty, let last = self.stored.exits.last else {
            return
        }
        let starts = [self.stored.exits.loopStart(within: settings.flapWindow, at: moment), self.stored.failingSince]
        let excuse = starts.compactMap { $0 }.min().flatMap { self.excuse(ofFailureSince: $0, at: moment) }
        if excuse != nil || last + max(settings.flapWindow, settings.breakerWindow) <= moment {
            self.stored.exits = Exits()
        }
    }

    /// Records the result of a monitor of symptoms, and returns its failure if it could not read the node.
    ///
    /// After an answer, single symptoms may be unknown: a cluster need not offer everything that a monitor asks for.
    mutating func see(
        symptoms facts: [String: Fact],
        by monitor: NodeMonitor,
        _ settings: MonitorSettings
    ) -> ProbeFailure? {
        var (known, unknown, hasFault): ([String], [String], Bool) = ([], [], false)
        for symptom in monitor.symptoms ?? [] {
            let value = facts[symptom.factName]
            switch value {
            case .bool(false), .string(""): known.append(symptom.name)
            case .bool(true), .string:
                known.append(symptom.name)
                hasFault = hasFault || settings.isFault(symptom.name) && facts[symptom.subjectsFactName] == nil
            default: unknown.append(symptom.name)
            }
            if symptom.name == Symptom.finding {
                self.finding = if case .string(let text)? = value, !text.isEmpty { text } else { nil }
            }
        }
        self.unofferedSymptoms.subtract(known + unknown)
        self.unofferedSymptoms.formUnion(ProbeFailureKind(in: facts) == .notOffered ? unknown : [])
        let missesService =
            unknown.contains(where: settings.lostService.contains)
            && !known.contains(where: settings.lostService.contains)
        let isRead = unknown.isEmpty || facts["answered"] == .bool(true) && !known.isEmpty && !missesService
        guard isRead || hasFault else {
            return ProbeFailure(facts)
        }
        self.endBlindness(of: monitor.name, as: hasFault ? .fault : .clear)
        return nil
    }

    mutating func endBlindness(of monitor: String, as sight: Sight) {
        (self.stored.blindness[monitor], self.sights[monitor]) = (nil, sight)
    }

    /// Records that a monitor could not read the node; that does not count while something else explains it.
    mutating func see(
        _ failure: ProbeFailure,
        by monitor: NodeMonitor,
        of node: Node,
        isQuorumLost: Bool,
        at moment: Instant,
        _ settings: MonitorSettings
    ) {
        self.sights[monitor.name] = .blind(words: failure.words)
        var blindness = self.stored.blindness[monitor.name, default: Blindness(since: moment)]
        guard blindness.cause == nil, !monitor.isOptional else {
            return
        }
        let isExcused = monitor.symptoms != nil && self.excuse(ofFailureSince: moment, at: moment) != nil
        let hasOtherFault = failure.kind != .refused && (isQuorumLost || self.sights.values.contains(.fault))
        guard self.stored.failingSince == nil, !isExcused, !hasOtherFault else {
            self.stored.blindness[monitor.name] = nil
            return
        }
        blindness.count += 1
        blindness.cause = blindness.count < settings.downAfter ? nil : failure.cause(on: node)
        self.stored.blindness[monitor.name] = blindness
    }

    /// Returns whether to ask the node's service manager now, at most once in each `interval`.
    mutating func beginInspection(every interval: Milliseconds, at moment: Instant) -> Bool {
        if let last = self.inspectedAt, moment < last + interval {
            return false
        }
        self.inspectedAt = moment
        return true
    }

    /// Records the answer of the `service` probe.
    mutating func see(service facts: [String: Fact], at moment: Instant, _ settings: MonitorSettings) {
        if case .string(let cause)? = facts["last_exit"] ?? facts["cause"], !cause.isEmpty,
            self.isLooping(settings, at: moment)
        {
            self.loopCause = cause
        }
        self.ranSilentlyAt = self.state == .unreachable && facts["running"] == .bool(true) ? moment : nil
        guard self.stored.failingSince != nil, facts["running"] != nil else {
            return
        }
        self.stored.exits.addOfProcess(Exits.count(from: self.service, to: facts), at: moment)
        let earlier = self.service["cause"]
        self.service = facts
        self.service["cause"] = facts["last_exit"] ?? facts["cause"]
        let uptime = if case .span(let span)? = facts["uptime"] { span } else { Milliseconds?.none }
        self.serviceReading = ServiceReading(
            state: facts["state"].flatMap { ServiceState(rawValue: $0.text) },
            startedAt: uptime.map { Instant(milliseconds: moment.milliseconds - $0.count) }
        )
        // A process that is starting again has no cause.
        if self.failureCause == nil {
            self.service["cause"] = earlier
        }
    }

    // MARK: The configuration, planned work and the clock

    /// Forgets the results of the monitors that the node no longer has.
    mutating func adjust(to node: Node) {
        self.health.adjust(to: node.allMonitors)
        let monitors = node.scheduledMonitors
        self.sights = self.sights.filter { name, _ in monitors.contains { $0.name == name } }
        self.stored.blindness = self.stored.blindness.filter { name, _ in
            monitors.contains { $0.name == name && !$0.isOptional }
        }
        if node.allMonitors.isEmpty {
            self.stored = Stored(work: self.stored.work, blindness: self.stored.blindness)
        }
        if !node.symptoms.contains(where: { $0.name == Symptom.finding }) {
            self.finding = nil
        }
    }

    /// Takes the work that is active now; other work gets its grace period, if probes can show the node's health.
    mutating func plan(
        _ active: [PlannedWork],
        lapse: LapsedHold?,
        on node: Node,
        at moment: Instant,
        _ settings: MonitorSettings
    ) {
        var ended: [PlannedWork] = []
        if let interval = node.allMonitors.map(settings.interval).min() {
            let grace = max(
                settings.settleTime(every: settings.every),
                min(settings.settleTime(every: interval), settings.deadline)
            )
            ended = self.stored.work.filter { !active.contains(where: $0.isContinued) }.compactMap {
                $0.ended(on: node.name, grace: grace, at: moment)
            }
        }
        self.stored.work = active + ended
        self.leftDownBy = active.contains { $0.kind == .hold } ? nil : lapse
    }

    mutating func endFlapping() {
        (self.stored.isFlapping, self.stored.changes) = (false, [])
    }
}

extension MonitorSettings {
    /// The shortest time between two questions to a node's service manager.
    var inspectionPause: Milliseconds { max(self.every, .seconds(10)) }
}
