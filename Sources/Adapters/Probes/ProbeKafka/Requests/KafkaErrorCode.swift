// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A Kafka protocol error code, named as in Kafka's documentation.
package struct KafkaErrorCode: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    package var rawValue: Int16

    package init(rawValue: Int16) {
        self.rawValue = rawValue
    }

    package static let none = Self(rawValue: 0)
    package static let unknownTopicOrPartition = Self(rawValue: 3)
    package static let leaderNotAvailable = Self(rawValue: 5)
    package static let notLeaderOrFollower = Self(rawValue: 6)
    package static let coordinatorLoadInProgress = Self(rawValue: 14)
    package static let coordinatorNotAvailable = Self(rawValue: 15)
    package static let notCoordinator = Self(rawValue: 16)
    package static let notEnoughReplicas = Self(rawValue: 19)
    package static let notEnoughReplicasAfterAppend = Self(rawValue: 20)
    package static let unknownMemberID = Self(rawValue: 25)
    package static let topicAuthorizationFailed = Self(rawValue: 29)
    package static let groupAuthorizationFailed = Self(rawValue: 30)
    package static let clusterAuthorizationFailed = Self(rawValue: 31)
    package static let unsupportedVersion = Self(rawValue: 35)
    package static let topicAlreadyExists = Self(rawValue: 36)
    package static let invalidReplicationFactor = Self(rawValue: 38)
    package static let invalidRequest = Self(rawValue: 42)
    package static let policyViolation = Self(rawValue: 44)
    package static let transactionalIDAuthorizationFailed = Self(rawValue: 53)

    /// Whether the user lacks a right.
    package var isDenial: Bool {
        [
            .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
            .transactionalIDAuthorizationFailed,
        ].contains(self)
    }
    package static let securityDisabled = Self(rawValue: 54)
    package static let unsupportedCompressionType = Self(rawValue: 76)
    package static let transactionalIDNotFound = Self(rawValue: 105)

    private static let names: [Int16: String] = [
        -1: "UNKNOWN_SERVER_ERROR", 0: "NONE", 1: "OFFSET_OUT_OF_RANGE", 3: "UNKNOWN_TOPIC_OR_PARTITION",
        5: "LEADER_NOT_AVAILABLE", 6: "NOT_LEADER_OR_FOLLOWER", 7: "REQUEST_TIMED_OUT", 8: "BROKER_NOT_AVAILABLE",
        9: "REPLICA_NOT_AVAILABLE", 13: "NETWORK_EXCEPTION", 14: "COORDINATOR_LOAD_IN_PROGRESS",
        15: "COORDINATOR_NOT_AVAILABLE", 16: "NOT_COORDINATOR", 17: "INVALID_TOPIC_EXCEPTION",
        29: "TOPIC_AUTHORIZATION_FAILED", 30: "GROUP_AUTHORIZATION_FAILED", 31: "CLUSTER_AUTHORIZATION_FAILED",
        33: "UNSUPPORTED_SASL_MECHANISM", 34: "ILLEGAL_SASL_STATE", 58: "SASL_AUTHENTICATION_FAILED",
        35: "UNSUPPORTED_VERSION", 41: "NOT_CONTROLLER", 42: "INVALID_REQUEST", 43: "UNSUPPORTED_FOR_MESSAGE_FORMAT",
        56: "KAFKA_STORAGE_ERROR", 69: "GROUP_ID_NOT_FOUND", 72: "LISTENER_NOT_FOUND", 74: "FENCED_LEADER_EPOCH",
        75: "UNKNOWN_LEADER_EPOCH", 78: "OFFSET_NOT_AVAILABLE", 89: "THROTTLING_QUOTA_EXCEEDED",
        19: "NOT_ENOUGH_REPLICAS", 20: "NOT_ENOUGH_REPLICAS_AFTER_APPEND", 24: "INVALID_GROUP_ID",
        25: "UNKNOWN_MEMBER_ID", 27: "REBALANCE_IN_PROGRESS", 36: "TOPIC_ALREADY_EXISTS",
        38: "INVALID_REPLICATION_FACTOR", 44: "POLICY_VIOLATION", 76: "UNSUPPORTED_COMPRESSION_TYPE",
        53: "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", 105: "TRANSACTIONAL_ID_NOT_FOUND",
        114: "MISMATCHED_ENDPOINT_TYPE", 115: "UNSUPPORTED_ENDPOINT_TYPE",
    ]

    package var description: String {
        Self.names[self.rawValue] ?? "error \(self.rawValue)"
    }
}
