// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// The reply to `INFO`, which has one `name:value` per line.
struct RedisInfo {
    private let values: [Substring: Substring]

    init(_ text: String) {
        self.values = Self.pairs(text.split(whereSeparator: \.isNewline), separator: ":")
    }

    /// The result fields; those that the server did not report are left out.
    var facts: [String: Fact] {
        guard let version = self.values["redis_version"] else {
            return ["problem": .string("not Redis: the reply to INFO has no 'redis_version'")]
        }
        var facts: [String: Fact] = ["problem": .string(""), "version": .string(MetricText.cut(String(version)))]
        facts["loading"] = self.values["loading"].map { .bool($0 != "0") }
        switch self.values["role"] {
        case "master":
            facts["role"] = .string("primary")
            facts["offset"] = Self.offset(self.values["master_repl_offset"]).map { .int($0) }
        case "slave":
            facts["role"] = .string("replica")
            facts["offset"] = Self.offset(self.values["slave_repl_offset"]).map { .int($0) }
            facts["priority"] = self.values["slave_priority"].flatMap { Int64($0) }.map { .int($0) }
            facts["link_up"] = self.values["master_link_status"].map { .bool($0 == "up") }
            if let host = self.values["master_host"], let port = self.values["master_port"] {
                facts["primary_address"] = .string(MetricText.cut("\(WebURL.bracketed(String(host))):\(port)"))
            }
        default:
            // A sentinel has no replication section.
            return facts
        }
        let replicas = self.onlineReplicas
        facts["replicas"] = .int(Int64(replicas.count))
        let offsets = replicas.compactMap { Self.offset($0["offset"]) }
        if let own = Self.offset(self.values["master_repl_offset"]), let slowest = offsets.min(),
            offsets.count == replicas.count
        {
            facts["replica_lag_bytes"] = .int(max(0, own - slowest))
        }
        return facts
    }

    /// The lines such as `slave0:ip=10.0.0.2,port=6379,state=online,offset=98,lag=0`.
    private var onlineReplicas: [[Substring: Substring]] {
        self.values.filter { $0.key.hasPrefix("slave") && Int($0.key.dropFirst("slave".count)) != nil }
            .map { Self.pairs($0.value.split(separator: ","), separator: "=") }
            .filter { $0["state"] == "online" }
    }

    private static func offset(_ text: Substring?) -> Int64? {
        text.flatMap { Int64($0) }.flatMap { $0 >= 0 ? $0 : nil }
    }

    private static func pairs(_ texts: [Substring], separator: Character) -> [Substring: Substring] {
        let pairs = texts.map { $0.split(separator: separator, maxSplits: 1) }.filter { $0.count == 2 }
        return Dictionary(pairs.map { ($0[0], $0[1]) }) { first, _ in first }
    }
}
