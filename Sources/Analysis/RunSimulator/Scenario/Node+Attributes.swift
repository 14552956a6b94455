// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
package import RunPlan
import RunVocabulary

extension Node {
    /// Adds a scenario's labels and ports, and a tcp monitor if the node's role has no monitor of its own.
    func configured(by attributes: Scenario.NodeAttributes) -> Node {
        var node = self
        node.labels = attributes.labels
        node.cluster = attributes.cluster
        node.ports.merge(attributes.ports ?? [:]) { _, given in given }
        if node.monitor == nil, attributes.isMonitored {
            node.monitor = .tcp(port: "main")
        }
        return node
    }
}

/// Rules for probes that the simulator and the verifier share.
extension ProbeRequest.Question {
    /// The result of a probe that names a port which the node does not have; `nil` if it has the port.
    package func missingPortFacts(on node: Node) -> [String: Fact]? {
        let port: String? =
            switch self {
            case .tcp(let port): port
            case .http(_, let port, _): port
            case .generic(let call): call.port
            case .zookeeper, .kafka, .ssh: nil
            }
        guard let port, node.port(named: port) == nil else {
            return nil
        }
        return ["problem": .string("\(node.name) \(ProblemPhrase.noPort) '\(port)'")]
    }

    /// Whether the server is a node's own process, which refuses connections while it is down.
    package var followsProcess: Bool {
        switch self {
        case .http: true
        case .generic(let call): call.descriptor.samples.followsProcess
        case .tcp, .zookeeper, .kafka, .ssh: false
        }
    }

    package func isServed(by node: Node) -> Bool {
        self.followsProcess && self.asks(node)
    }

    package static let refusedFacts: [String: Fact] = [
        "answered": .bool(false), "problem": .string("connection refused"),
    ]
}
