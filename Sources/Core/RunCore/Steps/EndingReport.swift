// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The ending that a `finish` step declares.
struct Finish: Hashable, Sendable {
    let outcome: RunOutcome
    /// The step's message, which may be empty.
    let reason: String
    let severity: Severity?
    /// Whether it fails, or follows a false `ensure`, in a runbook with `on_failure: undo`.
    var rollsBack = false
}

extension RunContext {
    /// Returns the notice with which a runbook reports its ending to the channels of `report_to`, or `nil` if it sends none.
    ///
    /// `finish` is the step that ended the runbook, if any. A failed cleanup may have changed the outcome since.
    mutating func report(
        _ outcome: RunOutcome,
        after finish: Finish?,
        to channels: [String],
        prefix: String
    ) -> Notice? {
        let declared = finish?.outcome == outcome ? finish?.severity : nil
        guard outcome != .notNeeded || declared != nil else {
            return nil
        }
        var message = finish?.reason.isEmpty == false || self.isTerse ? self.reason : self.headline(of: outcome)
        var severity = declared ?? (outcome == .failed || outcome == .escalated ? .critical : .info)
        let summary = prefix.isEmpty ? self.reportedSummary(after: outcome) : nil
        if let summary, !summary.text.isEmpty {
            if severity == .info, !summary.leftovers.emptiedRoles.isEmpty {
                severity = .warning
            }
            // An empty expression at the end of a message leaves a space.
            while message.last?.isWhitespace == true {
                message.removeLast()
            }
            message += (message.last == "." ? "" : ".") + " \(summary.text)."
        }
        var notice = Notice(
            id: self.nextNotice(),
            step: StepKey("\(prefix)report_to"),
            channels: channels,
            severity: severity,
            message: message
        )
        notice.isFullyUndone = summary?.isFullyUndone == true
        return notice
    }

    /// Describes an ending for which the runbook has no message.
    private func headline(of outcome: RunOutcome) -> String {
        let why = self.reason.isEmpty ? "." : ": \(self.reason)"
        switch outcome {
        case .succeeded: return "The runbook succeeded\(why)"
        case .notNeeded: return "No action was needed\(why)"
        case .cancelled: return "Stopped\(self.placeOfFailure)\(why)"
        case .failed: return "Failed\(self.placeOfFailure)\(why)"
        case .escalated: return "Stopped\(self.placeOfFailure)\(why)"
        }
    }

    /// The step that failed, by its title if it has one; empty if the reason already names it.
    private var placeOfFailure: String {
        guard !self.failedStep.isEmpty else {
            return ""
        }
        let key = StepKey(self.failedStep)
        // The reason of a loop begins with the iteration and its step.
        if self.iterationNames.contains(where: { self.reason.hasPrefix("\($0.value.text), step ") }) {
            return ""
        }
        if let title = self.title(of: key), self.reason.firstRange(of: title) != nil {
            return self.iteration(of: key).map { " for \($0)" } ?? ""
        }
        return " at \(self.name(of: key))"
    }
}

extension RunbookRegions {
    /// The longest that the report of its ending takes.
    var reportingTime: Milliseconds {
        self.reportTo == nil ? .zero : Notice.maxDeliveryTime
    }
}
