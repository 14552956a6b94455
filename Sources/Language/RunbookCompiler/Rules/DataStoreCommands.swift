// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The known effects of the tools of etcd, Redis, PostgreSQL, Ceph and Consul.
///
/// Each counts only as a change, so that it cannot pass for a reading; the author declares anything stronger.
enum DataStoreCommands {
    private static let redis = [
        "set", "del", "flushall", "flushdb", "replicaof", "slaveof", "failover", "shutdown", "config set",
        "client pause",
        "client kill", "cluster forget", "cluster reset",
    ]

    /// The subcommands that change something, by program.
    private static let changes: [String: [String]] = [
        "etcdctl": [
            "member add", "member remove", "member update", "member promote", "put", "del", "compaction", "defrag",
            "move-leader", "alarm disarm",
        ],
        "redis-cli": redis, "valkey-cli": redis,
        "pg_ctl": ["promote", "stop", "restart", "start", "reload"],
        "patronictl": ["switchover", "failover", "restart", "reinit", "pause", "resume", "remove"],
        "ceph": ["osd set", "osd unset", "osd out", "osd in", "osd down", "osd rm", "osd purge", "osd destroy"],
        "consul": ["leave", "force-leave", "kv put", "kv delete", "raft remove-peer"],
    ]

    /// Subcommands after which a word from ``changes`` is only a name.
    private static let readings: Set<String> = ["get", "help", "exists", "type", "--help", "acl", "command"]

    static let programs = Set(changes.keys)

    static func effect(of program: String, _ arguments: [String]) -> (effect: EffectClass, argument: String?)? {
        let words = arguments.map { $0.lowercased() }.prefix { !self.readings.contains($0) }
        let phrases = Set(words + zip(words, words.dropFirst()).map { "\($0) \($1)" })
        return self.changes[program]?.first(where: phrases.contains).map { (.changes, $0) }
    }
}
