// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension Diagnostic {
    /// The details of a mistake that other code acts on, so that it need not read the message.
    package indirect enum Cause: Hashable, Sendable {
        /// The key is unknown, or does not accept its value.
        case badKey(String)
        case missingKey(String)
        case wrongShape(key: String?, needed: Shape, isEmpty: Bool)
        case missingTimeout(verb: String)
        case badStepName
        case badVariableName
        case unknownStep(String)
        /// An unknown variable or selection.
        case unknownName(String)
        case unknownField(String, record: String)
        /// The configuration lacks approvers for a gate.
        case missingApprovers
        /// A plain text has the name of a secret; it is a parameter of the runbook, or else a setting.
        case plainSecret(String, parameterOf: String?)
    }

    /// The kind of YAML value that a key needs.
    package enum Shape: Hashable, Sendable {
        case single
        case expression
        case list
        case mapping
    }

    /// The key whose value could not be read.
    package var unreadableKey: String? {
        switch self.cause {
        case .badKey(let key), .wrongShape(let key?, _, _): key
        default: nil
        }
    }

    /// The name that refers to nothing.
    package var unresolvedName: String? {
        switch self.cause {
        case .unknownStep(let name), .unknownName(let name), .unknownField(let name, _): name
        default: nil
        }
    }
}
