// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The Kafka part of a lab's status: controllers, replication and clients.
package struct KafkaStatus: Hashable, Sendable {
    package struct Controller: Hashable, Sendable {
        package var name: String
        package var address: String
        package var process: ProcessState
        package var sshd: ProcessState
        /// `nil` if it did not answer.
        package var leads: Bool?

        var says: String { self.leads.map { $0 ? "leader" : "not leader" } ?? "no answer" }
    }

    package var mode: KafkaSetup.Mode
    package var controllers: [Controller]
    /// Each broker's view, in the order of the brokers; `nil` if it did not answer.
    package var views: [BrokerMetadata?]
    /// The producer and the consumer, if they are not running.
    package var stoppedClients: [Service]

    /// Whether a controller leads and a majority answers.
    package var hasLeader: Bool {
        self.controllers.contains { $0.leads == true } && self.answering > self.controllers.count / 2
    }

    var answering: Int { self.controllers.count { $0.leads != nil } }
    var respondingBrokers: Int { self.views.count { $0 != nil } }

    /// The worst view counts, because a broker that is cut off keeps an old one.
    package var underReplicated: Int? { self.views.compactMap { $0?.underReplicated }.max() }
    package var offline: Int? { self.views.compactMap { $0?.offline }.max() }
    var registered: Int { self.views.compactMap { $0?.brokers }.min() ?? 0 }

    /// Everything that keeps the cluster from being healthy.
    var problems: [String] {
        var problems = self.controllers.filter { $0.leads == nil || !$0.sshd.isRunning }.map {
            "controller \($0.name) is not responding"
        }
        let answering = self.respondingBrokers
        if answering < self.views.count {
            problems.append("\(answering) of \(self.views.count) brokers are responding")
        } else if self.registered < self.views.count {
            problems.append("\(self.registered) of \(self.views.count) brokers are registered")
        }
        if let count = self.underReplicated, count > 0 {
            problems.append("\(count) partitions are under-replicated")
        }
        if let count = self.offline, count > 0 {
            problems.append("\(count) partitions are offline")
        }
        return problems + self.stoppedClients.map { "the \($0.rawValue) is not running" }
    }

    var summary: String {
        let partitions = self.views.compactMap { $0?.partitions }.max() ?? 0
        return "\(self.registered) brokers, \(partitions) partitions in sync"
    }
}
