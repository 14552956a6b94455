// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// The reference page of probe results, made from the descriptors.
enum ProbeReference {
    static var text: String {
        let introduction = [
            Markdown.notice(source: "the probe descriptors"), "# Probe reference",
            "The result of each kind of probe. Every result also has `target`, the probed node. "
                + "[probe](../language/probe.md) has examples.",
        ]
        return (introduction + ProbeDescriptor.all.flatMap(self.section) + ProbeSummary.all.flatMap(self.section))
            .joined(separator: "\n\n") + "\n"
    }

    private static func table(_ fields: [ProbeField]) -> String {
        let rows = fields.map { field in
            let type = field.words.isEmpty ? "`\(field.type)`" : Markdown.list(field.words, "or")
            return ["`\(field.name)`", type, Markdown.prose(field.summary)]
        }
        return Markdown.table(["Field", "Type", "Meaning"], rows)
    }

    private static func section(_ summary: ProbeSummary) -> [String] {
        let call = "\(summary.name)(\(summary.takesNodes ? "results, nodes" : "results"))"
        return ["## \(summary.name)", "`\(call)`: \(summary.text)", self.table(summary.fields)]
    }

    private static func section(_ descriptor: ProbeDescriptor) -> [String] {
        let health =
            descriptor.health.map { "As a monitor without `healthy`, it reports the node up if \($0.summary)." }
            ?? "As a monitor, it needs `healthy`."
        return [
            "## \(descriptor.name)",
            "\(descriptor.summary) \(health) See its [arguments](runbook.md#\(descriptor.name)_probe).",
            self.table(descriptor.fields),
        ]
    }
}
