// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// The scenario's scripted answers for probes that the model does not cover.
extension SimulatedCluster {
    /// Returns the latest answer that is in effect.
    ///
    /// `node` is `nil` if the engine itself probes.
    func answer(of node: NodeName?, to question: ProbeRequest.Question) -> Scenario.Answer? {
        let elapsed = self.now.elapsed(since: Instant(milliseconds: 0))
        return self.answers.last { answer in
            answer.from <= elapsed && answer.question.fits(question)
                && (answer.nodes.isEmpty || node.map(answer.nodes.contains) ?? false)
                && self.meets(answer.conditions, node)
        }
    }

    /// The process of the node that a probe connects to; `nil` for other probes and other servers.
    private func server(asked question: ProbeRequest.Question, about target: NodeName?) -> SimulatedProcess? {
        guard question.followsProcess else {
            return nil
        }
        let candidates = target.map { self.inventory[$0].map { [$0] } ?? [] } ?? self.inventory.nodes
        return candidates.first { question.isServed(by: $0) }.flatMap { self.place(of: $0.name) }.map(self.process)
    }

    static let unscripted = Fact.string("the scenario does not give this probe's result; add it under 'answers'")

    /// The facts of a probe that only the scenario can answer.
    package func scriptedFacts(of node: NodeName?, asking question: ProbeRequest.Question) -> [String: Fact] {
        let given = self.answer(of: node, to: question)
        let server = self.server(asked: question, about: node)
        if let server, server.isCut || server.isFrozen {
            return SimulatedProcess.silence
        }
        // An answer for a node that is down stands for another process on its host.
        if let server, server.phase != .up, given?.conditions.contains(.down) != true {
            return ProbeRequest.Question.refusedFacts
        }
        // A scenario that says nothing about a pair of clusters is a site without a coordinator.
        if given == nil, case .generic(let call) = question, call.measuresWrites {
            return ProbeDescriptor.writes()
        }
        guard let answer = given else {
            return ["problem": Self.unscripted].merging(server == nil ? [:] : ["answered": .bool(true)]) { $1 }
        }
        guard !answer.isSilent else {
            return SimulatedProcess.silence
        }
        let heard: [String: Fact] = [
            "answered": .bool(true), "problem": .string(""), "latency": .span(Milliseconds(5)),
        ]
        return heard.merging(answer.facts) { $1 }
    }
}

extension Scenario.Answer.Question {
    fileprivate func fits(_ question: ProbeRequest.Question) -> Bool {
        switch (self, question) {
        case (.ssh(let words), .ssh(let command)): Self.isBeginning(words, of: command)
        case (.http(let place), .http(let url, _, let path)): Self.isPlace(place, of: url ?? path)
        case (.kafka, .kafka): true
        case (.generic(let descriptor, let subject), .generic(let call)):
            descriptor == call.descriptor && subject == call.subject
        default: false
        }
    }
}
