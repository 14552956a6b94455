// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The stored form of a run's results and leftovers.
extension EndingSummary {
    var stored: JSON {
        let left = self.leftovers
        let results = self.results.map {
            JSON(fields: [
                "node": $0.node, "status": $0.status.storedName, "detail": $0.detail.isEmpty ? nil : $0.detail,
            ])
        }
        let names = left.names.sorted { $0.key < $1.key }.map { JSON(fields: ["step": $0.key, "name": $0.value]) }
        return JSON(fields: [
            "do": "summarize", "results": results, "retired": self.retired, "rolled_back": self.isRolledBack,
            "fully_undone": self.isFullyUndone, "stopped": left.stopped.map(\.stored),
            "drained": left.drained.map(\.stored), "not_undone": left.notUndone, "not_cleaned_up": left.cleanup,
            "down": left.down, "emptied_roles": left.emptiedRoles, "stale": left.stale, "names": names,
        ])
    }

    init(stored reader: RecordReader) throws(ReplayError) {
        let names = try reader.objects("names") { own throws(ReplayError) -> (StepKey, String) in
            (try own.value("step"), try own.text("name"))
        }
        self.init(
            results: try reader.objects("results") { own throws(ReplayError) in
                let detail = own.optionalText("detail") ?? ""
                return Result(node: try own.optional("node"), status: try own.named("status"), detail: detail)
            },
            leftovers: Leftovers(
                stopped: try reader.objects("stopped", Absence.init(stored:)),
                notUndone: try reader.values("not_undone"),
                cleanup: try reader.values("not_cleaned_up"),
                drained: try reader.objects("drained", Absence.init(stored:)),
                down: try reader.values("down"),
                emptiedRoles: try reader.values("emptied_roles"),
                stale: try reader.values("stale"),
                names: Dictionary(names) { $1 }
            ),
            retired: try reader.values("retired"),
            isRolledBack: reader.flag("rolled_back"),
            isFullyUndone: reader.flag("fully_undone")
        )
    }
}

extension EndingSummary.Status: StoredCase {
    var storedName: String {
        switch self {
        case .halfDone: "half_done"
        case .notUndone: "not_undone"
        case .failed: "failed"
        case .tolerated: "tolerated"
        case .handled: "handled"
        case .undone: "undone"
        case .done: "done"
        case .notTried: "not_tried"
        }
    }
}

extension Absence {
    fileprivate var stored: JSON {
        JSON(fields: [
            "node": self.node, "step": self.step, "drain": self.kind == .drain, "effect": self.effect,
            "service": self.service, "through": self.through, "number": self.number, "state": self.state.storedName,
            "may_last": self.mayLast,
        ])
    }

    fileprivate init(stored reader: RecordReader) throws(ReplayError) {
        self.init(
            node: try reader.value("node"),
            step: try reader.value("step"),
            kind: reader.flag("drain") ? .drain : .stop,
            effect: try reader.value("effect"),
            service: reader.optionalText("service"),
            through: try reader.optional("through"),
            number: try reader.number("number"),
            state: try reader.named("state"),
            mayLast: reader.flag("may_last")
        )
    }
}

extension Absence.State: StoredCase {
    var storedName: String {
        switch self {
        case .uncertain: "uncertain"
        case .certain: "certain"
        case .startFailed: "start_failed"
        case .startUnverified: "start_unverified"
        case .returning: "returning"
        case .inherited: "inherited"
        }
    }
}
