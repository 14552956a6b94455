// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookYAML

/// Reads `names`, and the keys with which one cluster differs from the others.
extension ConfigurationReader {
    /// The keys of a cluster that override those at the top level.
    static let clusterValueKeys = ["watch", "settings", "defaults", "fixed_parameters", "names"]

    func names(_ reader: inout MappingReader, over outer: NameMap, _ reachable: Reachable) -> NameMap {
        var names = outer
        reader.section("names") { section, key in
            func replacements(_ key: String, _ read: ([Spanned<String>]) -> [String]) -> [String: [String]] {
                let pairs = section.named(key, "a mapping of the names in runbooks to your own") ?? []
                return pairs.reduce(into: [:]) { map, pair in
                    let texts = (pair.value.sequence ?? [pair.value]).compactMap { section.text($0, pair.name.value) }
                    if pair.value.sequence?.isEmpty == true {
                        self.sink.report(
                            .badValue(pair.name.value, "empty", at: pair.value.span, help: "name at least one")
                        )
                    }
                    map[pair.name.value] = texts.isEmpty ? nil : read(texts)
                }
            }
            let channels = replacements("channels") { self.channelNames($0, reachable) }
            let roles = replacements("roles") { texts in
                texts.filter { self.approver(Spanned("role:\($0.value)", at: $0.span), reachable.people) != nil }.map(
                    \.value
                )
            }
            names = outer.overridden(by: NameMap(channels: channels, roles: roles))
            if let name = names.chainedName {
                let help = "map each name directly to its final one"
                self.sink.report(
                    .badValue("names", "used to map a name to '\(name)', which is mapped too", at: key.span, help: help)
                )
            }
        }
        return names
    }

    /// Applies the clusters' own keys, after everything at the top level has been read.
    func addClusterValues(
        _ root: YAMLNode,
        shared: [RunbookListing],
        to site: inout SelfhealConfiguration,
        _ reachable: Reachable
    ) {
        let entries =
            [(nil, root["cluster"])] + (root["clusters"]?.mapping ?? []).map { (String?.some($0.key.text), $0.value) }
        var own: [String: ClusterValues] = [:]
        var listings: [RunbookListing] = []
        for (key, entry) in entries {
            guard let entry, let pairs = entry.mapping?.filter({ Self.clusterValueKeys.contains($0.key.text) }),
                !pairs.isEmpty,
                let name = (try? site.selecting(key))?.inventory.clusterName,
                var reader = MappingReader(
                    YAMLNode(kind: .mapping(pairs), span: entry.span),
                    what: "cluster '\(name)'",
                    keys: .otherCluster,
                    sink: self.sink
                )
            else {
                continue
            }
            var values = site.clusterValues
            let settings = self.givenSettings(&reader)
            values.settings =
                values.settings.filter { old in !settings.contains { $0.name.value == old.name.value } } + settings
            values.defaults += self.givenValues(&reader, areFixed: false)
            values.fixedParameters += self.givenValues(&reader, areFixed: true)
            values.names = self.names(&reader, over: values.names, reachable)
            reader.section("watch") { watch, _ in
                values.channels = watch.texts("channels").map { self.channelNames($0, reachable) } ?? values.channels
                values.approvers = self.entryApprovers(&watch, reachable) ?? values.approvers
                listings += self.listings(&watch, in: name)
            }
            own[name] = values
        }
        guard !own.isEmpty else {
            return
        }
        for cluster in site.clusters {
            site.valuesByCluster[cluster.clusterName] = own[cluster.clusterName] ?? site.clusterValues
        }
        site.clusterValues = site.valuesByCluster[site.inventory.clusterName] ?? site.clusterValues
        site.listings = Dictionary(grouping: shared + listings, by: \.path.value)
        site.add(listings)
    }
}

extension SelfhealConfiguration {
    /// Adds runbooks, each once; one that any list watches is not among the manual ones.
    mutating func add(_ listings: [RunbookListing]) {
        var seen: Set<String> = []
        self.watchedRunbooks = (self.watchedRunbooks + listings.filter(\.isWatched).map(\.path)).filter {
            seen.insert($0.value).inserted
        }
        self.manualRunbooks = (self.manualRunbooks + listings.map(\.path)).filter { seen.insert($0.value).inserted }
    }
}
