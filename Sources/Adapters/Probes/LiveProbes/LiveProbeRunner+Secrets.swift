// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary
import SecretMasking

/// Resolves references to configured secrets before a probe, and masks the secrets in its result.
extension LiveProbeRunner {
    /// The facts that quote a server; the others keep their values even if a password happens to be a common word.
    private static let quotingFacts = ["problem", "body", "headers", "text", "message", "stdout", "stderr"]

    func ask(
        revealing question: ProbeRequest.Question,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        var used: [Secret<String>] = []
        var missing: ConfiguredSecrets.Missing?
        let revealed = question.mapTexts { text in
            do throws(ConfiguredSecrets.Missing) {
                return try self.secrets.reveal(text, used: &used)
            } catch {
                missing = error
                return text
            }
        }
        if let missing {
            return .failed(.unconfigured, missing.message)
        }
        var facts = Self.masking(used, in: await self.ask(revealed, of: node, in: inventory, timeout))
        // A problem is a message, which often quotes the server.
        if case .string(let problem) = facts["problem"] { facts["problem"] = .string(problem.plainOutput) }
        return facts
    }

    /// Applies the monitor's health rule, which may compare the reply with a secret.
    func judge(_ facts: [String: Fact], by monitor: NodeMonitor, rule: MonitorRule) -> [String: Fact] {
        var monitor = monitor
        var used: [Secret<String>] = []
        if let healthy = monitor.healthy, ReferenceText.occurs(in: healthy.text) {
            guard let text = try? self.secrets.reveal(healthy.text, used: &used),
                let expression = CELExpression.parse(text).0
            else {
                return .failed(.unconfigured, "a secret in 'healthy' is missing, or makes the expression invalid")
            }
            monitor.healthy = Expression(expression, place: healthy.place)
        }
        return Self.masking(used, in: rule(monitor, facts))
    }

    static func masking(_ secrets: [Secret<String>], in facts: [String: Fact]) -> [String: Fact] {
        guard !secrets.isEmpty else {
            return facts
        }
        let book = RunSecrets(masking: secrets)
        var facts = facts
        for name in self.quotingFacts {
            facts[name] = facts[name].map { book.mask($0) }
        }
        return facts
    }
}

extension ProbeRequest.Question {
    fileprivate func mapTexts(_ transform: (String) -> String) -> Self {
        switch self {
        case .tcp, .zookeeper, .kafka: self
        case .http(let url, let port, let path): .http(url: url.map(transform), port: port, path: transform(path))
        case .ssh(let words): .ssh(words.map(transform))
        case .generic(let call): .generic(call.mapTexts { transform($0) } ?? call)
        }
    }
}
