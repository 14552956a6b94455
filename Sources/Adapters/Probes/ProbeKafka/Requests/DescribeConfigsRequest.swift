// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Requests the settings of topics or of the broker itself.
struct DescribeConfigsRequest: KafkaRequest {
    static let api = KafkaAPI.describeConfigs

    enum Resource: Hashable, Sendable {
        case topic(String)
        /// A broker's settings.
        ///
        /// Only that broker answers, and any other returns an error.
        case broker(Int32)
    }

    struct Answer: Hashable, Sendable {
        var name: String
        var error: KafkaErrorCode
        var values: [String: String]
        /// The keys that are set dynamically for this one topic or broker, even if Kafka hides their values.
        var ownDynamicKeys: Set<String> = []
    }

    /// The source of a resource's own dynamic settings, by its type: topic or broker.
    ///
    /// A topic can inherit those of a broker.
    private static let ownSources: [Int8: Int8] = [2: 1, 4: 2]

    var resources: [Resource]
    var keys: [String]

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.writeList(self.resources) { writer, resource in
            switch resource {
            case .topic(let name):
                writer.write(Int8(2))
                writer.write(name)
            case .broker(let id):
                writer.write(Int8(4))
                writer.write("\(id)")
            }
            writer.writeList(self.keys) { writer, key in writer.write(key) }
            writer.writeTags()
        }
        if version >= 1 { writer.write(false) }  // synonyms
        if version >= 3 { writer.write(false) }  // documentation
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> [Answer] {
        try reader.readThrottleTime()
        let answers = try reader.readList(ofAtLeast: 6) { reader throws(KafkaWireError) in
            let error = try reader.readErrorCode()
            try reader.skipString()  // error message
            let ownSource = Self.ownSources[try reader.readInt8()]
            let name = try reader.readString()
            var answer = Answer(name: name, error: error, values: [:])
            for _ in 0..<(try reader.readCount(ofAtLeast: 5) ?? 0) {
                let key = try reader.readString()
                let value = try reader.readNullableString()
                let source = try Self.readSource(from: &reader, version)
                guard self.keys.contains(key) else { continue }
                answer.values[key] = value
                if let source, source == ownSource { answer.ownDynamicKeys.insert(key) }
            }
            try reader.skipTags()
            return answer
        }
        try reader.skipTags()
        return answers
    }

    /// Reads the fields that follow a setting's value, and returns its source, which version 0 lacks.
    private static func readSource(from reader: inout KafkaReader, _ version: Int16) throws(KafkaWireError) -> Int8? {
        _ = try reader.readBool()  // read-only
        let source = try reader.readInt8()  // in version 0, whether it is the default
        _ = try reader.readBool()  // sensitive
        if version >= 1 {
            for _ in 0..<(try reader.readCount(ofAtLeast: 3) ?? 0) {
                try reader.skipString()
                try reader.skipString()
                _ = try reader.readInt8()
                try reader.skipTags()
            }
        }
        if version >= 3 {
            _ = try reader.readInt8()
            try reader.skipString()
        }
        try reader.skipTags()
        return version >= 1 ? source : nil
    }
}
