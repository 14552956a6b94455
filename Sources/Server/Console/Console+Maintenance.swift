// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary

/// Starts and ends maintenance from the overview or a node's page.
extension Console {
    static func fields(of hold: HoldEntry) -> Fields {
        // The end has its own element, so that it is shown in local time.
        let end = hold.until.map { " until \(CivilDateTime(unixMilliseconds: $0).rfc3339.prefix(19))Z" }
        let text = end.map { hold.text.replacing($0, with: "", maxReplacements: 1) } ?? hold.text
        return [
            "text": text.printable, "until": hold.state == "drained" ? nil : hold.until.map { Fields.time($0) },
            "nodes": hold.nodes.joined(separator: " "), "runbook": hold.runbook,
            "cluster": hold.cluster, "run": hold.run, "since": Fields.time(hold.since), "isEndable": hold.isEndable,
            "tone": hold.state == "active" ? "held" : "bad",
        ]
    }

    func startMaintenance(_ visit: Visit) async throws -> HTTPAnswer {
        let start = MaintenanceStart(
            try Self.subject(of: visit.form),
            duration: try visit.form.required("for"),
            reason: try visit.form.required("reason")
        )
        _ = try await self.control.perform(.maintenance(.start(start)), as: visit.principal)
        return visit.redirect(to: Self.origin(of: visit.form))
    }

    func endMaintenance(_ visit: Visit) async throws -> HTTPAnswer {
        _ = try await self.control.perform(.maintenance(.end(try Self.subject(of: visit.form))), as: visit.principal)
        return visit.redirect(to: Self.origin(of: visit.form))
    }

    /// Returns the address of the page that has sent a form.
    private static func origin(of form: Form) -> String {
        form["page"].map { Fields.address(ofNode: $0) } ?? ""
    }

    /// Reads a form whose field `nodes` has names, or labels as `KEY=VALUE`.
    private static func subject(of form: Form) throws(ControlFailure) -> MaintenanceEnd {
        let words = (form["nodes"] ?? "").split { $0.isWhitespace || $0 == "," }.map(String.init)
        return MaintenanceEnd(
            nodes: words.filter { !$0.contains("=") },
            labels: try MaintenanceEnd.labels(words.filter { $0.contains("=") }),
            runbook: form["runbook"],
            cluster: form["cluster"]
        )
    }
}
