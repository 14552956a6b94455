// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import WatchSettings

/// Reads the keys by which policies and channels select notifications.
extension ConfigurationReader {
    func selector(_ reader: inout MappingReader, clusters known: [String], readsSeverity: Bool = true) -> NoticeSelector
    {
        var selector = NoticeSelector()
        if let names = self.nonEmpty("clusters", reader) {
            selector.clusters = names.map(\.value)
            for name in names where !known.contains(name.value) {
                reader.refuse(name, for: "clusters", known: known)
            }
        }
        if let words = self.nonEmpty("sources", reader) {
            selector.sources = words.compactMap { NoticeSource(rawValue: $0.value) }
            for word in words where NoticeSource(rawValue: word.value) == nil {
                reader.refuse(word, for: "sources", known: NoticeSource.allCases.map(\.rawValue))
            }
        }
        selector.minSeverity = readsSeverity ? reader.word("min_severity", Severity.self)?.value : nil
        return selector
    }

    /// Warns if `watch.channels` select so little that the outages of a cluster reach no one.
    func checkOutagesAreSelected(_ channels: YAMLNode?, in site: SelfhealConfiguration) {
        let watching = site.channels.filter { site.watch.channels.contains($0.name) }
        guard let span = channels?.span, !watching.isEmpty, watching.count == site.watch.channels.count else {
            return
        }
        for name in site.clusters.map(\.clusterName) {
            let subject = EscalationPolicy.Subject(runbook: nil, severity: .critical, source: .outage, cluster: name)
            if !watching.contains(where: { $0.delivery.selector.selects(.critical, from: .outage, in: name) }),
                site.escalation.pages(forProblem: subject, besides: nil, notified: []).isEmpty
            {
                self.sink.report(.unselectedOutages(of: name, at: span))
            }
        }
    }
}

extension KeyTable {
    static let selector = KeyTable(
        "notice_selector",
        [
            Key(
                "clusters",
                .oneOrMore(.text),
                "The names of the clusters that it is for. Defaults to all. What belongs to no single cluster always fits."
            ),
            Key(
                "sources",
                .oneOrMore(.word(of: NoticeSource.self)),
                "What it is for: outages and their repairs, jobs, manual runs, or the daemon itself. Defaults to all."
            ),
        ]
    )

    /// The key that PagerDuty channels have with another default.
    static let threshold = KeyTable(
        "channel_threshold",
        [Key("min_severity", .word(of: Severity.self), "The lowest severity that it gets. Defaults to 'info'.")]
    )
}
