// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The requests that a degraded cluster does not answer, and Kafka 3.9's error responses to them.
extension KafkaCall {
    static let describeConfigs: Int16 = 32
    static let listReassignments: Int16 = 46
    static let describeQuorum: Int16 = 55

    /// Whether this is a DescribeConfigs request that names a topic.
    var asksForTopicSettings: Bool {
        guard self.api == Self.describeConfigs else {
            return false
        }
        var words = KafkaRequestReader(self.body, isFlexible: KafkaResponses.isFlexible(self.api, self.version))
        words.tags()
        for _ in 0..<min(max(0, words.count()), self.body.count) {
            // Resource type 2 is a topic.
            if words.number(Int8.self) == 2 {
                return true
            }
            _ = words.text()
            for _ in 0..<min(max(0, words.count()), self.body.count) { _ = words.text() }
            words.tags()
        }
        return false
    }

    /// REQUEST_TIMED_OUT, for DescribeQuorum or ListPartitionReassignments.
    var timeoutResponse: [UInt8] {
        let isQuorum = self.api == Self.describeQuorum
        var answer = KafkaBytes(isFlexible: true)
        if !isQuorum { answer.add(Int32(0)) }
        answer.add(Int16(7))
        if !isQuorum || self.version >= 2 { answer.add(text: "The request timed out.") }
        answer.add(count: 0)
        if isQuorum, self.version >= 2 { answer.add(count: 0) }
        answer.add(raw: [0])
        return answer.bytes
    }

    /// NOT_LEADER_OR_FOLLOWER for the metadata partition, for DescribeQuorum.
    var notLeaderResponse: [UInt8] {
        var answer = KafkaBytes(isFlexible: true)
        answer.add(Int16(0))
        if self.version >= 2 { answer.add(text: "") }
        answer.add(count: 1)
        answer.add(text: "__cluster_metadata")
        answer.add(count: 1)
        answer.add(Int32(0))
        answer.add(Int16(6))
        if self.version >= 2 { answer.add(text: "This controller is not the leader.") }
        // The leader, its epoch and the high watermark are zero, and there are no voters and no observers.
        answer.add(Int32(0), Int32(0))
        answer.add(Int64(0))
        answer.add(count: 0)
        answer.add(count: 0)
        answer.add(raw: [0, 0])
        if self.version >= 2 { answer.add(count: 0) }
        answer.add(raw: [0])
        return answer.bytes
    }
}
