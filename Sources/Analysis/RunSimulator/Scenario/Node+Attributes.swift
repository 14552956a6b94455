// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
import RunVocabulary

extension Node {
    /// Adds a scenario's labels and ports, and a tcp monitor if the node's role has no monitor of its own.
    func configured(by attributes: Scenario.NodeAttributes) -> Node {
        var node = self
        node.labels = attributes.labels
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
            case .tls(let question): question.port
            case .jmx(let question): question.port
            case .zookeeper, .kafka, .prometheus, .dns, .kubernetes, .ssh: nil
            }
        guard let port, node.port(named: port) == nil else {
            return nil
        }
        return ["problem": .string("\(node.name) has no port '\(port)'")]
    }

    /// Whether this is an HTTP request to the node itself, which refuses it while its process is down.
    package func isHTTP(to node: Node) -> Bool {
        if case .http = self { self.asks(node) } else { false }
    }

    package static let refusedFacts: [String: Fact] = [
        "answered": .bool(false), "problem": .string("connection refused"),
    ]
}
