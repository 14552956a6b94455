// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A harmful way of probing Kafka that a test can plant, to show that the models expose it.
///
/// The real probe has none of these defects, and scenario files cannot ask for them.
package enum ProbeDefect: Hashable, Sendable, CaseIterable {
    /// `replication` always sends DescribeConfigs. Without a ZooKeeper quorum, each one blocks a handler thread of the broker.
    case describesConfigsWithoutQuorum
    /// Every KRaft probe depends on DescribeQuorum. Only the leader answers it, and without a leader a broker holds it beyond the timeout.
    case dependsOnDescribeQuorum
    /// The monitor of a controller is its open port.
    case monitorsControllerPort
    /// The inventory lists a combined node only as a broker.
    case omitsCombinedControllers
}
