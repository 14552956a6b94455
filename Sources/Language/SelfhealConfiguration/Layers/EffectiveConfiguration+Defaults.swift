// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import WatchSettings

/// Adds the default values.
extension EffectiveConfiguration {
    mutating func addDefaults(of configuration: SelfhealConfiguration) {
        self.root.add(.scalar(.string(configuration.inventory.clusterName), .default), at: ["cluster", "name"])
        self.addDefaults(SelfhealConfiguration.keys.values(of: configuration), at: [])
        self.addConsequences(of: configuration)
        let paths = [["cluster"]] + (configuration.inventory.clusters ?? []).map { ["clusters", $0.key] }
        for (path, list) in paths.flatMap({ path in NodeList.all.map { (path, $0) } }) {
            self.root.changeElements(at: (path + [list.key])[...]) { node in
                if let port = list.defaultPort, node["ports"]?[list.portName] == nil {
                    node.add(.scalar(port.settingJSON, .default), at: ["port"])
                }
                if list.role == .zookeeper {
                    node.add(.scalar(KeyTable.node.defaultValue(of: "voter"), .default), at: ["voter"])
                }
            }
        }
    }

    private mutating func addDefaults(_ values: JSON, at path: [String]) {
        guard let members = values.members else {
            let list = values.arrayValue.map { Value.list($0.map { .scalar($0, .default) }) }
            return self.root.add(list ?? .scalar(values, .default), at: path[...])
        }
        for member in members {
            self.addDefaults(member.value, at: path + [member.name])
        }
    }

    /// Adds the values that follow from other tools' keys, replacing the written ones.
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
                .string("\(max(watch.cooldown, watch.minCooldown))")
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

    /// Adds a value unless the key or one of its aliases is present.
    ///
    /// With `replacing`, it overwrites the value.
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
