// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookYAML
import WatchSettings

/// Reads `recovery:` and `multi_datacenter:`, which map other tools' terms to our limits and shipped runbooks.
extension ConfigurationReader {
    /// The steps of `zookeeper_quorum_loss` for rebuilding data, in order.
    private static let emergencyProcedures = [
        "stop_kafka_brokers", "backup_zk_data", "restore_zk_quorum", "validate_cluster_state", "restart_kafka_brokers",
    ]
    /// The checks that `multi_dc_failover` always runs.
    private static let failoverChecks = ["network_connectivity", "data_replication_lag", "consumer_group_state"]

    func recovery(_ root: inout MappingReader, _ site: inout SelfhealConfiguration, _ load: inout LoadSections) {
        root.section("recovery") { recovery, _ in
            // These keys can only tighten our own limits.
            if let attempts = recovery.int("max_attempts") {
                site.watch.startsBeforeRefusing = min(site.watch.startsBeforeRefusing, attempts.value)
            }
            if let delay = recovery.int("initial_delay_seconds") {
                site.watch.minCooldown = .seconds(Int64(delay.value))
            }
            self.adopt(recovery.texts("actions") ?? [], &site)
            self.cascade(&recovery, &site)
            self.quorumLoss(&recovery, site)
            self.loadSensitiveRecovery(&recovery, &load)
        }
    }

    /// Gives the daemon the built-in runbooks that `actions` names, unless it has a runbook of that name already.
    private func adopt(_ actions: [Spanned<String>], _ site: inout SelfhealConfiguration) {
        let missing = actions.filter { !site.watches($0.value) }
        for action in missing {
            let path = Spanned(BuiltinPath.prefix + action.value, at: action.span)
            let root = (try? self.sources.read(path.value).get()).flatMap {
                YAMLDocument.parse(path: path.value, bytes: $0).root
            }
            // An unknown name is reported with the other watched runbooks that cannot be read.
            if root == nil || root?["triggers"] != nil {
                site.watchedRunbooks.append(path)
            } else if !site.manualRunbooks.contains(where: { $0.value == path.value }) {
                site.manualRunbooks.append(path)
            }
        }
        // No trigger can supply the playbook, so the runbook would stop at every start.
        for action in missing
        where action.value == "ansible"
            && !site.defaults.contains(where: { $0.runbook.value == "ansible" && $0.name.value == "playbook" })
        {
            self.additions.add("defaults.ansible.playbook", "/etc/selfheal/repair.yml")
            self.sink.report(
                .lacking("a playbook", for: action, help: "add 'defaults: { ansible: { playbook: PATH } }'")
            )
        }
        // The built-in runbooks notify this channel.
        if !missing.isEmpty, site.channels.count == 1, var channel = site.channels.first, channel.name != "oncall" {
            channel.name = "oncall"
            site.channels.append(channel)
        }
    }

    /// Returns the channel `oncall` that `actions` would add if the secrets of the only channel were available.
    func leftOutAlias(in root: YAMLNode, of site: SelfhealConfiguration?) -> [IncompleteChannel] {
        guard root["recovery"]?["actions"]?[0] != nil, site?.channels.isEmpty == true, self.channelsLeftOut.count == 1,
            var channel = self.channelsLeftOut.first, channel.name != "oncall"
        else {
            return []
        }
        channel.name = "oncall"
        return [channel]
    }

    private func cascade(_ recovery: inout MappingReader, _ site: inout SelfhealConfiguration) {
        let runbook = "cascade_failure"
        recovery.section("cascade_failure_detection") { detection, key in
            self.expect(runbook, isWatched: detection.flag("enabled"), for: key, site)
            let share = detection.int("threshold_percentage").map { Spanned("\($0.value)", at: $0.span) }
            self.give(share, to: "threshold_percentage", of: runbook, &site)
            if let strategy = detection.text("response_strategy"), strategy.value != "conservative" {
                detection.refuse(strategy, for: "response_strategy", known: ["conservative"])
            }
        }
        recovery.section("conservative_recovery") { section, _ in
            let reason = "starting several brokers at once overloads the remaining ones"
            self.expect("sequential_recovery", is: true, &section, because: reason)
            for name in ["inter_recovery_delay", "validation_timeout"] {
                self.give(section.seconds(name), to: name, of: runbook, &site)
            }
        }
    }

    private func quorumLoss(_ recovery: inout MappingReader, _ site: SelfhealConfiguration) {
        recovery.section("zookeeper") { section, key in
            let isOn = section.flag("quorum_loss_detection")
            self.expect("zookeeper_quorum_loss", isWatched: isOn, for: key, site)
            if let procedures = section.texts("emergency_procedures"),
                procedures.map(\.value) != Self.emergencyProcedures
            {
                let help =
                    "'zookeeper_quorum_loss' performs \(Self.emergencyProcedures.joined(separator: ", ")); "
                    + "for other steps, edit a copy of that runbook"
                let span = section.keySpan("emergency_procedures") ?? key.span
                self.sink.report(.notKept("emergency_procedures", at: span, help: help))
            }
        }
    }

    func datacenters(_ root: inout MappingReader, _ site: inout SelfhealConfiguration) {
        let runbook = "multi_dc_failover"
        root.section("multi_datacenter") { section, _ in
            section.section("failover") { failover, key in
                // A runbook with a removed name is refused on its own, which does not stop the daemon.
                if !RemovedRunbooks.successors.contains(where: { $0.value == runbook && site.watches($0.key) }) {
                    self.expect(runbook, isWatched: true, for: key, site)
                }
                self.expect(
                    "automatic",
                    is: false,
                    &failover,
                    because: "a failover can lose records, so it always needs approval"
                )
                self.give(failover.seconds("detection_threshold"), to: "detection_threshold", of: runbook, &site)
                for check in failover.texts("validation_checks") ?? [] where !Self.failoverChecks.contains(check.value)
                {
                    failover.refuse(check, for: "validation_checks", known: Self.failoverChecks)
                }
            }
            section.section("coordination") { coordination, _ in
                self.coordinator(&coordination, &site)
                self.checkDatacenters(coordination, site)
                for name in ["primary", "secondary"] {
                    let datacenter = coordination.text("\(name)_dc")
                    self.give(datacenter, to: name, of: runbook, &site)
                    self.give(datacenter, to: name, of: "multi_dc_failback", &site)
                }
            }
        }
    }

    /// Checks whether a runbook is watched.
    private func expect(_ runbook: String, isWatched: Bool, for key: Spanned<String>, _ site: SelfhealConfiguration) {
        let isThere = site.watches(runbook)
        if isWatched, !isThere {
            let remedy = "add 'watch: { runbooks: [\(BuiltinPath.prefix)\(runbook)] }'"
            self.additions.add(Addition("watch.runbooks", BuiltinPath.prefix + runbook, isElement: true))
            self.sink.report(.lacking("the runbook '\(runbook)'", for: key, help: remedy))
        } else if !isWatched, isThere {
            let remedy = "it is disabled here, but '\(runbook)' is watched; remove it from 'watch: { runbooks: … }'"
            self.sink.report(.notKept(key.value, at: key.span, help: remedy))
        }
    }

    private func give(
        _ value: Spanned<String>?,
        to name: String,
        of runbook: String,
        _ site: inout SelfhealConfiguration
    ) {
        guard let value else {
            return
        }
        if let first = site.defaults.first(where: { $0.runbook.value == runbook && $0.name.value == name }) {
            self.sink.report(.sameMeaning(name, "defaults.\(runbook).\(name)", at: value.span, first: first.value.span))
        }
        site.defaults.append(
            GivenDefault(runbook: Spanned(runbook, at: value.span), name: Spanned(name, at: value.span), value: value)
        )
        if runbook == "multi_dc_failback", site.clusters.count > 1 {
            self.give(value, to: name, of: "multi_dc_switchover", &site)
        }
    }
}

extension SelfhealConfiguration {
    /// Whether a runbook is watched.
    ///
    /// It is matched by file name, because no other file is read here.
    func watches(_ runbook: String) -> Bool {
        self.watchedRunbooks.contains { path in
            BuiltinPath.name(in: path.value) == runbook
                || ["yaml", "yml"].contains { path.value.split(separator: "/").last == "\(runbook).\($0)" }
        }
    }
}

extension MappingReader {
    /// Reads a number of seconds as a duration text.
    fileprivate mutating func seconds(_ key: String) -> Spanned<String>? {
        self.int(key).map { Spanned("\($0.value)s", at: $0.span) }
    }
}
