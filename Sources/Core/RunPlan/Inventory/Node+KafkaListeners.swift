// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The Kafka listeners of a node.
extension Node {
    /// The name of the port on which a KRaft controller listens; `nil` if the node is no controller or that port is not configured.
    ///
    /// A dedicated controller has one listener, so it may have any of the usual names.
    package var controllerPortName: String? {
        guard self.has(.kraftController) else {
            return nil
        }
        let names = self.has(.kafkaBroker) ? ["controller"] : ["controller", "broker", "main"]
        return names.first { self.ports[$0] != nil }
    }

    /// Whether it is a broker, a KRaft controller or a ZooKeeper member.
    package var isKafkaServer: Bool {
        self.has(.kafkaBroker) || self.has(.kraftController) || self.has(.zookeeper)
    }

    /// Whether it is a dedicated controller without a configured listener, whose state only the brokers can report.
    package var isControllerWithoutPort: Bool {
        self.has(.kraftController) && !self.has(.kafkaBroker) && self.controllerPortName == nil
    }

    /// Whether a `kafka` probe with these questions is about the node's controller.
    ///
    /// A combined node is also a broker.
    package func isProbedAsController(asking questions: [KafkaProbeSpec]) -> Bool {
        self.has(.kraftController)
            && (!self.has(.kafkaBroker) || questions.allSatisfy { $0 == .quorum })
    }

    /// The name of the port that a `kafka` probe with these questions connects to.
    package func kafkaPortName(asking questions: [KafkaProbeSpec]) -> String {
        (self.isProbedAsController(asking: questions) ? self.controllerPortName : nil) ?? "broker"
    }
}
