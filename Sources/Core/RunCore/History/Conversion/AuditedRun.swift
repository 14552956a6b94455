// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunPlan
package import RunVocabulary

/// The records of the audit log about one run, which take precedence over its replay.
package struct AuditedRun: Sendable {
    package struct Question: Sendable {
        let step: StepKey
        let message: String
        let digest: String
        package let at: Instant

        package init(step: StepKey, message: String, digest: String, at: Instant) {
            (self.step, self.message, self.digest, self.at) = (step, message, digest, at)
        }
    }

    /// The commands with each id, oldest first; one that stayed unsent may have begun again.
    package var commands: [EffectID: [AuditedCommand]] = [:]
    /// Oldest first.
    package var questions: [Question] = []
    /// The reason that a vote did not count, by its time.
    package var ignoredVotes: [Instant: String] = [:]
    /// The reason of its ending.
    package var reason: String?

    package init() {}
}

/// A command as the audit log records it.
package struct AuditedCommand: Sendable {
    /// The details by name; a long one ends with the digest of its whole text.
    package let details: [String: String]

    package init(details: [String: String]) {
        self.details = details
    }

    package init(_ action: Action) {
        func text(_ variables: [Action.Variable]) -> String? {
            variables.isEmpty ? nil : JSON.object(variables.map { JSONMember($0.name, .string($0.value)) }).text
        }
        var (environment, input) = (action.setting.environment, action.setting.input)
        var headers: [Action.Variable] = []
        let command: String
        switch action.command {
        case .arguments(let words): command = JSON.array(words.map { .string($0) }).text
        case .script(let script, let variables):
            command = action.setting.file?.summary ?? script
            environment += variables
        case .request(let request):
            command = "\(request.method) \(request.url)"
            (headers, input) = (request.headers, request.body)
        }
        let details: [String: String?] = [
            "step": action.step.text, "target": action.target?.text, "command": command,
            "environment": text(environment), "headers": text(headers), "input": input?.value,
            "become": action.setting.become?.user, "directory": action.setting.directory,
            "script_file": action.setting.scriptFile?.details.joined(separator: ", "),
        ]
        self.details = details.compactMapValues { $0 }
    }

    /// Whether an action has every detail that was recorded.
    func matches(_ action: Action) -> Bool {
        let own = AuditedCommand(action).details
        return self.details.allSatisfy { name, text in
            own[name].map { $0 == text || text.hasSuffix("bytes with \(ContentDigest(of: $0.utf8))]") } ?? false
        }
    }

    /// Returns the variables in a detail, or its text as one variable if it was cut.
    func variables(_ name: String) -> [Action.Variable] {
        guard let text = self.details[name] else {
            return []
        }
        return (try? JSON(parsing: text))?.members?.map {
            Action.Variable(name: $0.name, value: $0.value.stringValue ?? "")
        }
            ?? [Action.Variable(name: name, value: text)]
    }
}
