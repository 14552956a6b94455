// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A phrase by which a problem is recognized after it has become text.
///
/// Facts and the reasons of steps are journaled as text, and one reason can quote another, so they cannot carry a type.
/// The code that writes such a problem and the code that recognizes it both take the words from here.
package enum ProblemPhrase: String, Sendable, CustomStringConvertible {
    case noPort = "has no port"
    case noMonitor = "has no monitor"
    case noServiceCommand = "has no command to"
    case noStopRequest = "no stop request was seen"
    case notHTTP = "not HTTP"
    /// It ends with the quote before the plug-in's name.
    case failedPlugin = "the plug-in '"
    case notInInventory = "not in the inventory"

    package var description: String { self.rawValue }

    package func occurs(in problem: String) -> Bool {
        problem.contains(self.rawValue)
    }

    package func begins(_ problem: String) -> Bool {
        problem.hasPrefix(self.rawValue)
    }
}
