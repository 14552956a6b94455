// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
package import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunPorts
package import RunVocabulary
import SelfhealConfiguration

/// Measures and logs the work of runs and of the outbox.
///
/// No entry holds a command, its output or a message's text.
extension DebugControls {
    func attach(to dependencies: inout RunDriver.Dependencies, of run: RunID) {
        dependencies.log = MeasuredLog(base: dependencies.log, controls: self)
        dependencies.probes = MeasuredProbes(base: dependencies.probes, runID: run, controls: self)
    }

    func measuring(_ channels: OutboxDispatcher.Channels) -> OutboxDispatcher.Channels {
        OutboxDispatcher.Channels(policies: channels.policies) { row, state in
            let start = self.begin()
            let attempt = await channels.attempt(row, state)
            if let start {
                self.log(
                    .debug,
                    "notice_attempt",
                    "attempt to deliver \(row.message.id) to channel '\(row.channel)': \(attempt.outcome.word)",
                    ["channel": row.channel, "id": row.message.id],
                    took: self.end(.notifications, since: start)
                )
            }
            return attempt
        }
    }

    fileprivate func measure(
        _ act: Action,
        of run: RunID,
        as subsystem: Subsystem,
        _ verb: String,
        _ body: () async -> CommandReport
    ) async -> CommandReport {
        guard let start = self.begin() else {
            return await body()
        }
        let fields: KeyValuePairs<String, String?> = [
            "run": run.text, "effect": act.effect.text, "node": act.target?.text,
        ]
        self.log(
            .debug,
            "action",
            "\(verb) \(act.effect): effect \(act.effectClass.rawValue), repeat \(act.repeating.rawValue), timeout \(act.timeout)",
            fields
        )
        let report = await body()
        self.log(
            .debug,
            "action",
            "\(act.effect) returned \((report.standardOutput.utf8.count + report.standardError.utf8.count).counted("byte")) of output",
            fields,
            took: self.end(subsystem, since: start)
        )
        return report
    }

    /// Logs a probe's result: at `debug` if it has a problem, and otherwise at `trace`.
    ///
    /// Texts other than the problem are left out, because they come from the server and may hold anything.
    package func log(_ report: ProbeReport, of what: String, in run: RunID?, took duration: Duration) {
        let problem = report.facts["problem"].flatMap { $0 == .string("") ? nil : $0 }
        func message() -> String {
            let values = report.facts.sorted { $0.key < $1.key }.compactMap { name, fact -> String? in
                switch fact {
                case .bool, .int, .span, .double: "\(name)=\(fact.text)"
                case .string, .strings, .samples, .moment, .unknown: nil
                }
            }
            // A run's secrets are masked only after this point.
            let reason = problem.map { [run == nil ? "problem=\($0.text)" : "with a problem"] } ?? []
            return "\(what) of \(report.target?.text ?? "this machine"): \((values + reason).joined(separator: " "))"
        }
        let fields: KeyValuePairs<String, String?> = ["node": report.target?.text, "run": run?.text]
        self.log(problem == nil ? .trace : .debug, "probe", message(), fields, took: duration)
    }
}

private struct MeasuredLog: RunLog {
    let base: any RunLog
    let controls: DebugControls

    func append(_ entries: [JournalEntry], to run: RunID, from sequence: Int64, update: RunStatus?) async throws {
        let start = self.controls.begin()
        try await self.base.append(entries, to: run, from: sequence, update: update)
        if let start {
            self.controls.log(
                .trace,
                "journal",
                "run \(run) flushed \(entries.count.counted("record")) from number \(sequence): "
                    + Set(entries.map(\.event.record.kind)).sorted().joined(separator: ", "),
                ["run": run.text],
                took: self.controls.end(.journal, since: start)
            )
        }
    }
}

struct MeasuredActions: ActionStage {
    let run: RunID
    let controls: DebugControls

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        let verb = call.isInquiry ? "checking" : "sending"
        return await self.controls.measure(call.act, of: self.run, as: call.isRequest ? .requests : .commands, verb) {
            await next(call)
        }
    }
}

/// Wraps the probes of a run, which never include a health check.
private struct MeasuredProbes: ProbeRunner {
    let base: any ProbeRunner
    let runID: RunID
    let controls: DebugControls

    func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
        await self.measure { await self.base.probe(order, in: inventory) }
    }

    func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
        await self.measure { await self.base.observe(nodes, in: inventory) }
    }

    private func measure(_ body: () async -> [ProbeReport]) async -> [ProbeReport] {
        let start = self.controls.begin()
        let reports = await body()
        if let start {
            let duration = self.controls.end(.probes, since: start)
            for report in reports {
                self.controls.log(report, of: "run \(self.runID): probe", in: self.runID, took: duration)
            }
        }
        return reports
    }
}

extension DeliveryAttempt.Outcome {
    fileprivate var word: String {
        switch self {
        case .accepted: "accepted"
        case .failed(let reason): "failed: \(reason)"
        case .limited(let reason, _): "rate limited: \(reason)"
        case .rejected(let reason): "rejected: \(reason)"
        case .skipped: "skipped"
        }
    }
}
