// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// An operator's choices for a retry, which answer the questions of its ``RetryPreview``.
package struct RetryOptions: Hashable, Sendable, Codable {
    /// The id of the step at which to continue; its commands and all later ones are sent again.
    package var from: String?
    /// Whether to skip nothing, and keep only the parameters.
    package var startOver: Bool?
    /// The `edit_digest` of the preview, which accepts that version of an edited runbook.
    package var acceptEdit: String?
    /// Whether a step is refused where the run would otherwise pause and ask.
    package var unattended: Bool?
    /// The ids of the preview's questions that are answered with yes.
    package var agree: [String]?
    /// The ids of the preview's questions whose work is skipped.
    package var skip: [String]?

    package init(from: String? = nil, startOver: Bool? = nil, acceptEdit: String? = nil, unattended: Bool? = nil) {
        self.from = from
        self.startOver = startOver
        self.acceptEdit = acceptEdit
        self.unattended = unattended
    }

    private enum CodingKeys: String, CodingKey {
        case from = "from"
        case startOver = "start_over"
        case acceptEdit = "accept_edit"
        case unattended = "unattended"
        case agree = "agree"
        case skip = "skip"
    }
}

/// A question of a retry that can be answered before it starts.
package struct PreviewQuestion: Hashable, Sendable, Codable {
    /// The value for `agree` or `skip`.
    package var id: String
    package var text: String
    package var offersSkip: Bool

    package init(id: String, text: String, offersSkip: Bool) {
        self.id = id
        self.text = text
        self.offersSkip = offersSkip
    }

    private enum CodingKeys: String, CodingKey {
        case id = "id"
        case text = "text"
        case offersSkip = "offers_skip"
    }
}

/// The part of a ``ManualRunOrder`` that makes it a retry.
package struct RetryOrder: Hashable, Sendable, Codable {
    package var run: String
    package var options: RetryOptions

    package init(run: String, options: RetryOptions) {
        self.run = run
        self.options = options
    }
}

/// A compiled runbook with its text.
package struct RunbookVersion: Hashable, Sendable, Codable {
    package var plan: Plan
    package var source: String
    package var revision: ProjectRevision?

    package init(plan: Plan, source: String, revision: ProjectRevision? = nil) {
        self.plan = plan
        self.source = source
        self.revision = revision
    }
}

/// The commands that a retry would skip and send, and the questions that must be answered before it starts.
package struct RetryPreview: Hashable, Sendable, Codable {
    package var run: String
    package var runbook: String
    /// The earlier run's outcome, step and reason.
    package var ending: String
    package var skipped: [String] = []
    /// The commands that are skipped only if a check passes, and those about which the run asks.
    package var checked: [String] = []
    /// Whether the retry will ask about one of `checked`, so that `unattended` is refused.
    package var hasCertainQuestion = false
    /// The next question that can be answered now; without an answer, the retry pauses there.
    package var question: PreviewQuestion?
    /// The commands that are sent, in order, if the readings are those of the earlier run.
    package var sent: [String] = []
    /// The steps of `sent` that can lose data and have no undo, and whether each was tried before.
    package var irreversible: [String]?
    /// The commands of `on_failure` and `finally` that changed something; if there are any, `from` or `start_over` is required.
    package var laterChanges: [String] = []
    /// The values that `from` can have, in the order in which the run reached them.
    package var steps: [String] = []
    /// The title of each of `steps`.
    package var stepTitles: [String: String]?
    /// Each step of the retry once, also those that change nothing, in the form of a dry run.
    package var preview: RunPreview?
    /// The step at which the run ended.
    package var lastStep: String?
    /// The lines in which the runbook differs from the run's version, each with `-` or `+` in front.
    package var difference: [String] = []
    /// The value for `accept_edit`, which is required if the runbook was edited.
    package var editDigest: String?
    /// The file that the runbook came from, if the retry uses the version that is stored with the run.
    package var storedFrom: String?

    package init(run: String, runbook: String, ending: String) {
        self.run = run
        self.runbook = runbook
        self.ending = ending
    }

    /// Masks the credentials in all texts that can quote a value.
    package mutating func maskCredentials() {
        for list in [\Self.skipped, \.checked, \.sent, \.laterChanges, \.difference] {
            self[keyPath: list] = self[keyPath: list].map(\.maskingCredentialsInCode)
        }
        self.ending = self.ending.maskingCredentials
        self.irreversible = self.irreversible?.map(\.maskingCredentialsInCode)
        if let text = self.question?.text {
            self.question?.text = text.maskingCredentialsInCode
        }
    }

    package var lines: [String] {
        let sections = [
            ("Skipped, because it is done:", self.skipped),
            ("Checks and questions:", self.checked),
            ("Sent, unless a fresh condition skips it:", self.sent),
            ("Cannot be undone:", self.irreversible ?? []),
            ("After the failure, these commands changed something:", self.laterChanges),
            ("The runbook has been edited since:", self.difference),
        ]
        var lines = ["Run \(self.run) of '\(self.runbook)' \(self.ending)", ""]
        for (heading, items) in sections where !items.isEmpty {
            lines.append(heading)
            lines += items.map { "  \($0)" }
            lines.append("")
        }
        lines.append(
            "The retry is a new run. Its probes, conditions and approvals are fresh, and it asks if they change this plan."
        )
        if let file = self.storedFrom {
            lines.append("The retry uses the runbook as it is stored with the run, not the file \(file).")
        }
        return lines
    }

    private enum CodingKeys: String, CodingKey {
        case run = "run"
        case runbook = "runbook"
        case ending = "ending"
        case skipped = "skipped"
        case checked = "checked"
        case hasCertainQuestion = "will_ask"
        case question = "question"
        case sent = "sent"
        case irreversible = "irreversible"
        case laterChanges = "later_changes"
        case steps = "steps"
        case stepTitles = "step_titles"
        case preview = "preview"
        case lastStep = "last_step"
        case difference = "difference"
        case editDigest = "edit_digest"
        case storedFrom = "stored_from"
    }
}

extension ControlAPI {
    /// Returns the commands that a retry of a run would skip and send.
    package func previewRetry(
        of run: String,
        _ options: RetryOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> RetryPreview {
        guard
            case .retry(let preview, _) = try await self.perform(
                .previewRetry(run: run, options: options),
                as: principal
            )
        else {
            preconditionFailure("the result of a preview is a preview")
        }
        return preview
    }
}
