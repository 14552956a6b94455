// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
package import RunVocabulary

/// The text and JSON forms of the report.
extension VerificationReport {
    /// The counterexample with the fewest faults.
    package var firstTrace: Trace? {
        self.traces.min { $0.weight < $1.weight }
    }

    private var traces: [Trace] {
        self.items.compactMap { if case .violated(_, let trace) = $0.verdict { trace } else { nil } }
    }

    package func text(of plan: Plan, took: Duration) -> String {
        var lines: [String] = []
        for item in self.items {
            switch item.verdict {
            case .holds: lines.append("✓ \(item.text)")
            case .open: lines.append("? \(item.text): undecided, because the search reached its limit")
            case .notChecked(let reason): lines.append("? \(item.text): not checked: \(reason)")
            case .narrowed(let reason): lines.append("· \(item.text), except for \(reason)")
            case .vacuous(let reason): lines.append("· \(item.text): holds only vacuously, because \(reason)")
            case .notApplicable(let reason): lines.append("- \(item.text): does not apply: \(reason)")
            case .violated(let reason, let trace):
                lines.append("✗ \(item.text)")
                lines += trace.map { self.lines(of: $0) } ?? []
                lines +=
                    trace?.simulatorDifference.map {
                        ["      the simulator does not reproduce this counterexample: \($0)"]
                    } ?? []
                lines.append("    ✗ \(reason)")
            }
        }
        lines.append("")
        lines += self.bounds(took)
        lines.append(self.conclusion(plan))
        return lines.joined(separator: "\n")
    }

    private func lines(of trace: Trace) -> [String] {
        trace.lines.map { line in
            let place = line.line.map { "\(line.runbook.map { "\($0), " } ?? "")line \($0)" } ?? ""
            let time = "T+\(Milliseconds(line.at.milliseconds).rounded)"
            let mark = line.isInjectedFault ? "! " : "  "
            return "    \(Self.padded(time, 9)) \(Self.padded(place, 9)) \(mark)\(line.text)"
        }
    }

    private static func padded(_ text: String, _ width: Int) -> String {
        text + String(repeating: " ", count: max(0, width - text.count))
    }

    private func bounds(_ took: Duration) -> [String] {
        let assumed = self.assumptions
        let seconds = Double(took.components.seconds) + Double(took.components.attoseconds) / 1e18
        let rate = seconds > 0 ? Int(Double(self.exploration.states) / seconds) : 0
        var lines = [
            "assumed   \(self.nodes.counted("node")), \(self.initialStates.counted("initial state")); at most "
                + "\(assumed.faults.counted("fault")), \(assumed.lies.counted("wrong or missing probe result")), "
                + "\(assumed.crashes) engine \(assumed.crashes == 1 ? "crash" : "crashes"), "
                + "\(assumed.cancelWords); approvers answer \(assumed.approvalWords)\(self.printWords)",
            "explored  \(self.exploration.states) states, \(self.exploration.transitions) transitions, "
                + "\(self.exploration.runStates) run states, \(self.exploration.clusterStates) cluster states; \(rate) states "
                + "per second, \(self.exploration.bytesPerState) bytes per state",
            "shortest  \(self.best), if nothing goes wrong",
            "longest   "
                + (self.unboundedReason ?? "\(self.worst)\(self.dominating.map { ", mostly in '\($0)'" } ?? "")"),
        ]
        if self.hasBrokers {
            let mode = assumed.kafka.mode.map { "\($0.rawValue) mode, " } ?? ""
            let disk = assumed.kafka.fullDisk.map {
                "; one disk is full (\($0.states.map(\.rawValue).joined(separator: ", ")))"
            }
            lines.insert("kafka     \(mode)min.insync.replicas \(assumed.kafka.minInSyncReplicas)\(disk ?? "")", at: 1)
        }
        if !self.quorums.isEmpty {
            lines.insert("quorums   \(self.quorums.joined(separator: ", "))", at: 1)
        }
        if !self.hasQuorum, !self.hasBrokers, self.nodes > 0 {
            let advice = "if a role's nodes vote, pass '--config FILE' or write 'assume: { quorums: [ROLE] }'"
            lines.insert("quorums   none, so no quorum was checked; \(advice)", at: 1)
        }
        if !self.values.isEmpty {
            lines.insert("given     \(self.values.joined(separator: ", "))", at: 1)
        }
        if let length = self.worstInDoubt, self.unboundedReason == nil {
            lines.append("in doubt  a run that waits for an operator \(TimeBound.words(inDoubt: length))")
        }
        if case let services = self.exploration.decisions.otherServices, !services.isEmpty {
            let names = services.sorted().map { "'\($0)'" }.joined(separator: ", ")
            lines.append(
                "services  \(names): assumed not to affect "
                    + (self.quorums.isEmpty ? "ZooKeeper members or brokers" : "quorum members or brokers")
            )
        }
        if !assumed.summarized.isEmpty {
            let names = assumed.summarized.joined(separator: ", ")
            lines.append("summaries \(names): each call counts as one command, and their own steps are not checked")
        }
        lines += self.untried.map { "untried   \($0)" }
        for (index, gap) in self.gaps.enumerated() {
            lines.append("unchecked \(gap.reason)")
            if self.gaps.dropFirst(index + 1).first?.help != gap.help {
                lines.append("help      \(gap.help)")
            }
        }
        if !self.exploration.isComplete {
            lines.append("limit     \(self.whereItEnded)")
            lines.append("          \(self.stateExplosionText)")
        }
        return lines
    }

    private var printWords: String {
        self.texts.isEmpty ? "" : "; command output is empty or \(self.texts.map { "'\($0)'" }.joined(separator: ", "))"
    }

    private var whereItEnded: String {
        let states = "\(self.exploration.found) states found, \(self.exploration.states) explored"
        return switch self.exploration.ending {
        case .complete: "no limit was reached"
        case .stateLimit:
            "\(states): the limit is \(self.assumptions.stateLimit); raise it with --max-states"
        case .memoryLimit: "\(states): the memory limit was reached; raise it with --memory"
        }
    }

    /// A description of what caused the state explosion and how to reduce it.
    private var stateExplosionText: String {
        let exploration = self.exploration
        let plain = exploration.statesByFaults.first ?? 0
        let unlucky = exploration.states - plain
        let remedy: String
        if exploration.statesByFaults.count > 1, unlucky > plain * 3 {
            remedy = "most states come from injected faults: assume fewer faults, wrong probe results or engine crashes"
        } else if exploration.clusterStates > exploration.runStates {
            remedy =
                "the cluster has more states than the run: assume fewer nodes, or restrict their initial states "
                + "with --begin"
        } else {
            remedy =
                "the run has more states than the cluster: assume fewer nodes, because each one is probed "
                + "and changed in turn"
        }
        let crowded = exploration.stepsWithMostStates(3).map { "\($0.states) at '\($0.step)'" }.joined(separator: ", ")
        let shares = exploration.statesByFaults.enumerated().map { "\($1) with \($0)" }.joined(separator: ", ")
        return shares.isEmpty
            ? remedy
            : "\(remedy) (states explored by number of injected faults: \(shares); states found by step: \(crowded))"
    }

    private func conclusion(_ plan: Plan) -> String {
        let violated = self.items.count { if case .violated = $0.verdict { true } else { false } }
        let open = self.items.count { if case .open = $0.verdict { true } else { false } }
        if violated > 0 {
            return "\(plan.runbook): \(violated) of \(self.items.count) properties violated"
        }
        guard open == 0 else {
            return "\(plan.runbook): \(open) of \(self.items.count) properties could not be decided"
        }
        guard self.isProved else {
            let count = self.items.count { if case .notChecked = $0.verdict { true } else { false } }
            return "\(plan.runbook): not proved: \(count) of \(self.items.count) properties were not checked"
        }
        let vacuous = self.items.count { if case .vacuous = $0.verdict { true } else { false } }
        let inapplicable = self.items.count { if case .notApplicable = $0.verdict { true } else { false } }
        let rest =
            (vacuous == 0 ? "" : "; \(vacuous) more hold only vacuously")
            + (inapplicable == 0 ? "" : "; \(inapplicable) \(inapplicable == 1 ? "does" : "do") not apply")
        let proved = self.items.count - vacuous - inapplicable
        return "\(plan.runbook): \(proved) properties hold on every path within these bounds\(rest)"
    }

    package func json(of plan: Plan, took: Duration) -> JSON {
        let seconds = Double(took.components.seconds) + Double(took.components.attoseconds) / 1e18
        let exploration = self.exploration
        let inDoubt = self.worstInDoubt ?? self.worst
        return .object([
            JSONMember("runbook", .string(plan.runbook)), JSONMember("digest", .string(plan.digest)),
            JSONMember("proved", .bool(self.isProved)), JSONMember("complete", .bool(exploration.isComplete)),
            JSONMember("ended_by", .string(exploration.ending.rawValue)),
            JSONMember(
                "assumed",
                .object([
                    JSONMember("nodes", .int(Int64(self.nodes))),
                    JSONMember("beginnings", .int(Int64(self.initialStates))),
                    JSONMember("faults", .int(Int64(self.assumptions.faults))),
                    JSONMember("lies", .int(Int64(self.assumptions.lies))),
                    JSONMember("crashes", .int(Int64(self.assumptions.crashes))),
                    JSONMember("cancels", .int(Int64(self.assumptions.cancels))),
                    JSONMember("kafka_mode", self.assumptions.kafka.mode.map { .string($0.rawValue) } ?? .null),
                    JSONMember("min_insync_replicas", .int(Int64(self.assumptions.kafka.minInSyncReplicas))),
                    JSONMember("values", .array(self.values.map { .string($0) })),
                    JSONMember("summarized", .array(self.assumptions.summarized.map { .string($0) })),
                    JSONMember("quorums", .array(self.quorums.map { .string($0) })),
                    JSONMember("prints", .array(self.assumptions.prints.map { .string($0) })),
                    JSONMember(
                        "approvals",
                        .array(self.assumptions.approvals.map(\.rawValue).sorted().map { .string($0) })
                    ),
                ])
            ),
            JSONMember("states", .int(Int64(exploration.states))),
            JSONMember("states_found", .int(Int64(exploration.found))),
            JSONMember("transitions", .int(Int64(exploration.transitions))),
            JSONMember("run_states", .int(Int64(exploration.runStates))),
            JSONMember("machine_steps", .int(Int64(exploration.machineSteps))),
            JSONMember("cluster_states", .int(Int64(exploration.clusterStates))),
            JSONMember("states_by_luck", .array(exploration.statesByFaults.map { .int(Int64($0)) })),
            JSONMember(
                "states_by_step",
                .object(exploration.stepsWithMostStates(10).map { JSONMember($0.step.text, .int(Int64($0.states))) })
            ),
            JSONMember("bytes_per_state", .int(Int64(exploration.bytesPerState))),
            JSONMember("took_ms", .int(Int64(seconds * 1_000))), JSONMember("shortest_ms", .int(self.best.count)),
            JSONMember("longest_ms", self.unboundedReason == nil ? .int(self.worst.count) : .null),
            JSONMember("longest_in_doubt_ms", inDoubt == PlanPreview.endless ? .null : .int(inDoubt.count)),
            JSONMember("dominating_step", self.dominating.map { .string($0.text) } ?? .null),
            JSONMember("untried", .array(self.untried.map { .string($0) })),
            JSONMember("not_checked", .array(self.gaps.map(\.json))),
            JSONMember("properties", .array(self.items.map(\.json))),
        ])
    }
}

extension Assumptions {
    fileprivate var cancelWords: String {
        self.cancels.counted("cancellation")
            + (self.cancels == 0 ? "" : " (a cancelled run need not notify or reach any step)")
    }

    fileprivate var approvalWords: String {
        let words = ApprovalAnswer.allCases.filter { self.approvals.contains($0) }.map { answer in
            switch answer {
            case .granted: "yes"
            case .denied: "no"
            case .expired: "not at all"
            }
        }
        guard let last = words.last, words.count > 1 else {
            return "only \(words.joined())"
        }
        return "\(words.dropLast().joined(separator: ", ")) or \(last)"
    }
}

extension VerificationReport.Item {
    fileprivate var json: JSON {
        var members = [JSONMember("property", .string(self.text))]
        switch self.verdict {
        case .holds: members.append(JSONMember("verdict", .string("holds")))
        case .open: members.append(JSONMember("verdict", .string("open")))
        case .notChecked(let reason):
            members.append(JSONMember("verdict", .string("not_checked")))
            members.append(JSONMember("reason", .string(reason)))
        case .narrowed(let reason):
            members.append(JSONMember("verdict", .string("narrowed")))
            members.append(JSONMember("reason", .string(reason)))
        case .vacuous(let reason):
            members.append(JSONMember("verdict", .string("vacuous")))
            members.append(JSONMember("reason", .string(reason)))
        case .notApplicable(let reason):
            members.append(JSONMember("verdict", .string("not_applicable")))
            members.append(JSONMember("reason", .string(reason)))
        case .violated(let reason, let trace):
            members.append(JSONMember("verdict", .string("violated")))
            members.append(JSONMember("reason", .string(reason)))
            if let trace {
                members.append(JSONMember("trace", .array(trace.lines.map(\.json))))
                members.append(JSONMember("replays_in_simulator", .bool(trace.simulatorDifference == nil)))
            }
        }
        return .object(members)
    }
}

extension CoverageGaps.Gap {
    fileprivate var json: JSON {
        .object([
            JSONMember("step", .string(self.state.step.text)), JSONMember("line", .int(Int64(self.state.place.line))),
            JSONMember("reason", .string(self.reason)), JSONMember("help", .string(self.help)),
        ])
    }
}

extension Trace.Line {
    fileprivate var json: JSON {
        .object([
            JSONMember("at_ms", .int(self.at.milliseconds)),
            JSONMember("line", self.line.map { .int(Int64($0)) } ?? .null),
            JSONMember("called_runbook", self.runbook.map { .string($0) } ?? .null),
            JSONMember("bad_luck", .bool(self.isInjectedFault)), JSONMember("text", .string(self.text)),
        ])
    }
}

extension Trace {
    /// The Mermaid classes that highlight the trace's steps, with extra emphasis on the last.
    package var mermaidClasses: String {
        var lines = [
            "  classDef walked stroke:#d97706,stroke-width:3px", "  classDef violated fill:#fecaca,stroke:#b91c1c",
        ]
        var steps: [String] = []
        for step in self.path where !steps.contains(step.text) {
            steps.append(step.text)
        }
        if let last = steps.popLast() {
            if !steps.isEmpty {
                lines.append("  class \(steps.joined(separator: ",")) walked")
            }
            lines.append("  class \(last) violated")
        }
        return lines.joined(separator: "\n")
    }
}
