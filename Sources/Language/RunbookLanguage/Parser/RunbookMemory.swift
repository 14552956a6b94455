// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookYAML

/// The state that the parser shares across one runbook.
final class RunbookMemory {
    let expressions = ExpressionCache()
    let definitions = Definitions()
    let names: StepNames
    /// The number of branches, groups and routes around the step that is being parsed.
    var depth = 0
    /// Whether that step is in `on_failure` or `finally`, which do as much as they can.
    var isInEnding = false

    init(of root: YAMLNode) {
        self.names = StepNames(in: root)
    }
}

extension DiagnosticSink {
    /// `nil` for another kind of file, such as a configuration with monitors.
    var runbook: RunbookMemory? {
        self.memory as? RunbookMemory
    }
}
