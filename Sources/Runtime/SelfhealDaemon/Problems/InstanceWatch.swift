// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Logging
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Decides, on the leader, which problems the instances have.
///
/// A state is reported once it has lasted, so that a restart or a deployment in progress pages no operator.
struct InstanceWatch {
    /// The number of lease times for which an instance may be down, and for which a takeover is shown at least.
    private static let graceLeases = 2
    /// The shortest time for which files may differ, because instances reload at different times.
    private static let minDifferenceTime = Milliseconds.seconds(5)
    /// The time for which a takeover is shown if the failed leader is not listed, and so may never return.
    private static let unlistedTime = Milliseconds.minutes(60)

    private let settings: HighAvailabilitySettings
    private let start: Instant
    private var failedLeader: String?
    private var missingSince: [String: Instant] = [:]
    private var differentSince: [String: Instant] = [:]

    init(_ settings: HighAvailabilitySettings, failedLeader: String?, at start: Instant) {
        self.settings = settings
        self.failedLeader = failedLeader
        self.start = start
    }

    mutating func reports(of view: InstanceView, at now: Instant) -> [ProblemReport] {
        [self.takeover(view, now), self.missing(view, now), self.differences(view, now)].compactMap { $0 }
    }

    private mutating func takeover(_ view: InstanceView, _ now: Instant) -> ProblemReport {
        if let failed = self.failedLeader {
            let (age, isListed) = (now.elapsed(since: self.start), self.settings.nodes.contains { $0.id == failed })
            let hasReturned = view.missing(among: [failed]).isEmpty && age >= self.settings.lease * Self.graceLeases
            if !hasReturned, isListed || age < Self.unlistedTime {
                let text =
                    "Unplanned takeover: instance \(view.own) is now the leader, because \(failed) stopped renewing its "
                    + "lease. Healing continues. Check the log of \(failed), and start it again if it is down."
                return .raise(DaemonProblem.unplannedTakeover, .warning, text)
            }
            self.failedLeader = nil
        }
        return .clear(DaemonProblem.unplannedTakeover, "The takeover is over.")
    }

    private mutating func missing(_ view: InstanceView, _ now: Instant) -> ProblemReport? {
        // The takeover already reports the failed leader.
        let missing = view.missing(among: self.settings.nodes.map(\.id)).filter { $0 != self.failedLeader }
        guard let lasting = Self.lasting(missing, &self.missingSince, for: self.settings.lease * Self.graceLeases, now)
        else {
            return .clear(DaemonProblem.missingInstances, "No further instance is missing.")
        }
        let text =
            "These instances are missing: \(lasting.joined(separator: ", ")). They cannot take over until they run and "
            + "reach the store. For details: selfheal cluster status"
        return lasting.isEmpty ? nil : .raise(DaemonProblem.missingInstances, .warning, text)
    }

    private mutating func differences(_ view: InstanceView, _ now: Instant) -> ProblemReport? {
        let time = max(self.settings.syncInterval, Self.minDifferenceTime)
        guard let lasting = Self.lasting(view.differenceTexts, &self.differentSince, for: time, now) else {
            return .clear(DaemonProblem.differentInstances, "The running instances have the same files.")
        }
        let text =
            "The instances have different files, so a takeover would change what runs or who has access: "
            + "\(lasting.joined(separator: "; ")). Give every instance the same configuration and runbooks."
        return lasting.isEmpty ? nil : .raise(DaemonProblem.differentInstances, .warning, text)
    }

    /// Returns the observations that have lasted for `time`, or `nil` if there are no observations at all.
    private static func lasting(
        _ observed: [String],
        _ since: inout [String: Instant],
        for time: Milliseconds,
        _ now: Instant
    ) -> [String]? {
        let known = since
        since = Dictionary(observed.map { ($0, known[$0] ?? now) }) { first, _ in first }
        return observed.isEmpty ? nil : observed.filter { now >= (known[$0] ?? now) + time }
    }
}

extension Daemon {
    func watchInstances() async {
        let (settings, failedLeader) = (self.engine.configuration.highAvailability, self.engine.failedLeader)
        var watch = InstanceWatch(settings, failedLeader: failedLeader, at: self.now)
        var known: [ProblemReport] = []
        repeat {
            // A store that was migrated to SQLite has no instances, which ends their problems.
            let view = self.dependencies.instances?()
            let reports =
                view?.storeProblem == nil ? watch.reports(of: view ?? InstanceView(own: "-"), at: self.now) : known
            for report in reports where !known.contains(report) {
                self.problemReports.add(report)
            }
            known = reports
        } while (try? await Task.sleep(for: .seconds(1), clock: .continuous)) != nil && self.followers != nil
    }
}
