// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource
import RunbookYAML

/// Reads the coordinator of `multi_datacenter.coordination` into the settings of the failover.
extension ConfigurationReader {
    static let coordinationServices = ["consul", "etcd"]

    func coordinator(_ reader: inout MappingReader, _ site: inout SelfhealConfiguration) {
        let (service, url, prefix) = (reader.text("coordination_service"), reader.text("url"), reader.text("prefix"))
        guard let service, Self.coordinationServices.contains(service.value) else {
            if let service {
                self.sink.report(.unusedCoordinator(at: service.span, help: "only consul and etcd are built in"))
            }
            for (key, value) in [("url", url), ("prefix", prefix)] {
                if let value {
                    let help = "add 'coordination_service: consul' or 'coordination_service: etcd'"
                    self.sink.report(.lacking("a coordinator", for: Spanned(key, at: value.span), help: help))
                }
            }
            return
        }
        let members = (url?.value ?? "").split(separator: ",", omittingEmptySubsequences: false).map {
            String($0.drop(while: \.isWhitespace))
        }
        if let url, members.contains(where: { WebURL($0)?.hasUserInfo != false || $0.contains(where: "?# ".contains) })
        {
            let help = "write http(s)://HOST[:PORT][/PATH], and put credentials under 'endpoints'"
            self.sink.report(.badEndpoint("the coordinator's URL is not valid", at: url.span, help: help))
        }
        self.give(service, toSetting: "coordination_service", &site)
        self.give(url, toSetting: "coordination_url", &site)
        self.give(prefix, toSetting: "coordination_prefix", &site)
        if site.watches("multi_dc_failover"), !site.hasBuiltInFailover {
            self.addClusters(reader, site)
            let help =
                "the built-in failover also needs both clusters' brokers under 'clusters'"
            self.sink.report(.unusedCoordinator(by: "'multi_dc_failover'", at: service.span, help: help))
        }
    }

    /// Suggests a cluster for each datacenter that has none; the default cluster becomes the primary.
    private func addClusters(_ reader: MappingReader, _ site: SelfhealConfiguration) {
        guard !site.usesSitePrograms, !site.hasSeveralClusters, let primary = reader.text("primary_dc")?.value,
            let secondary = reader.text("secondary_dc")?.value
        else {
            return
        }
        if site.inventory.clusterName != primary {
            self.additions.add("cluster.name", primary)
        }
        self.additions.add("clusters.secondary.name", secondary)
        self.additions.add("clusters.secondary.kafka_brokers", "[{ name: standby1, host: standby1.example.com }]")
    }

    /// Checks that the built-in failover has two different clusters to switch between.
    func checkDatacenters(_ reader: MappingReader, _ site: SelfhealConfiguration) {
        guard site.hasBuiltInFailover else {
            return
        }
        let names = site.clusters.flatMap { [$0.clusterName, $0.home ?? ""] + $0.nodes.map(\.datacenter) }
        let known = Set(names).subtracting([""]).sorted()
        for key in ["primary_dc", "secondary_dc"] {
            if let name = reader.text(key), !known.contains(name.value) {
                reader.refuse(name, for: key, known: known)
            }
        }
        if let secondary = reader.text("secondary_dc"), secondary.value == reader.text("primary_dc")?.value {
            let help = "it names the same cluster as 'primary_dc'; name the cluster that mirrors it"
            self.sink.report(.lacking("a second cluster", for: Spanned("secondary_dc", at: secondary.span), help: help))
        }
    }

    private func give(_ value: Spanned<String>?, toSetting name: String, _ site: inout SelfhealConfiguration) {
        guard let value else {
            return
        }
        if let first = site.settings.first(where: { $0.name.value == name }) {
            self.sink.report(.sameMeaning(name, "settings.\(name)", at: value.span, first: first.value.span))
        }
        site.settings.append(GivenSetting(name: Spanned(name, at: value.span), value: value))
    }
}
