// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An error from a lab operation.
///
/// A broken member is not an error. It is reported by ``LabStatus``.
package struct LabError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: String, Hashable, Sendable {
        /// A program or library is not installed; the message says which package has it.
        case programMissing
        /// The options contradict themselves or go beyond a limit.
        case badOption
        /// The directory is not empty.
        case directoryTaken = "folderTaken"
        /// The directory is not a lab, or belongs to another user.
        case notALab
        /// No loopback network is free on all the ports.
        case portTaken
        /// A service exited after starting, or never answered.
        case couldNotStart
        /// An expected state was not reached in time.
        case timedOut
        /// A member or broker of that name does not exist.
        case unknownName
        /// The command runs inside the cluster that it would take down.
        case insideLab
        /// A process or a file could not be removed.
        case leftovers
        /// A file operation failed.
        case file
    }

    package var code: Code
    /// The problem, the affected part and the fix.
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package var description: String { self.message }
}
