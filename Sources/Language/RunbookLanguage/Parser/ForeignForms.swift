// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// Recognizes the forms of Ansible and GitHub Actions, and answers each with an example.
///
/// Their values have other shapes than ours, so reading them under our keys would only report errors in that guess.
struct ForeignForms {
    private static let schedule = #"a schedule is a trigger, as in: triggers: [{ cron: "30 2 * * *" }]"#
    private static let steps =
        "a runbook has one list of steps, as in: steps: [{ run: { local: true, command: [date], effect: reads } }]"
    private static let loop =
        #"a loop contains its steps, as in: { for_each: { as: item, in: "['a', 'b']" }, "#
        + #"steps: [{ run: { local: true, command: [echo, "${{ item }}"], effect: reads } }] }"#
    private static let script =
        #"give it 'targets' or 'local', and an effect, as in: run: { local: true, script: "echo hello", effect: reads }"#

    private static let runbookKeys = [
        "name": "'runbook' has the identifier, and 'title' the name for readers, as in: title: Nightly backup",
        "on": #"a manual start needs no key, and the others are triggers, as in: triggers: [{ cron: "30 2 * * *" }]"#,
        "schedule": schedule, "cron": schedule, "jobs": steps, "tasks": steps,
    ]

    private static let stepKeys = [
        "name": "a step has an 'id' for expressions, and a 'title' for readers, as in: title: Restart the server",
        "on": "the nodes are the command's targets, as in: run: { targets: web, command: [uptime], effect: reads }",
        "loop": loop, "with_items": loop,
        "ignore_errors":
            "'if_failed: continue' goes on to the next step, and 'max_failures' to the next host, as in: "
            + "run: { targets: web, command: [sync], effect: changes, batch: { max_failures: 100% } }",
    ]

    private var found: [Diagnostic] = []
    /// The mappings that have such a form.
    private var places: [SourceSpan] = []

    /// Returns the examples and the diagnostics outside their mappings, or `nil` if the runbook has no such form.
    static func diagnostics(in root: YAMLNode, replacing others: [Diagnostic]) -> [Diagnostic]? {
        var forms = ForeignForms()
        forms.find(self.runbookKeys, in: root, of: "a runbook")
        for trigger in root["triggers"].map({ $0.sequence ?? [$0] }) ?? [] {
            forms.find(["schedule": self.schedule], in: trigger, of: "a trigger")
        }
        _ = root.replacingSteps { step in
            forms.find(self.stepKeys, in: step, of: "a step")
            if let run = step["run"] {
                forms.find(self.stepKeys.filter { $0.key != "on" }, in: run, of: "'run'")
            }
            if let text = step["run"]?.spannedText {
                forms.add(Diagnostic.Code(101), "'run' must be a mapping", at: text.span, in: step, self.script)
            }
            return nil
        }
        guard !forms.found.isEmpty else {
            return nil
        }
        return (forms.found + others.filter { other in !forms.places.contains { $0.contains(other.span) } })
            .inSourceOrder()
    }

    private mutating func find(_ keys: [String: String], in node: YAMLNode, of owner: String) {
        for key in (node.mapping ?? []).map(\.key) {
            if let help = keys[key.text] {
                self.add(Diagnostic.Code(102), "\(owner) has no key '\(key.text)'", at: key.span, in: node, help)
            }
        }
    }

    private mutating func add(
        _ code: Diagnostic.Code,
        _ message: String,
        at span: SourceSpan,
        in node: YAMLNode,
        _ help: String
    ) {
        self.found.append(Diagnostic(code: code, severity: .error, message: message, span: span, help: help))
        self.places.append(node.span)
    }
}
