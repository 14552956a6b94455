// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

extension Node {
    /// Returns the node with a monitor named `symptoms`, which the fixture answers.
    func reporting(_ names: [String], every interval: Milliseconds = .seconds(20)) -> Node {
        let unused = CELExpression.parse("false").0.map { Expression($0, place: Place(line: 1, column: 1)) }
        var monitor = NodeMonitor(name: "symptoms", probe: .tcp(port: "app"), every: interval)
        monitor.symptoms = unused.map { value in names.map { Symptom(name: $0, value: value) } }
        var node = self
        node.symptomMonitors = [monitor]
        return node
    }
}

extension MonitorFixture {
    mutating func report(_ symptom: String, _ value: Fact, from nodes: String...) {
        for node in nodes {
            self.symptoms[NodeName(node), default: [:]][Symptom.factName(symptom)] = value
        }
    }
}
