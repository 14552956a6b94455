// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import WatchSettings

/// Polls the cluster's load if a load rule is configured.
extension ClusterMonitor {
    func readLoad() async {
        while !Task.isCancelled {
            let settings = self.configuration.watch
            if let rule = settings.load {
                var answers: [String: LoadReading.Answer] = [:]
                for query in rule.queries {
                    answers[query] = await self.ask(query, rule, settings.timeout)
                }
                self.inbox.yield(.event(.loadRead(LoadReading(answers, at: self.now))))
            }
            // A load rule that a reload adds takes effect after the same interval.
            try? await Task.sleep(for: .milliseconds(settings.every.count), clock: .continuous)
        }
    }

    private func ask(_ query: String, _ rule: LoadRule, _ timeout: Milliseconds) async -> LoadReading.Answer {
        let question = ProbeRequest.Question.generic(ProbeCall(.prometheus, ["url": rule.url, "query": query]))
        let order = ProbeRequest(question: question, targets: [], timeout: timeout)
        let inventory = self.configuration.inventory
        let facts = await self.engine.probes.probe(order, in: inventory).first?.facts ?? [:]
        if case .double(let value) = facts["value"], !value.isNaN {
            return .number(value)
        }
        if case .string(let problem) = facts["problem"], !problem.isEmpty {
            return .problem(problem)
        }
        return .problem("'\(query)' did not return a single number")
    }
}
