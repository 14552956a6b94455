// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
package import RunbookSource
package import RunbookYAML

/// The syntax of a configured monitor: a probe as in a runbook, and a condition on its result.
package struct MonitorSyntax: Sendable {
    /// `nil` if it is invalid, which has been reported.
    package let probe: ProbeKindSyntax?
    package let healthy: ExpressionSyntax?
    package let symptoms: [(name: Spanned<String>, value: ExpressionSyntax)]
    package let outputs: [DeclaredValueSyntax]
    package let maxOutput: Spanned<Int>?
    /// The probe's key, such as `http`, with its position.
    package let method: Spanned<String>?

    /// Reads the probe, `healthy`, `symptoms`, `outputs` and `max_output` from a mapping.
    ///
    /// The caller reads its other keys.
    package init(_ reader: inout MappingReader) {
        let words = RunbookParser.probes
        self.method = reader.pairs(of: words).first.map { Spanned($0.key.text, at: $0.key.span) }
        self.healthy = reader.expression("healthy")
        let symptoms =
            reader.table.contains("symptoms") ? reader.named("symptoms", "a mapping of names to expressions") : nil
        self.symptoms = (symptoms ?? []).compactMap { [reader] name, node in
            RunbookParser(sink: reader.sink).checkName(name, what: "symptom")
            return reader.expression(node, "symptoms").map { (name, $0) }
        }
        self.outputs = RunbookParser(sink: reader.sink).outputs(&reader)
        self.maxOutput = RunbookParser(sink: reader.sink).maxOutput(&reader)
        self.probe = RunbookParser(sink: reader.sink).requiredProbe(&reader)
    }
}
