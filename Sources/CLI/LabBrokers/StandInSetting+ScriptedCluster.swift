// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension StandInSetting {
    /// The topics of a lab, and how many partitions each has.
    private static let topics: [(name: String, partitions: Int)] = [("orders", 6), ("payments", 4)]

    /// Every partition with its replicas, and the index of the log directory that holds it on each of them.
    var assignments: [(topic: String, index: Int, replicas: [Int32], directory: Int)] {
        self.assign(Self.topics)
    }

    private func assign(
        _ topics: [(name: String, partitions: Int)]
    ) -> [(topic: String, index: Int, replicas: [Int32], directory: Int)] {
        let brokers = self.places.keys.sorted()
        return topics.flatMap { topic in
            (0..<topic.partitions).map { index in
                let replicas = (0..<min(3, brokers.count)).map { brokers[(index + $0) % brokers.count] }
                return (topic.name, index, replicas, index % max(1, self.logDirectories.count))
            }
        }
    }

    /// The settings that a real server would have in its properties file.
    private var properties: [String: String] {
        var values = ["log.dirs": self.logDirectories.joined(separator: ",")]
        values["metadata.log.dir"] = self.metadataDirectory
        if self.isKRaft {
            let voters = self.voters.sorted { $0.key < $1.key }.map { "\($0.key)@\($0.value.host):\($0.value.port)" }
            values["controller.quorum.voters"] = voters.joined(separator: ",")
            values["controller.listener.names"] = "CONTROLLER"
        } else {
            values["zookeeper.connect"] = self.zooKeepers.map { "\($0.host):\($0.port)" }.joined(separator: ",")
            values["zookeeper.session.timeout.ms"] = "\(Int(self.timing.session / .milliseconds(1)))"
        }
        return values
    }

    /// The answers that follow from the published metadata.
    ///
    /// A replica is in sync if its broker is registered and its log directory is online, and the first such replica leads.
    func answers(versions: [Int16: ClosedRange<Int16>]) -> KafkaResponses {
        let view = self.hall.view
        var scene = ScriptedCluster(alive: view.brokers.keys.sorted(), controller: view.controller)
        scene.clusterID = self.clusterID
        scene.serverSettings[self.id] = self.properties
        if self.isKRaft {
            let running = self.hall.running(voters: self.voters.keys)
            scene.controller = self.hall.leader(of: self.voters.keys) ?? -1
            scene.voters = self.voters.keys.sorted().map { ($0, running.contains($0) ? 0 : 60_000) }
        }
        let created = RecordStore(directory: self.directory).createdTopics
        for (topic, _, replicas, directory) in self.assign(Self.topics + created) {
            let failed = replicas.filter { view.brokers[$0]?.contains(directory) == true }
            let online = replicas.filter { view.brokers[$0] != nil && !failed.contains($0) }
            var partition = ScriptedCluster.Partition(
                leader: online.first ?? -1,
                replicas: replicas,
                inSync: online.isEmpty ? Array(replicas.prefix(1)) : online
            )
            // 5 is LEADER_NOT_AVAILABLE.
            partition.error = online.isEmpty ? 5 : 0
            partition.inFailedDirectory = failed
            scene.topics[topic, default: []].append(partition)
            scene.minInSync[topic] = self.minISR
        }
        var answers = KafkaResponses(scene: scene, id: self.id, places: self.places, versions: versions)
        answers.controllerAddresses = self.voters
        return answers
    }
}
