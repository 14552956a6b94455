// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The reason why the engine did not carry out a request.
package struct ControlFailure: Error, Hashable, Sendable, Codable {
    package enum Kind: String, Hashable, Sendable, Codable {
        /// The request needs a daemon, and the engine is not one.
        case noDaemon = "takesNone"
        case invalid = "askedWrongly"
        case forbidden = "no"
        case notFound = "notFound"
        /// The request does not fit the current state, such as a vote on a run that has ended.
        case conflict = "conflict"
        /// The engine failed, or cannot take the request now.
        case unavailable = "unavailable"
    }

    /// The help of a start that is refused because a command is in doubt.
    package static let settleFirst = "settle the command first, because another run could repeat it"

    package var kind: Kind
    package var text: String
    package var help: String?

    package init(_ kind: Kind, _ text: String, help: String? = nil) {
        self.kind = kind
        self.text = text
        self.help = help
    }
}
