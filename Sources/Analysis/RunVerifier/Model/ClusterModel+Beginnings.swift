// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// Initial states of Kafka that the states of single nodes cannot express.
extension ClusterModel {
    /// The same state with the controllers cut from each other, if every node is up in it.
    func withIsolatedControllers(_ world: AbstractCluster) -> AbstractCluster? {
        guard self.controllers.count > 1, self.kinds.indices.allSatisfy({ world[$0].isLively }) else {
            return nil
        }
        var world = world
        self.strike(.splitsControllers, at: self.controllers[0], in: &world)
        return world
    }

    /// Returns one variant of the state for each broker with the given problem, if all brokers are up and there is a
    /// quorum.
    func withEachBroker(
        _ world: AbstractCluster,
        _ state: KafkaAssumptions.FullDisk.State,
        isFull: Bool
    ) -> [AbstractCluster] {
        guard self.hasLeaders(world), self.brokers.allSatisfy({ world[$0].isLively }) else {
            return []
        }
        return self.brokers.map { index in
            var world = world
            world[index].isDiskFull = isFull
            world[index].hasOfflineDirectory = state == .offline
            world[index].phase = state == .dead ? .down : .up
            world[index].isListed = state != .dead
            self.settle(&world)
            return world
        }
    }
}
