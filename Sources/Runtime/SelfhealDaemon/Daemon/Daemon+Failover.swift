// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
import LiveProbes
import Logging
import Monitoring
import ProjectFiles
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Measures the primary while it is reachable, and reports whatever would spoil a failover.
extension Daemon {
    private static let longestMeasurementPause = Milliseconds.seconds(10)
    private static let measurementTimeout = Milliseconds.seconds(45)

    private struct PairWatch {
        var alarms = RiskAlarms()
        /// Whether the old primary's uncopied records have been reported since the failover.
        var hasReportedReturn = false
    }

    func watchFailoverReadiness() async {
        var watch = PairWatch()
        while !Task.isCancelled {
            let configuration = self.engine.configuration
            let plan = self.monitors.lazy.flatMap(\.current.loaded).map(\.plan).first(where: \.assessesFailover)
            if let plan, configuration.hasBuiltInFailover {
                await self.checkPair(
                    RunbookFit.binding(of: plan, requestedBy: Engine.daemonName, configuration),
                    &watch
                )
            } else {
                self.report([], among: Risk.Kind.allCases, &watch)
            }
            let pause = min(configuration.watch.every, Self.longestMeasurementPause)
            try? await Task.sleep(for: max(pause, .seconds(1)).duration, clock: .continuous)
        }
    }

    private func checkPair(_ binding: RunBinding, _ watch: inout PairWatch) async {
        let (primary, secondary) = self.engine.configuration.failoverPair(or: binding.parameters)
        do throws(FailoverProblem) {
            let site = try FailoverSite(
                self.engine.probeRunner(for: binding),
                in: binding.inventory,
                timeout: Self.measurementTimeout
            )
            let direction = Direction(from: primary, to: secondary, site.settings)
            guard (try? await site.active()) != secondary else {
                return try await self.checkAfterFailover(site, direction, &watch)
            }
            let found = await site.assess(direction, isReturn: false)
            await self.store(found, site.settings)
            guard !Task.isCancelled else {
                return
            }
            if let lock = found.lock {
                // A run that holds the lock stops and starts mirrors, and reports on its own.
                let isOwn = (try? await self.engine.unfinished())?.contains { $0.id == lock } ?? false
                return self.report(isOwn ? [] : found.obstacles, among: [.coordinator], &watch)
            }
            if !found.obstacles.contains(where: { $0.kind == .coordinator }) {
                watch.hasReportedReturn = false
                self.clear(DaemonProblem.uncopiedRecords, "\(primary) is active again.")
            }
            let risks = found.obstacles + found.risks + [await site.connectorsBack(direction)].compactMap { $0 }
            // In an outage, the approver sees the risks.
            let isChecked = found.isSourceServing && found.loss != nil
            self.report(risks, among: isChecked ? Risk.Kind.allCases : [.coordinator, .target, .approvers], &watch)
        } catch {
            self.report(
                [Risk(.unknown, [String](), "Could not be checked: \(error.message).")],
                among: [.unknown],
                &watch
            )
        }
    }

    private func store(_ found: Assessment, _ settings: FailoverSettings) async {
        let key = StateKeys.measurement(of: found.direction.source)
        do {
            if let measurement = found.measurement {
                try await self.engine.store.set(key, to: measurement)
            } else if !found.isSourceServing, var last = try await self.engine.store.value(for: key),
                last.isRecent(at: self.now, settings)
            {
                last.noteOutage(at: self.now, settings)
                try await self.engine.store.set(key, to: last)
            }
        } catch  where !Task.isCancelled {
            self.log(.error, "store", "cannot store the measurement of the mirror: \(EngineError(describing: error))")
        } catch {
            return
        }
    }

    private func checkAfterFailover(
        _ site: FailoverSite,
        _ direction: Direction,
        _ watch: inout PairWatch
    ) async throws(FailoverProblem) {
        let (risks, uncopied) = try await site.inspect(after: direction, findsUncopied: !watch.hasReportedReturn)
        self.report(risks, among: Risk.Kind.allCases, &watch)
        if let uncopied {
            watch.hasReportedReturn = true
            let text =
                "\(direction.source) is reachable again, and must stay fenced until a failback. "
                + uncopied.text(of: direction.source)
            self.raise(DaemonProblem.uncopiedRecords, .warning, text)
        }
    }

    private func report(_ risks: [Risk], among kinds: [Risk.Kind], _ watch: inout PairWatch) {
        for change in watch.alarms.observe(
            risks,
            among: kinds,
            at: self.now,
            delay: self.engine.configuration.watch.reportAfter
        ) {
            switch change {
            case .raise(let risk) where risk.kind == .revivedMirror:
                self.raise(DaemonProblem.failover(risk.kind), .critical, risk.text)
            case .raise(let risk):
                self.raise(DaemonProblem.failover(risk.kind), .warning, "A failover is at risk. \(risk.text)")
            case .clear(let kind):
                self.clear(DaemonProblem.failover(kind), "This risk to a failover is no longer seen.")
            }
        }
    }
}

extension DaemonProblem {
    fileprivate static let uncopiedRecords = "failover-uncopied-records"

    fileprivate static func failover(_ kind: Risk.Kind) -> String {
        "failover-\(kind.rawValue)"
    }
}
