// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunStorage

/// An engine error with a message for operators.
package struct EngineError: Error, Hashable, Sendable, CustomStringConvertible {
    package let message: String
    /// Whether the request was understood and refused, as opposed to failing.
    package let isAnswer: Bool
    /// Whether another engine holds the store.
    package var isHeld = false

    package init(_ message: String, isAnswer: Bool = false) {
        self.message = message
        self.isAnswer = isAnswer
    }

    package init(describing error: any Error) {
        switch error {
        case let error as EngineError: self = error
        case let error as StoreError:
            switch error.code {
            case .unknownRun, .ambiguousRun, .noStore, .notEmpty: self.init(error.message, isAnswer: true)
            case .heldByAnotherEngine:
                self.init(error.message)
                self.isHeld = true
            default: self.init(error.message)
            }
        case let error as ReplayError:
            self.init("the journal cannot be read: \(error.message)")
        default: self.init("\(error)")
        }
    }

    package var description: String {
        self.message
    }
}
