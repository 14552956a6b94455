// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The stored form of the work that a retry continues.
extension RunWork {
    var stored: JSON {
        let entries = self.entries.map {
            JSON(fields: [
                "command": $0.command, "step": $0.key, "role": $0.role.storedName, "reversal": $0.isReversal,
                "undo_call": $0.undoCall, "result": $0.result.storedName, "time": $0.time,
                "at": self.moments[$0.command.lane],
            ])
        }
        let facts = self.facts.sorted { $0.key < $1.key }.flatMap { place, reports in
            reports.map { JSON(fields: ["place": place, "target": $0.target, "facts": $0.facts]) }
        }
        let drains = self.drains.map {
            JSON(fields: ["place": $0.lane.place, "target": $0.lane.target, "node": $0.node])
        }
        return JSON(fields: [
            "commands": entries, "readings": self.readings, "guards": self.guards, "choices": self.choices,
            "confirmed": self.confirmed, "facts": facts, "entered": self.entered, "finished": self.finished,
            "outputs": self.outputs, "time": self.time,
            "inherited": self.inherited.map { JSON(fields: ["command": $0.command, "passed": $0.passed]) },
            "inherited_blocks": self.inheritedBlocks, "unaccepted_runs": self.unacceptedRuns, "cleanups": self.cleanups,
            "failed_at": self.failedPlace, "drains": drains, "stopped": self.stoppedNodes, "missing": self.missingNodes,
            "postponed": self.postponedNodes, "kept_serving": self.keptServingNodes, "run_id": self.runID,
            "partial": self.isPartial,
        ])
    }

    init(stored reader: RecordReader) throws(ReplayError) {
        self.init(runID: try reader.value("run_id"))
        for stored in try reader.objects("commands", { $0 }) {
            let entry = WorkLog.Entry(
                command: try stored.value("command"),
                key: try stored.value("step"),
                role: try stored.named("role"),
                isReversal: stored.flag("reversal"),
                undoCall: stored.optionalText("undo_call"),
                result: try stored.named("result"),
                time: try stored.number("time")
            )
            self.entries.append(entry)
            self.moments[entry.command.lane] = try stored.optional("at")
        }
        for stored in try reader.objects("facts", { $0 }) {
            let report = ProbeReport(target: try stored.optional("target"), facts: try stored.value("facts"))
            self.facts[try stored.text("place"), default: []].append(report)
        }
        (self.readings, self.guards) = (try reader.value("readings"), try reader.value("guards"))
        (self.choices, self.confirmed) = (try reader.value("choices"), try reader.value("confirmed"))
        (self.entered, self.finished) = (try reader.value("entered"), try reader.value("finished"))
        (self.outputs, self.time) = (try reader.value("outputs"), try reader.number("time"))
        self.inherited = try reader.objects("inherited") { own throws(ReplayError) in
            Inherited(command: try own.value("command"), passed: try own.optional("passed"))
        }
        self.drains = try reader.objects("drains") { own throws(ReplayError) in
            let lane = WorkLog.Lane(place: try own.text("place"), target: try own.optional("target"))
            return Drain(lane: lane, node: try own.value("node"))
        }
        (self.inheritedBlocks, self.cleanups) = (try reader.values("inherited_blocks"), try reader.values("cleanups"))
        (self.unacceptedRuns, self.failedPlace) = (try reader.values("unaccepted_runs"), try reader.text("failed_at"))
        (self.stoppedNodes, self.missingNodes) = (try reader.values("stopped"), try reader.values("missing"))
        (self.postponedNodes, self.keptServingNodes) = (
            try reader.values("postponed"), try reader.values("kept_serving")
        )
        self.isPartial = reader.flag("partial")
    }
}

extension WorkLog.Entry.Role: StoredCase {
    var storedName: String {
        switch self {
        case .step: "step"
        case .reversal: "reversal"
        case .failureHandling: "failure_handling"
        }
    }
}

extension WorkLog.Result: StoredCase {
    var storedName: String {
        switch self {
        case .succeeded: "succeeded"
        case .unverified: "unverified"
        case .failed: "failed"
        case .inDoubt: "in_doubt"
        case .notSent: "not_sent"
        }
    }
}
