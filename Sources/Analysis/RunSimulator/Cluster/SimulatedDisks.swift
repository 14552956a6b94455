// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KafkaAssessment
package import RunPlan

// The readings that the simulator and the verifier give to the assessment about disks that lack committed records.

extension ReplicaLog {
    /// Returns a broker's logs of these partitions, each of which has committed 100 records.
    package static func simulated(_ partitions: [Int], isShort: Bool) -> [String: ReplicaLog] {
        let log = ReplicaLog(end: isShort ? 35 : 100, checkpoint: 100)
        return Dictionary(uniqueKeysWithValues: partitions.map { ("\(BrokerGroup.topic)-\($0)", log) })
    }
}

extension KafkaObservations {
    /// Compares the voters with a record that the daemon has seen committed, and with the one that they report now.
    package mutating func remember(_ committed: QuorumPosition?, reported: QuorumPosition? = nil) {
        var history = QuorumHistory(committed: committed)
        history.take(self, committed: reported)
        self.history = history
    }
}
