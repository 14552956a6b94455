// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension CELFunctionDeclaration {
    /// The standard functions, for editor completion.
    package static var standard: [CELFunctionDeclaration] {
        CELStandardFunction.names.flatMap { CELStandardFunction.overloads(named: $0) }
    }
}
