// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A stand-in broker's answers to the requests that read or change its ``RecordStore``.
struct RecordResponses {
    /// Produce, Fetch, OffsetCommit, FindCoordinator and CreateTopics, each in one version.
    static let offered: [Int16: ClosedRange<Int16>] = [0: 3...3, 1: 4...4, 8: 2...2, 10: 1...1, 19: 2...2]
    /// The most partitions of a created topic.
    private static let partitionLimit = 64

    let metadata: KafkaResponses
    let store: RecordStore

    private var scene: ScriptedCluster { self.metadata.scene }

    /// Returns `nil` for a version that is not offered, on which Kafka closes the connection.
    func body(_ call: KafkaCall) -> [UInt8]? {
        guard Self.offered[call.api]?.contains(call.version) == true else { return nil }
        var request = KafkaRequestReader(call.body, isFlexible: false)
        var answer = KafkaBytes()
        switch call.api {
        case 0: self.produce(by: call.client, &request, &answer)
        case 1: self.fetch(&request, &answer)
        case 8: self.commit(&request, &answer)
        case 10: self.coordinator(&answer)
        default: self.createTopics(&request, &answer)
        }
        return answer.bytes
    }

    /// Walks a request's topics and partitions, and mirrors their structure in the answer.
    private func eachPartition(
        _ request: inout KafkaRequestReader,
        _ answer: inout KafkaBytes,
        _ body: (String, Int32, inout KafkaRequestReader, inout KafkaBytes) -> Void
    ) {
        let topics = request.boundedCount()
        answer.add(count: topics)
        for _ in 0..<topics {
            let (topic, partitions) = (request.text() ?? "", request.boundedCount())
            answer.add(text: topic)
            answer.add(count: partitions)
            for _ in 0..<partitions {
                let index = request.number(Int32.self)
                answer.add(index)
                body(topic, index, &request, &answer)
            }
        }
    }

    private func partition(_ topic: String, _ index: Int32) -> ScriptedCluster.Partition? {
        self.scene.topics[topic].flatMap { $0.indices.contains(Int(index)) ? $0[Int(index)] : nil }
    }

    /// Returns UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER or no error.
    private func leaderError(_ topic: String, _ index: Int32) -> Int16 {
        self.partition(topic, index).map { $0.leader == self.metadata.id ? 0 : 6 } ?? 3
    }

    private func produce(by client: String, _ request: inout KafkaRequestReader, _ answer: inout KafkaBytes) {
        _ = request.text()
        let needsAll = request.number(Int16.self) == -1
        request.skip(4)
        self.eachPartition(&request, &answer) { topic, index, request, answer in
            let records = LabRecordBatch.decode(request.bytes(request.count()))
            var (error, offset) = (self.leaderError(topic, index), Int64?.none)
            if self.store.isFenced, client != LabMirror.clientID {
                error = 29  // TOPIC_AUTHORIZATION_FAILED
            } else if error == 0, needsAll,
                self.partition(topic, index)?.inSync.count ?? 0 < self.scene.minInSync[topic] ?? 1
            {
                error = 19  // NOT_ENOUGH_REPLICAS
            } else if error == 0 {
                offset = records.flatMap { self.store.append($0, to: topic, index) }
                // CORRUPT_MESSAGE and KAFKA_STORAGE_ERROR.
                error = records == nil ? 2 : offset == nil ? 56 : 0
            }
            answer.add(error)
            answer.add(offset ?? -1, Int64(-1))
        }
        answer.add(Int32(0))
    }

    private func fetch(_ request: inout KafkaRequestReader, _ answer: inout KafkaBytes) {
        request.skip(17)
        answer.add(Int32(0))
        self.eachPartition(&request, &answer) { topic, index, request, answer in
            let offset = request.number(Int64.self)
            request.skip(4)
            let error = self.leaderError(topic, index)
            let (batches, end) = error == 0 ? self.store.read(topic, index, from: offset) : ([], -1)
            // 1 is OFFSET_OUT_OF_RANGE.
            answer.add(batches == nil ? 1 : error)
            answer.add(end, end)
            answer.add(count: -1)
            answer.add(count: batches?.count ?? 0)
            answer.add(raw: batches ?? [])
        }
    }

    private func commit(_ request: inout KafkaRequestReader, _ answer: inout KafkaBytes) {
        let group = request.text() ?? ""
        request.skip(4)
        _ = request.text()
        request.skip(8)
        self.eachPartition(&request, &answer) { topic, index, request, answer in
            let offset = request.number(Int64.self)
            _ = request.text()
            let error: Int16 =
                if !RecordStore.isValid(group) {
                    24  // INVALID_GROUP_ID
                } else if self.scene.alive.first != self.metadata.id {
                    16  // NOT_COORDINATOR
                } else if self.store.hasMembers(group) {
                    25  // UNKNOWN_MEMBER_ID
                } else if self.partition(topic, index) == nil {
                    3  // UNKNOWN_TOPIC_OR_PARTITION
                } else {
                    self.store.commit([topic: [index: offset]], for: group) ? 0 : 56
                }
            answer.add(error)
        }
    }

    /// The live broker with the lowest id coordinates every group.
    private func coordinator(_ answer: inout KafkaBytes) {
        let id = self.scene.alive.first ?? -1
        let place = self.metadata.places[id]
        answer.add(Int32(0))
        // 15 is COORDINATOR_NOT_AVAILABLE.
        answer.add(Int16(place == nil ? 15 : 0))
        answer.add(text: nil)
        answer.add(id)
        answer.add(text: place?.host ?? "")
        answer.add(Int32(place?.port ?? 0))
    }

    private func createTopics(_ request: inout KafkaRequestReader, _ answer: inout KafkaBytes) {
        let count = request.boundedCount()
        answer.add(Int32(0))
        answer.add(count: count)
        for _ in 0..<count {
            let (name, partitions) = (request.text() ?? "", Int(request.number(Int32.self)))
            request.skip(2)
            for _ in 0..<request.boundedCount() {
                request.skip(4)
                request.skip(4 * request.boundedCount())
            }
            for _ in 0..<2 * request.boundedCount() { _ = request.text() }
            let error: Int16 =
                if !RecordStore.isValid(name) {
                    17  // INVALID_TOPIC_EXCEPTION
                } else if !(1...Self.partitionLimit).contains(partitions) {
                    37  // INVALID_PARTITIONS
                } else {
                    // 36 is TOPIC_ALREADY_EXISTS.
                    self.scene.topics[name] == nil && self.store.create(name, partitions: partitions) ? 0 : 36
                }
            answer.add(text: name)
            answer.add(error)
            answer.add(text: nil)
        }
    }
}

extension StandInSetting {
    /// Answers any request of a client, with the stored records and offsets where it needs them.
    func respond(to call: KafkaCall, versions: [Int16: ClosedRange<Int16>]) -> [UInt8]? {
        let store = RecordStore(directory: self.directory)
        var answers = self.answers(versions: versions.merging(RecordResponses.offered) { first, _ in first })
        switch call.api {
        case _ where RecordResponses.offered[call.api] != nil:
            return RecordResponses(metadata: answers, store: store).body(call)
        case 2:  // ListOffsets
            for (topic, partitions) in answers.scene.topics {
                for index in partitions.indices where partitions[index].leader == self.id {
                    let times = store.times(topic, Int32(index))
                    answers.scene.topics[topic]?[index].records = times.enumerated().map { (Int64($0), $1) }
                    answers.scene.topics[topic]?[index].end = Int64(times.count)
                }
            }
        case 9, 16:  // OffsetFetch and ListGroups
            let coordinator = answers.scene.alive.first ?? -1
            answers.scene.groups = store.groups.mapValues { (coordinator, $0) }
            answers.scene.emptyGroups = Set(answers.scene.groups.keys.filter { !store.hasMembers($0) })
        default: break
        }
        return answers.body(call.api, call.version, call.body)
    }
}
