// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Requests the API versions that the broker supports.
///
/// A broker answers it before any other request.
struct ApiVersionsRequest: KafkaRequest {
    static let api = KafkaAPI.apiVersions
    static let replyLimit = 64 << 10
    private static let finalizedFeaturesTag = 2

    struct Reply: Hashable, Sendable {
        /// The error code.
        ///
        /// ``KafkaErrorCode/unsupportedVersion`` always arrives in the version 0 format.
        var error: KafkaErrorCode
        var versions: [Int16: ClosedRange<Int16>]
        /// The level of each feature that the cluster has finalized.
        var features: [String: Int16] = [:]

        /// Returns the highest version of a request that both sides support.
        func version(of api: KafkaAPI) -> Int16? {
            guard let theirs = self.versions[api.rawValue] else { return nil }
            let highest = min(theirs.upperBound, api.versions.upperBound)
            return highest >= max(theirs.lowerBound, api.versions.lowerBound) ? highest : nil
        }
    }

    func write(to writer: inout KafkaWriter, version: Int16) {
        guard version >= 3 else { return }
        // Brokers use these for client metrics, and accept only letters, digits, dots and hyphens.
        writer.write("selfheal")
        writer.write("1")
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        let error = try reader.readErrorCode()
        if error == .unsupportedVersion, version > 0 {
            // Version 0 has no fields after the list, and some brokers leave the list empty.
            var plain = reader.plain
            let versions = try Self.versions(from: &plain)
            reader = plain
            return Reply(error: error, versions: versions)
        }
        let versions = try Self.versions(from: &reader)
        if version >= 1 { try reader.readThrottleTime() }
        var reply = Reply(error: error, versions: versions)
        guard var features = try reader.readTags(keeping: Self.finalizedFeaturesTag) else { return reply }
        for _ in 0..<(try features.readCount(ofAtLeast: 6) ?? 0) {
            let name = try features.readString()
            reply.features[name] = try features.readInt16()
            _ = try features.readInt16()  // lowest level
            try features.skipTags()
        }
        return reply
    }

    private static func versions(
        from reader: inout KafkaReader
    ) throws(KafkaWireError) -> [Int16: ClosedRange<Int16>] {
        let entries = try reader.readList(ofAtLeast: 6) { reader throws(KafkaWireError) in
            let entry = (key: try reader.readInt16(), low: try reader.readInt16(), high: try reader.readInt16())
            try reader.skipTags()
            return entry
        }
        var versions: [Int16: ClosedRange<Int16>] = [:]
        // Ignore an inverted range.
        for entry in entries where entry.low <= entry.high { versions[entry.key] = entry.low...entry.high }
        return versions
    }
}
