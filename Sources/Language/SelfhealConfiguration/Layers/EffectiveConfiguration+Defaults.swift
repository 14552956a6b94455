// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary

/// What nobody wrote, and is so nevertheless.
extension EffectiveConfiguration {
    mutating func addDefaults(of configuration: SelfhealConfiguration) {
        let watch = configuration.watch
        let seconds = { (length: Milliseconds) in JSON.string(length.description) }
        let number = { (value: Int) in JSON.int(Int64(value)) }
        let defaults: [(path: [String], value: JSON)] = [
            (["cluster", "name"], .string(configuration.inventory.clusterName)),
            (["monitoring", "interval"], seconds(watch.every)), (["monitoring", "timeout"], seconds(watch.timeout)),
            (["monitoring", "down_after"], number(watch.downAfter)),
            (["monitoring", "up_after"], number(watch.upAfter)),
            (["watch", "ask", "timeout"], seconds(watch.askFor)), (["watch", "cooldown"], seconds(watch.cooldown)),
            (["watch", "alert_expiry"], seconds(watch.alertExpiry)),
            (["watch", "concurrent_runs"], number(watch.concurrentRuns)),
            (["watch", "panic_threshold"], number(watch.panicThreshold)),
            (["watch", "limit", "runs"], number(watch.limit)),
            (["watch", "limit", "within"], seconds(watch.limitWindow)),
            (["watch", "brake", "ask_after"], number(watch.startsBeforeAsking)),
            (["watch", "brake", "refuse_after"], number(watch.startsBeforeRefusing)),
            (["watch", "brake", "failures"], number(watch.failuresBeforeHolding)),
            (["watch", "brake", "within"], seconds(watch.brakeWindow)),
            (["watch", "flap", "changes"], number(watch.flapChanges)),
            (["watch", "flap", "within"], seconds(watch.flapWindow)),
            (["logging", "level"], .string(configuration.logging.level.rawValue)),
            (["store", "folder"], .string(configuration.storeFolder)),
            (["security", "requester_may_approve"], .bool(configuration.requesterMayApprove)),
            (["security", "speak_for_others"], .bool(configuration.allowsSpeakingForOthers)),
        ]
        for (path, value) in defaults {
            self.root.add(.scalar(value, .default), at: path[...])
        }
        self.addConsequences(of: configuration)
        let lists = [
            ("zookeeper_nodes", 2_181, "client"), ("kafka_brokers", 9_092, "broker"),
            ("kraft_controllers", 9_093, "controller"),
        ]
        for (list, port, portName) in lists {
            self.root.changeElements(at: ["cluster", list]) { node in
                if node["ports"]?[portName] == nil {
                    node.add(.scalar(number(port), .default), at: ["port"])
                }
                if portName == "client" {
                    node.add(.scalar(.bool(true), .default), at: ["voter"])
                }
            }
        }
    }

    /// What comes of other tools' words stands in place of what was written.
    private mutating func addConsequences(of configuration: SelfhealConfiguration) {
        let watch = configuration.watch
        let consequences: [(cause: String, path: [String], value: JSON)] = [
            ("monitoring.high_throughput_mode", ["monitoring", "interval"], .string("\(watch.every)")),
            (
                "monitoring.load_aware_thresholds.network_latency_ms", ["monitoring", "timeout"],
                .string("\(watch.timeout)")
            ),
            ("recovery.max_attempts", ["watch", "brake", "refuse_after"], .int(Int64(watch.startsBeforeRefusing))),
            (
                "recovery.initial_delay_seconds", ["watch", "cooldown"],
                .string("\(max(watch.cooldown, watch.leastCooldown))")
            ),
        ]
        for (cause, path, value) in consequences
        where cause.split(separator: ".").reduce(Optional(self.root), { $0?[String($1)] }) != nil {
            self.root.add(.scalar(value, Origin(kind: .key, name: cause)), at: path[...], replacing: true)
        }
    }
}

extension EffectiveConfiguration.Value {
    package subscript(_ key: String) -> Self? {
        guard case .mapping(let members) = self else {
            return nil
        }
        return members.first { $0.key == key }?.value
    }

    /// Adds a value where there is none, neither under this name of the key nor under another, or in its place.
    fileprivate mutating func add(_ value: Self, at path: ArraySlice<String>, replacing: Bool = false) {
        guard let key = path.first, case .mapping(var members) = self else {
            return
        }
        let names = [key] + LayerMerge.others(of: key)
        if let index = members.firstIndex(where: { names.contains($0.key) }) {
            members[index].value.add(value, at: path.dropFirst(), replacing: replacing)
            if replacing, path.count == 1 {
                members[index] = EffectiveConfiguration.Member(key: key, value: value)
            }
        } else {
            var inner = value
            for key in path.dropFirst().reversed() {
                inner = .mapping([EffectiveConfiguration.Member(key: key, value: inner)])
            }
            members.append(EffectiveConfiguration.Member(key: key, value: inner))
        }
        self = .mapping(members)
    }

    fileprivate mutating func changeElements(at path: ArraySlice<String>, _ body: (inout Self) -> Void) {
        if let key = path.first, case .mapping(var members) = self,
            let index = members.firstIndex(where: { $0.key == key })
        {
            members[index].value.changeElements(at: path.dropFirst(), body)
            self = .mapping(members)
        } else if path.isEmpty, case .list(var values) = self {
            for index in values.indices {
                body(&values[index])
            }
            self = .list(values)
        }
    }
}
