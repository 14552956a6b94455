// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The values of the parts that several pages share.
extension Fields {
    private static let tones: [String: String] = [
        "up": "good", "succeeded": "good", "not_needed": "good", "proved": "good",
        "running": "busy",
        "waiting_for_approval": "warn", "waiting_for_answer": "warn", "waiting_for_lock": "warn", "paused": "warn",
        "unknown": "warn",
        "escalated": "warn",
        "partly_proved": "warn", "refused": "warn", "not_sent": "warn",
        "down": "bad", "failed": "bad", "timed_out": "bad", "in_doubt": "bad", "ended_in_doubt": "bad",
        "stopped": "bad", "not_verified": "bad", "violated": "bad",
    ]

    /// A state as words, with the name of its colour.
    static func state(_ name: String) -> Fields {
        ["word": name.replacing("_", with: " "), "tone": self.tones[name] ?? "plain"]
    }

    static func time(_ unixMilliseconds: Int64) -> Fields {
        let time = CivilDateTime(unixMilliseconds: unixMilliseconds)
        return ["iso": time.rfc3339, "day": time.dateText, "clock": time.timeText]
    }

    static func duration(_ milliseconds: Int64?) -> String? {
        milliseconds.map { Milliseconds($0).rounded }
    }

    static func pairs(_ values: [String: String]) -> [Fields] {
        values.keys.sorted().map { ["name": $0, "value": values[$0]?.printable] }
    }

    init(_ run: RunEntry) {
        self = [
            "id": run.run, "runbook": run.runbook, "title": run.title,
            "state": Fields.state(run.state == "ended" ? run.outcome ?? run.state : run.state),
            "by": run.requestedBy, "started": Fields.time(run.createdAt),
            "clusters": run.clusters.joined(separator: ", "),
            "took": run.outcome == nil ? nil : Fields.duration(max(0, run.updatedAt - run.createdAt)),
            "isWaiting": ["waiting_for_approval", "waiting_for_answer"].contains(run.state),
        ]
        let nodes = (run.nodes ?? []).map { NodeName($0) }
        let values = (run.parameters ?? [:]).sorted { $0.key < $1.key }.map { "\($0.key) = \($0.value.prefix(40))" }
        let subjects = (nodes.isEmpty ? [] : [nodes.abbreviatedList]) + values.prefix(4)
        self["subjects"] = subjects.isEmpty ? nil : subjects.joined(separator: " · ").printable
    }

    init(_ line: TimelineLine) {
        self = [
            "at": Fields.time(line.at), "weight": line.weight, "text": (line.pageText ?? line.text).printableLines,
            "number": line.number, "source": line.source?.printableLines,
            "isHeading": TimelineMark(startOf: line.text) == .heading,
        ]
    }

    init(_ step: StepOutline) {
        self = [
            "name": step.title ?? step.step, "id": step.step, "phase": step.phase,
            "expressions": step.expressions?.joined(separator: "\n"), "effect": step.effect ?? step.verb,
            "irreversible": step.irreversible,
            "isMutating": step.effect != nil && step.effect != "reads", "isNested": step.depth > 0,
            "region": step.region == "main" ? nil : step.region, "lines": step.lines.joined(separator: "\n"),
        ]
    }

    /// A form control for a parameter or an input, which keeps what the user has typed.
    init(_ field: ValueField, in form: Form) {
        let name = Form.valuePrefix + field.name
        let value = form.typedValues(for: [field])[field.name] ?? field.agreed ?? field.defaultText
        let choices = field.type == "bool" ? ["true", "false"] : field.values
        self = [
            "label": field.name, "name": name, "value": value, "hint": field.description, "agreed": field.agreed,
            "expectation": field.expectation, "isRequired": field.defaultText == nil, "isNumber": field.type == "int",
            "isChoice": !choices.isEmpty,
            "choices": choices.map { choice -> Fields in ["text": choice, "isSelected": choice == value] },
        ]
    }
}
