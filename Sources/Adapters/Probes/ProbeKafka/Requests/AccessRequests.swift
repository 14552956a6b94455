// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover

/// Lists the ACLs that allow clients to read or write.
struct DescribeACLsRequest: KafkaRequest {
    static let api = KafkaAPI.describeACLs

    private static let resources: [Int8: ClientAccess.Rule.Resource] = [2: .topic, 3: .group, 5: .transactionalID]
    private static let operations: [Int8: ClientAccess.Rule.Operation] = [2: .all, 3: .read, 4: .write]
    private static let (any, allow, prefixed): (Int8, Int8, Int8) = (1, 3, 4)

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(Self.any)  // the resource's type
        writer.write(String?.none)  // its name
        writer.write(Self.any)  // the kind of pattern
        writer.write(String?.none)  // the principal
        writer.write(String?.none)  // the host
        writer.write(Self.any)  // the operation
        writer.write(Self.allow)
    }

    func read(
        from reader: inout KafkaReader,
        version: Int16
    ) throws(KafkaWireError) -> (error: KafkaErrorCode, rules: [ClientAccess.Rule]) {
        try reader.readThrottleTime()
        let error = try reader.readErrorCode()
        try reader.skipString()  // error message
        var rules: [ClientAccess.Rule] = []
        for _ in 0..<(try reader.readCount(ofAtLeast: 8) ?? 0) {
            let (type, name, pattern) = (try reader.readInt8(), try reader.readString(), try reader.readInt8())
            for _ in 0..<(try reader.readCount(ofAtLeast: 6) ?? 0) {
                let principal = try reader.readString()
                try reader.skipString()  // host
                let code = try reader.readInt8()
                _ = try reader.readInt8()  // permission
                if let resource = Self.resources[type], let operation = Self.operations[code] {
                    rules.append(
                        ClientAccess.Rule(principal, may: operation, resource, name, isPrefix: pattern == Self.prefixed)
                    )
                }
            }
        }
        return (error, rules)
    }
}

/// Lists the users that have a SCRAM password.
struct DescribeUsersRequest: KafkaRequest {
    static let api = KafkaAPI.describeUserScramCredentials

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.writeList([String]?.none) { _, _ in }  // all users
        writer.writeTags()
    }

    func read(
        from reader: inout KafkaReader,
        version: Int16
    ) throws(KafkaWireError) -> (error: KafkaErrorCode, users: [String]) {
        try reader.readThrottleTime()
        let error = try reader.readErrorCode()
        try reader.skipString()  // error message
        let users = try reader.readList(ofAtLeast: 6) { reader throws(KafkaWireError) in
            let name = try reader.readString()
            _ = try reader.readErrorCode()
            try reader.skipString()
            for _ in 0..<(try reader.readCount(ofAtLeast: 6) ?? 0) {
                try reader.skip(5)  // mechanism and iterations
                try reader.skipTags()
            }
            try reader.skipTags()
            return name
        }
        try reader.skipTags()
        return (error, users)
    }
}
