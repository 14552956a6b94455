// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookYAML

/// Finds the steps that `from_calls` and `until_calls` describe.
///
/// Arguments are compared as they are written. A doubt counts against the proof: such a call begins a period, and
/// does not end one.
extension RunbookCompiler {
    func steps(being patterns: [CallSyntax]) -> [StepName] {
        self.steps(patterns) { _, wanted, given in given == wanted }
    }

    /// An argument is known to differ if it is left out, is another quoted text, or is what another pattern names.
    func steps(mayBe patterns: [CallSyntax]) -> [StepName] {
        let all = self.syntax.properties.flatMap { property -> [CallSyntax] in
            guard case .exclusive(let periods) = property else { return [] }
            return periods.flatMap { $0.fromCalls + $0.untilCalls }
        }
        return self.steps(patterns) { name, wanted, given in
            guard let given, given != wanted else {
                return given != nil
            }
            return !(given.isQuoted && wanted.isQuoted) && !all.contains { $0.text(of: name) == given }
        }
    }

    private func steps(
        _ patterns: [CallSyntax],
        where matches: (_ name: String, _ wanted: String, _ given: String?) -> Bool
    ) -> [StepName] {
        self.calls.filter { _, call in
            patterns.contains { pattern in
                pattern.runbook?.value == call.runbook?.value
                    && pattern.arguments.map(\.name.value).allSatisfy {
                        matches($0, pattern.text(of: $0) ?? "", call.text(of: $0))
                    }
            }
        }.map(\.step)
    }
}

extension CallSyntax {
    fileprivate func text(of argument: String) -> String? {
        self.arguments.first { $0.name.value == argument }?.value?.scalar.text.replacing("\"", with: "'")
    }
}

extension String {
    fileprivate var isQuoted: Bool { self.first == "'" && self.last == "'" && self.count { $0 == "'" } == 2 }
}
