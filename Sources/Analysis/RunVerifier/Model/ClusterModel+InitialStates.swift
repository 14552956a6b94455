// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// Initial states of Kafka that the states of single nodes cannot express.
extension ClusterModel {
    /// The same state with the controllers cut from each other, if every node is up in it.
    func withIsolatedControllers(_ clusterState: AbstractCluster) -> AbstractCluster? {
        guard self.controllers.count > 1, self.kinds.indices.allSatisfy({ clusterState[$0].isReachable }) else {
            return nil
        }
        var clusterState = clusterState
        self.inject(.splitsControllers, at: self.controllers[0], in: &clusterState)
        return clusterState
    }

    /// Returns one variant of the state for each broker with the given problem, if all brokers are up and there is a
    /// quorum.
    func withEachBroker(
        _ clusterState: AbstractCluster,
        _ state: KafkaAssumptions.FullDisk.State,
        isFull: Bool
    ) -> [AbstractCluster] {
        guard self.hasLeaders(clusterState), self.brokers.allSatisfy({ clusterState[$0].isReachable }) else {
            return []
        }
        return self.brokers.map { index in
            var clusterState = clusterState
            clusterState[index].isDiskFull = isFull
            clusterState[index].hasOfflineDirectory = state == .offline
            clusterState[index].phase = state == .dead ? .down : .up
            clusterState[index].isListed = state != .dead
            self.settle(&clusterState)
            return clusterState
        }
    }
}
