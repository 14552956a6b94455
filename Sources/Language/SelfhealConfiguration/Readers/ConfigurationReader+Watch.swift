// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookYAML
import WatchSettings

/// Reads `monitoring:` and `watch:`, the daemon's probes, runbooks and limits.
extension ConfigurationReader {
    /// The available approvers and channels.
    struct Reachable {
        let people: [Person]
        let channels: [String]
    }

    /// Applies the keys of `monitoring` that depend on each other, and returns those that need the inventory.
    func monitoring(
        _ reader: inout MappingReader,
        _ settings: inout MonitorSettings,
        _ load: inout LoadSections
    ) -> (monitors: [MonitorEntry]?, vantage: [Spanned<String>]) {
        self.skip(UnsupportedKeys.monitoring, &reader)
        let mode = reader.take("high_throughput_mode").flatMap(self.highThroughput)
        let usual = self.span("interval", orSeconds: "interval_seconds", &reader)
        let every = mode?.every ?? usual
        let timeout = self.span("timeout", orSeconds: "timeout_seconds", &reader)
        settings.every = every?.value ?? settings.every
        // The default timeout must fit within the interval.
        settings.timeout = timeout?.value ?? min(settings.timeout, Milliseconds(settings.every.count * 4 / 5))
        let downAfter = reader.int("down_after")
        let retries = reader.int("health_check_retries")
        if let downAfter, let retries {
            self.sink.report(
                .sameMeaning("health_check_retries", "down_after", at: retries.span, first: downAfter.span)
            )
        }
        settings.downAfter = retries.map { $0.value + 1 } ?? settings.downAfter
        if let place = timeout, settings.timeout >= settings.every {
            self.sink.report(
                .timeoutExceedsInterval(settings.timeout, settings.every, at: place.span, interval: every?.span)
            )
        }
        self.timeLimit(mode, &reader, &settings)
        self.loadAwareThresholds(&reader, &settings, &load)
        return (self.monitors(&reader), reader.texts("vantage") ?? [])
    }

    /// Applies the keys of `watch` that are not stored directly.
    func watch(
        _ reader: inout MappingReader,
        _ reachable: Reachable,
        _ settings: inout MonitorSettings,
        _ load: inout LoadSections
    ) {
        _ = self.channelNames(reader.texts("channels") ?? [], reachable)
        settings.entryApprovers = self.entryApprovers(&reader, reachable) ?? settings.entryApprovers
        reader.section("touch") { touch, _ in
            touch.section("together") { together, _ in
                settings.touch.together = SharedBlastRadiusLimits(
                    targets: together.int("targets")?.value,
                    perDomain: together.int("per_failure_domain")?.value,
                    window: self.span("within", &together)?.value ?? together.table.defaultValue(of: "within")
                )
            }
        }
        settings.limitsOnJobs = Self.limitsOnJobs(in: reader, settings)
        self.load(&reader, &load)
        settings.maintenance = self.maintenance(&reader)
    }

    /// Returns the limits that the site has written.
    ///
    /// A printed configuration has every key, including `concurrent_jobs`, and must mean the same as its original.
    private static func limitsOnJobs(
        in reader: MappingReader,
        _ settings: MonitorSettings
    ) -> Set<MonitorSettings.Limit> {
        let (brake, hasOwnBudget) = (reader.pair("brake")?.value, reader.keySpan("concurrent_jobs") != nil)
        func isChosen(_ key: String, _ value: KeyPath<MonitorSettings, Int>) -> Bool {
            brake?.pair(key) != nil && (!hasOwnBudget || settings[keyPath: value] != MonitorSettings()[keyPath: value])
        }
        return Set(
            MonitorSettings.Limit.allCases.filter { limit in
                switch limit {
                case .concurrency, .rate, .cooldown: !hasOwnBudget && reader.keySpan(limit.rawValue) != nil
                case .askAfter: isChosen("ask_after", \.startsBeforeAsking)
                case .refuseAfter: isChosen("refuse_after", \.startsBeforeRefusing)
                case .failures: isChosen("failures", \.failuresBeforeHolding)
                }
            }
        )
    }

    func channelNames(_ names: [Spanned<String>], _ reachable: Reachable) -> [String] {
        for channel in names where !reachable.channels.contains(channel.value) {
            self.sink.report(.unknownWatchChannel(channel.value, known: reachable.channels, at: channel.span))
        }
        return names.map(\.value)
    }

    func entryApprovers(_ watch: inout MappingReader, _ reachable: Reachable) -> [Approver]? {
        var approvers: [Approver]?
        watch.section("ask") { ask, _ in
            approvers = (ask.texts("from") ?? []).compactMap { self.approver($0, reachable.people) }
        }
        return approvers
    }

    /// Refuses a fault that no monitor reports, because a misspelled one would never page.
    func checkFaults(_ watch: YAMLNode?, in inventory: Inventory) {
        let usual = MonitorSettings()
        let known = Set(inventory.nodes.flatMap(\.symptoms).map(\.name) + usual.faults + usual.lostService).sorted()
        for key in inventory.nodes.isEmpty ? [] : ["faults", "lost_service"] {
            for node in watch?[key].map({ $0.sequence ?? [$0] }) ?? [] {
                if let name = node.scalar?.text, !node.isNull, !known.contains(name) {
                    self.sink.report(.unknownWord(name, for: key, at: node.span, known: known))
                }
            }
        }
    }

    /// Reads `runbooks` and `manual`; in a directory, only the runbooks with triggers are watched.
    func listings(_ reader: inout MappingReader, in cluster: String?) -> [RunbookListing] {
        var (named, found): ([RunbookListing], [RunbookListing]) = ([], [])
        for (key, isWatched) in [("runbooks", true), ("manual", false)] {
            for text in reader.texts(key) ?? [] {
                let isBuiltIn = BuiltinPath.name(in: text.value) != nil
                let path = isBuiltIn ? text : Spanned(self.directories.resolve(text), at: text.span)
                do {
                    guard !isBuiltIn, let runbooks = try self.sources.list(path.value) else {
                        named.append(RunbookListing(path: path, isWatched: isWatched, cluster: cluster))
                        continue
                    }
                    found += runbooks.map {
                        RunbookListing(
                            path: Spanned($0.path, at: text.span),
                            isWatched: isWatched && $0.hasTriggers,
                            cluster: cluster
                        )
                    }
                } catch {
                    self.sink.report(.unwatchableRunbook(path, error.reason))
                }
            }
        }
        // A file that is named says more than its directory.
        let paths = Set(named.map(\.path.value))
        return named + found.filter { !paths.contains($0.path.value) }
    }

    func approver(_ text: Spanned<String>, _ people: [Person]) -> Approver? {
        guard let approver = Approver(text: text.value) else {
            self.sink.report(.badApprover(text.value, at: text.span))
            return nil
        }
        if !people.contains(where: { $0.fits(approver) }) {
            self.sink.report(.noApprovers(approver, people, at: text.span))
        }
        return approver
    }

    /// A duration such as `10s`, or a whole number of seconds under the other key.
    func span(
        _ key: String,
        orSeconds other: String? = nil,
        least: Milliseconds? = nil,
        _ reader: inout MappingReader
    ) -> Spanned<Milliseconds>? {
        let first = reader.text(key)
        if let other, let seconds = reader.int(other) {
            if let first {
                self.sink.report(.sameMeaning(other, key, at: seconds.span, first: first.span))
            }
            return Spanned(.seconds(Int64(seconds.value)), at: seconds.span)
        }
        guard let text = first else {
            return nil
        }
        let least = least ?? reader.table.durations(of: key).lowerBound
        guard let length = Milliseconds(text: text.value), length >= least else {
            self.sink.report(.badSpan(key, text.value, least: least, at: text.span))
            return nil
        }
        return Spanned(length, at: text.span)
    }
}
