// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The results that the simulator and the verifier use in place of a real server's.
package struct ProbeSamples: Sendable {
    /// The text by which an answer in a scenario names the probes that it applies to.
    package enum Subject: Sendable {
        /// The value of one argument.
        case argument(String)
        /// A text that is made from several arguments, and its description.
        case composed(String, @Sendable (ProbeCall<String>) -> String)
    }

    package var subject = Subject.argument("port")
    /// Whether the server is the node's own process, so that it refuses connections while the simulated node is down.
    package var followsProcess = false
    /// One result for each state of the server, the usual state first.
    ///
    /// The verifier tries each of them, and varies their numbers.
    package var results: [[String: Fact]] = []
    /// Sets the fields that follow from the others.
    var derive: @Sendable (inout [String: Fact]) -> Void = { _ in }

    /// Completes some fields to a result, with the first sample that agrees best with them.
    package func result(with given: [String: Fact]) -> [String: Fact] {
        let scores = self.results.map { sample in
            given.count { sample[$0.key] != nil } + given.count { sample[$0.key] == $0.value }
        }
        let closest = scores.max().flatMap(scores.firstIndex).map { self.results[$0] } ?? [:]
        var facts = closest.merging(given) { _, given in given }
        self.derive(&facts)
        return facts
    }
}
