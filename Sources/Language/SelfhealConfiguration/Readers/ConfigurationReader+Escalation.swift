// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import WatchSettings

/// Reads `notifications.escalation`.
extension ConfigurationReader {
    /// The people and channels that a policy may name.
    private struct Site {
        let people: [Person]
        let directory: ContactDirectory
        let channels: [WrittenChannel]
        /// The channels that have no recipients of their own.
        let unaddressed: [String]
        let delay: Milliseconds
        let clusters: [String]
    }

    /// A channel as the file declares it, even if it is invalid or its secrets are unavailable.
    private struct WrittenChannel {
        let name: String
        let kind: String
        var isWebhook = false

        var medium: Medium? {
            self.isWebhook ? nil : ["smtp": .email, "sms": .phone, "slack": .slack][self.kind]
        }
    }

    func escalation(_ notifications: YAMLNode?, _ configuration: inout SelfhealConfiguration) {
        let channels = notifications.map(self.writtenChannels) ?? []
        configuration.escalation.wakingChannels = Set(
            channels.filter { ["pagerduty", "sms"].contains($0.kind) }.map(\.name)
        )
        configuration.escalation.patience = configuration.watch.reportAfter
        guard let notifications, let pair = notifications.pair("escalation"), !pair.value.isNull,
            let reader = MappingReader(pair.value, what: "'escalation'", keys: .escalation, sink: self.sink)
        else {
            return
        }
        // A disabled section may have other tools' keys, and name people and channels that do not exist yet.
        guard reader.bool("enabled")?.value ?? true else {
            return
        }
        defer { reader.finish() }
        let directory = ContactDirectory(
            contacts: configuration.people.map { Contact(name: $0.name, roles: $0.roles, addresses: $0.addresses) },
            routes: channels.compactMap { channel in channel.medium.map { .init(channel: channel.name, medium: $0) } }
        )
        let seconds: Int = reader.int("escalation_delay")?.value ?? reader.table.defaultValue(of: "escalation_delay")
        let site = Site(
            people: configuration.people,
            directory: directory,
            channels: channels,
            unaddressed: configuration.unaddressedChannels,
            delay: .seconds(Int64(seconds)),
            clusters: configuration.clusters.map(\.clusterName)
        )
        let named = reader.named("policies", "a mapping of names to policies") ?? []
        if let extra = named.dropFirst(EscalationPolicy.policyLimit).first {
            let message = "there are more than \(EscalationPolicy.policyLimit) policies"
            self.sink.report(.badEscalation(message, at: extra.name.span, help: "let a policy cover several runbooks"))
        }
        var policies = named.compactMap { self.policy($0.name, $0.value, site, &configuration.escalatedRunbooks) }
        let isOnlyForFailover = pair.value.mapping?.map(\.key.text) == ["datacenter_failure"]
        if named.isEmpty, !isOnlyForFailover {
            policies.append(self.defaultPolicy(site, configuration.watch.channels, at: pair.key.span))
        }
        reader.section("datacenter_failure") { section, key in
            policies.append(self.datacenterPolicy(&section, key, site))
        }
        (configuration.escalation.policies, configuration.escalation.directory) = (policies, directory)
    }

    private func writtenChannels(_ notifications: YAMLNode) -> [WrittenChannel] {
        let named = (notifications["channels"]?.mapping ?? []).map { pair in
            let kind = pair.value["kind"]?.scalar?.text ?? ""
            return WrittenChannel(
                name: pair.key.text,
                kind: kind,
                isWebhook: kind == "slack" && pair.value["token"] == nil
            )
        }
        let short = Self.shortForms.map(\.word.rawValue).filter { notifications[$0] != nil }
        return named + short.map { WrittenChannel(name: $0, kind: $0) }
            + self.channelsLeftOut.map { WrittenChannel(name: $0.name, kind: $0.kind) }
    }

    // MARK: Policies

    private func policy(
        _ name: Spanned<String>,
        _ node: YAMLNode,
        _ site: Site,
        _ runbooks: inout [Spanned<String>]
    ) -> EscalationPolicy? {
        guard self.name(name, "policy") != nil,
            var reader = MappingReader(node, what: "policy '\(name.value)'", keys: .escalationPolicy, sink: self.sink)
        else {
            return nil
        }
        defer { reader.finish() }
        var policy = EscalationPolicy(name: name.value, levels: [])
        policy.selector = self.selector(&reader, clusters: site.clusters)
        if let names = self.nonEmpty("runbooks", reader) {
            policy.runbooks = names.compactMap { self.name($0, "runbook")?.value }
            runbooks += names
        }
        if let words = self.nonEmpty("events", reader) {
            policy.events = Set(words.compactMap { EscalationPolicy.Event(rawValue: $0.value) })
            for word in words where EscalationPolicy.Event(rawValue: word.value) == nil {
                reader.refuse(word, for: "events", known: EscalationPolicy.Event.allCases.map(\.rawValue))
            }
        }
        let help = "write levels: [{ to: approvers }, { after: 5m, to: role:sre }]"
        guard let list = reader.require("levels", because: help), let nodes = reader.elements("levels", "a list") else {
            return nil
        }
        if !(1...EscalationPolicy.levelLimit).contains(nodes.count) {
            let message = "a policy has 1 to \(EscalationPolicy.levelLimit) levels, not \(nodes.count)"
            self.sink.report(.badEscalation(message, at: list.span, help: help))
        }
        for node in nodes {
            policy.levels += self.level(node, following: policy.levels.last, site).map { [$0] } ?? []
        }
        return policy
    }

    func nonEmpty(_ key: String, _ reader: MappingReader) -> [Spanned<String>]? {
        if let node = reader.take(key), node.sequence?.isEmpty == true {
            self.sink.report(.badEscalation("'\(key)' is empty", at: node.span, help: "remove it to cover all \(key)"))
        }
        return reader.texts(key)
    }

    /// Pages the approvers at once, and after the delay everyone and the daemon's channels, with reminders.
    private func defaultPolicy(_ site: Site, _ watchChannels: [String], at span: SourceSpan) -> EscalationPolicy {
        if site.channels.isEmpty {
            let help =
                "add one under 'notifications: { channels: … }', or a mail server as 'notifications: { smtp: … }'"
            self.additions.add(.channel("oncall"))
            self.sink.report(.lacking("a channel", for: Spanned("escalation", at: span), help: help))
        }
        var first = EscalationPolicy.Level(after: .zero)
        first.recipients = [.approvers]
        var second = EscalationPolicy.Level(after: site.delay)
        second.recipients = [.everyone]
        second.channels =
            watchChannels.isEmpty ? site.channels.map(\.name).filter { !site.unaddressed.contains($0) } : watchChannels
        second.remindEvery = site.delay
        return EscalationPolicy(name: "default", levels: [first, second])
    }

    private func datacenterPolicy(
        _ reader: inout MappingReader,
        _ key: Spanned<String>,
        _ site: Site
    )
        -> EscalationPolicy
    {
        var level = EscalationPolicy.Level(after: .zero)
        level.remindEvery = site.delay
        for (name, medium) in [("immediate", Medium.email), ("sms", .phone)] {
            for text in reader.texts(name) ?? [] {
                level.recipients += self.address(text, medium, site.directory.routes(via: [])).map { [$0] } ?? []
            }
        }
        if let name = reader.text("pagerduty") {
            // The name may also be that of the service behind the only PagerDuty channel.
            let candidates = site.channels.filter { $0.kind == "pagerduty" }.map(\.name)
            level.channels = candidates.count == 1 ? candidates : candidates.filter { $0 == name.value }
            if level.channels.isEmpty {
                let help = "add a channel of that name: { kind: pagerduty, routing_key: \"${PAGERDUTY_KEY}\" }"
                let key = Spanned("pagerduty", at: name.span)
                self.additions.add(.channel(candidates.isEmpty ? "pagerduty" : name.value, kind: "pagerduty"))
                self.sink.report(.lacking("the 'routing_key' of the service", for: key, help: help))
            }
        }
        if reader.pairs(of: ["immediate", "sms", "pagerduty"]).allSatisfy({ $0.value.sequence?.isEmpty == true }) {
            self.sink.report(.lacking("a recipient", for: key, help: "add 'immediate', 'sms' or 'pagerduty'"))
        }
        var policy = EscalationPolicy(name: key.value, levels: [level])
        policy.runbooks = ["multi_dc_failover"]
        return policy
    }

    // MARK: Levels

    private func level(
        _ node: YAMLNode,
        following previous: EscalationPolicy.Level?,
        _ site: Site
    ) -> EscalationPolicy.Level? {
        guard var reader = MappingReader(node, what: "a level", keys: .escalationLevel, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let after = self.delay("after", &reader)
        if let after, let previous, after.value < previous.after {
            self.sink.report(
                .badEscalation(
                    "this level comes before the previous one, which is paged after \(previous.after)",
                    at: after.span,
                    help: "'after' counts from the event, not from the previous level"
                )
            )
        }
        var level = EscalationPolicy.Level(after: after?.value ?? previous.map { $0.after + site.delay } ?? .zero)
        level.remindEvery = self.delay("remind_every", &reader)?.value
        if let reminders = reader.int("reminders") {
            level.reminders = reminders.value
            _ = reader.require("remind_every", because: "add the interval of the reminders, such as 5m")
        }
        level.channels = self.known(reader.texts("channels") ?? [], site).map(\.value)
        self.requireRecipients(of: reader.texts("channels") ?? [], unaddressed: site.unaddressed)
        let via = self.known(reader.texts("via") ?? [], site)
        for name in via where site.directory.routes(via: [name.value]).isEmpty {
            let message = "the channel '\(name.value)' cannot send to a person's own address"
            let help = "'via' takes mail, SMS and Slack app channels; list other channels under 'channels'"
            self.sink.report(.badEscalation(message, at: name.span, help: help))
        }
        level.via = via.map(\.value)
        let recipients = reader.texts("to") ?? []
        level.recipients = recipients.compactMap { self.recipient($0, site.directory.routes(via: level.via), site) }
        let isEmpty = recipients.isEmpty && (reader.texts("channels") ?? []).isEmpty
        if isEmpty && !reader.hasMisspelling(of: ["to", "channels"]) || recipients.isEmpty && !via.isEmpty {
            let help = via.isEmpty ? "add 'to: role:sre' or 'channels: [chat]'" : "'via' needs 'to', as in to: role:sre"
            self.sink.report(.badEscalation("this level has no recipient", at: reader.span, help: help))
        }
        return level
    }

    private func delay(_ key: String, _ reader: inout MappingReader) -> Spanned<Milliseconds>? {
        guard let delay = self.span(key, &reader) else {
            return nil
        }
        guard delay.value <= EscalationPolicy.delayLimit else {
            self.sink.report(.badEscalation("'\(key)' is too long", at: delay.span, help: "write at most 7d"))
            return nil
        }
        return delay
    }

    private func known(_ names: [Spanned<String>], _ site: Site) -> [Spanned<String>] {
        let known = site.channels.map(\.name)
        for name in names where !known.contains(name.value) {
            self.sink.report(.unknownWatchChannel(name.value, known: known, at: name.span))
        }
        return names.filter { known.contains($0.value) }
    }

    private func recipient(
        _ text: Spanned<String>,
        _ routes: [ContactDirectory.Route],
        _ site: Site
    ) -> EscalationPolicy.Recipient? {
        if let approver = Approver(text: text.value) {
            let people = site.people.filter { $0.fits(approver) }
            if people.isEmpty {
                self.sink.report(.noApprovers(approver, site.people, at: text.span))
            }
            self.checkAddresses(of: people, routes, at: text.span)
            return .people(approver)
        }
        if let group = ["approvers": EscalationPolicy.Recipient.approvers, "everyone": .everyone][text.value] {
            if !site.people.contains(where: { $0.isReached(by: routes) }) {
                self.sink.report(.unreachableRecipient("anyone", at: text.span, help: Self.remedy(routes)))
            }
            return group
        }
        guard text.value.contains("@") || text.value.hasPrefix("+") else {
            let help = "write person:NAME, role:NAME, approvers, everyone, a mail address or a phone number"
            self.sink.report(.badEscalation("'\(text.value)' is not a valid recipient", at: text.span, help: help))
            return nil
        }
        return self.address(text, text.value.contains("@") ? .email : .phone, routes)
    }

    private func checkAddresses(of people: [Person], _ routes: [ContactDirectory.Route], at span: SourceSpan) {
        let unreachable = people.filter { !$0.isReached(by: routes) }.map(\.name.text)
        if !unreachable.isEmpty {
            let names = unreachable.joined(separator: ", ")
            self.sink.report(.unreachableRecipient(names, at: span, help: Self.remedy(routes)))
        }
    }

    private static func remedy(_ routes: [ContactDirectory.Route]) -> String {
        let keys = Medium.allCases.filter { medium in routes.contains { $0.medium == medium } }
        return keys.isEmpty
            ? "add a mail, SMS or Slack app channel under 'notifications: { channels: … }'"
            : "add \(keys.map { "'\($0.rawValue)'" }.joined(separator: " or ")) to their entries in 'people:'"
    }

    private func address(
        _ text: Spanned<String>,
        _ medium: Medium,
        _ routes: [ContactDirectory.Route]
    ) -> EscalationPolicy.Recipient? {
        if !routes.contains(where: { $0.medium == medium }) {
            let (channel, kind) = medium == .email ? ("a mail server", "smtp") : ("an SMS gateway", "sms")
            let help = "add a channel with 'kind: \(kind)' under 'notifications: { channels: … }'"
            self.additions.add(.channel(medium == .email ? "email" : kind, kind: kind))
            self.sink.report(.lacking(channel, for: text, help: help))
        }
        return (medium == .email ? self.mailAddress(text) : self.phoneNumber(text)).map { .address(medium, $0) }
    }
}

extension Person {
    fileprivate var addresses: [Medium: String] {
        [.email: self.email, .phone: self.phone, .slack: self.slack].compactMapValues { $0 }
    }

    fileprivate func isReached(by routes: [ContactDirectory.Route]) -> Bool {
        routes.contains { self.addresses[$0.medium] != nil }
    }
}
