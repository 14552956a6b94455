// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// What follows from a verdict of the guard rails on a condition that has fired.
extension WatchMachine {
    mutating func follow(_ verdict: GuardRails.Verdict, _ reason: String, _ index: Int) {
        let runbook = self.runbooks[index]
        let parameters = runbook.parameters.merging(runbook.firedParameters) { $1 }
        switch verdict {
        case .start: self.start(index, parameters, asking: nil, reason)
        case .ask(let why): self.start(index, parameters, asking: why, reason)
        case .observe:
            self.runbooks[index].spend()
            self.decide(
                runbook.decision(
                    .observed,
                    at: self.now,
                    "\(reason); 'autonomy: observe' tells people and starts nothing"
                )
            )
            self.tellWhatItWouldDo(runbook, parameters, reason)
        case .refuse(let why):
            self.runbooks[index].spend()
            self.decide(runbook.decision(.refused, at: self.now, "\(reason); \(why)"))
            self.tellThatItIsRefused(runbook, reason, why)
        case .hold(let why, let until, _):
            self.holdUntil[runbook.name] = until
            self.tellThatItWaits(runbook, "'\(runbook.name)' waits although \(reason): \(why)", until: until)
            self.decide(runbook.decision(.held, at: self.now, "\(reason); \(why)"))
        }
    }

    private mutating func start(_ index: Int, _ parameters: [String: Fact], asking why: String?, _ reason: String) {
        let runbook = self.runbooks[index]
        self.runbooks[index].spend()
        self.holdUntil[runbook.name] = nil
        _ = self.launch(runbook, parameters, for: nil, asking: why, reason)
    }

    /// Asks for a start, unless people must agree first and there is nobody to ask.
    mutating func launch(
        _ runbook: WatchedRunbook,
        _ parameters: [String: Fact],
        for waiting: AlertQueue.Waiting?,
        asking why: String?,
        _ reason: String
    ) -> Bool {
        var plan = runbook.plan
        if let why {
            guard !self.settings.askFrom.isEmpty else {
                let obstacle =
                    "people must agree (\(why)), and the configuration names nobody to ask ('watch: { ask: { from: [role:on_call] } }')"
                self.decide(runbook.decision(.refused, at: self.now, "\(reason); \(obstacle)"))
                self.tellThatItIsRefused(runbook, reason, obstacle)
                return false
            }
            plan = plan.asking(
                self.settings.askFrom,
                for: self.settings.askFor,
                telling: self.settings.channels,
                because: "May '\(plan.title)' start? \(reason). \(self.troubles(of: runbook))Asked because of \(why)."
            )
        }
        self.starting[Start(runbook: runbook.name, subject: waiting?.concern)] = Beginning(
            alert: waiting?.subject,
            locks: runbook.plan.locks.map(\.name),
            isAsked: why != nil
        )
        let asked = why.map { "; people are asked first: \($0)" } ?? ""
        self.decide(runbook.decision(.started, at: self.now, reason + asked))
        self.effects.append(
            .start(
                Launch(
                    plan: plan,
                    parameters: parameters,
                    reason: reason,
                    alert: waiting?.accepted,
                    subject: waiting?.concern
                )
            )
        )
        return true
    }

    /// Which of the runbook's nodes do not serve or cannot be seen, in a sentence each; empty where all serve.
    private func troubles(of runbook: WatchedRunbook) -> String {
        func sentence(_ words: String, _ health: HealthModel.Health) -> String {
            let nodes = runbook.scope.filter { self.health(of: $0) == health }.sorted()
            return nodes.isEmpty ? "" : "\(words): \(nodes.enumeration). "
        }
        return sentence("Not serving", .down) + sentence("Cannot be seen", .unknown)
    }
}
