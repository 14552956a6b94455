// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The codes there are, so that one that was never given can be told from one that is.
///
/// The lists are generated from the pages in `docs/diagnostics`.
package enum DiagnosticRegistry {

    private static let severities: [UInt16: Diagnostic.Severity] = {
        var severities: [UInt16: Diagnostic.Severity] = [:]
        for number in Self.errors {
            severities[number] = .error
        }
        for number in Self.warnings {
            severities[number] = .warning
        }
        return severities
    }()

    /// Returns a code's lowest severity, or `nil` for an unknown code.
    package static func severity(of code: Diagnostic.Code) -> Diagnostic.Severity? {
        self.severities[code.number]
    }

    /// Returns the codes of a severity, in numeric order.
    package static func codes(_ severity: Diagnostic.Severity) -> [Diagnostic.Code] {
        self.severities.filter { $0.value == severity }.keys.sorted().map(Diagnostic.Code.init)
    }
}
