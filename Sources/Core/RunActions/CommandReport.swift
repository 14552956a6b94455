// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The result of one attempt of a command.
package struct CommandReport: Hashable, Sendable {
    package enum Ending: Hashable, Sendable {
        case exited(status: Int)
        case signalled(name: String)
        /// The command timed out and is confirmed to have exited.
        case timedOut
        /// It was stopped on request, and is confirmed to be gone.
        case stopped
        /// The command did not run and never will.
        case notSent(reason: String)
        /// The command may or may not have run.
        ///
        /// `mayStillRun` means that it may be running or may still start, so seeing no effect proves nothing.
        case inDoubt(reason: String, mayStillRun: Bool = true)
    }

    /// The default size limit of one stream of one command.
    package static let outputLimit = OutputLimit.standard
    /// The marker for omitted output.
    package static let gap = PlainOutput.gap

    package var ending: Ending
    /// The start and end of the output, within the action's limit.
    package var standardOutput: String
    package var standardError: String
    package var isOutputCut: Bool
    /// The names of the streams, `stdout` and `stderr`, whose bytes were not UTF-8; `nil` if there are none.
    package var nonUTF8: [String]?
    /// The names of the streams in which a secret was masked; `nil` if there are none.
    package var masked: [String]?
    /// Replaces both streams and the headers, if the step makes a secret.
    package var hidden: HiddenOutput?
    /// The size of both streams as they were printed, if they were cut and that is known.
    package var printedBytes: Int?
    /// The headers of a response, as ``ResponseHeaders`` writes them; `nil` if they are unknown.
    package var headers: [String]?
    /// The keyed fingerprints of the secrets that were sent, by which a retry notices that one has changed.
    package var fingerprints: [String: String]?
    /// Whether the host has rebooted since the command was sent, which has ended all its processes.
    package var hasHostRebooted = false
    /// The cause of the pause that kept it from being sent, after which it is decided again; `nil` if there is none.
    package var deferredBy: PauseCause?
    /// Whether a job waits for the hold of another run, which it does only for a limited time.
    package var isHeldByRun = false
    /// The risks to data for which it was deferred, and which an operator accepts by continuing the run.
    package var risks: [DataRisk.ID] = []
    /// Whether a guard rail kept the command from being sent.
    package var isRefusedByGuardRail = false
    /// The nodes that it takes down and the run must see back, because they served until an earlier run left them down.
    package var servingBefore: [NodeName]?
    /// A flaw of a successful service command, such as a stop that ended in a kill; it does not name the node.
    package var remark: String?
    /// Set by a dry run, which sends nothing: expressions then see the output and the status as unknown.
    ///
    /// It is never journaled.
    package var isAssumed = false
    /// Set by a model that lacks the command's output, which expressions then see as opaque.
    ///
    /// It is never journaled.
    package var opaqueSource: OpaqueSource?

    package init(
        _ ending: Ending,
        standardOutput: String = "",
        standardError: String = "",
        isOutputCut: Bool = false,
        headers: [String]? = nil
    ) {
        self.ending = ending
        self.standardOutput = standardOutput
        self.standardError = standardError
        self.isOutputCut = isOutputCut
        self.headers = headers
    }
}

extension CommandReport {
    /// Returns the report of a command that a guard rail has refused.
    package static func refused(because reason: String) -> CommandReport {
        var report = CommandReport(.notSent(reason: reason))
        report.isRefusedByGuardRail = true
        return report
    }

    /// Creates the report of a command that is not sent, and pauses its run.
    package init(deferredBy cause: PauseCause, reason: String) {
        self.init(.notSent(reason: reason))
        self.deferredBy = cause
    }

    /// Replaces both streams with their masked forms, and records which of them have changed.
    package mutating func replaceOutput(masked output: String, errors: String) {
        let changes = [("stdout", output != self.standardOutput), ("stderr", errors != self.standardError)]
        let names = changes.filter { name, isChanged in isChanged || self.masked?.contains(name) == true }.map(\.0)
        self.masked = names.isEmpty ? nil : names
        (self.standardOutput, self.standardError) = (output, errors)
    }

    package var isDeferred: Bool {
        self.deferredBy != nil
    }

    /// Whether the command did not run and never will.
    package var wasNeverSent: Bool {
        if case .notSent = self.ending { true } else { false }
    }
}
