// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
package import RunVocabulary

/// The JSON form of the report.
extension VerificationReport {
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
            JSONMember("warnings", .array(self.warnings.map(\.json))),
            JSONMember("guessed", .array(exploration.decisions.guessed.sorted().map { .string($0) })),
            JSONMember("not_proved_with_nodes", self.unprovedNodes.map { .int(Int64($0)) } ?? .null),
            JSONMember("other_values", .array(self.otherValues.map { .string($0) })),
            JSONMember("untried", .array(self.untried.map { .string($0) })),
            JSONMember("not_checked", .array(self.gaps.map(\.json))),
            JSONMember("properties", .array(self.items.map(\.json))),
        ])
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
            members += trace?.members ?? []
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

extension VerificationReport.Warning {
    fileprivate var json: JSON {
        .object(
            [
                JSONMember("kind", .string(self.kind.rawValue)), JSONMember("text", .string(self.text)),
                JSONMember("help", .string(self.help)),
                JSONMember("line", self.trace.spot.map { .int(Int64($0.line)) } ?? .null),
                JSONMember("called_runbook", self.trace.spot?.runbook.map { .string($0) } ?? .null),
            ] + self.trace.members
        )
    }
}

extension Trace {
    fileprivate var members: [JSONMember] {
        [
            JSONMember("trace", .array(self.lines.map(\.json))),
            JSONMember("replays_in_simulator", .bool(self.simulatorDifference == nil)),
            JSONMember("guesses", .array(self.guesses.map { .string($0) })),
            JSONMember("other_value", self.otherValue.map { .string($0) } ?? .null),
        ]
    }
}
