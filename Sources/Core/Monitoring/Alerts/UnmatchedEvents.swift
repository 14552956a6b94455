// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// The latest alerts and webhooks that matched nothing, for `selfheal why`.
///
/// It keeps one for each webhook and each expected alert name, and one for all other alerts.
package struct UnmatchedEvents: Sendable {
    private struct Entry: Sendable {
        let text: String
        let at: Instant
        /// The reason for each runbook that waits for events of this name.
        let reasons: [String: String]
    }

    private static let eventsShown = 5
    private static let labelsShown = 12
    private static let textShown = 60

    private var entries: [String: Entry] = [:]

    package init() {}

    package mutating func record(_ alert: Alert, among runbooks: [WatchedRunbook], at moment: Instant) {
        var (reasons, read) = ([String: String](), Set<String>())
        for runbook in runbooks {
            let triggers = runbook.expectedAlerts.filter { $0.kind == alert.kind && $0.name == alert.name }
            if !triggers.isEmpty {
                reasons[runbook.name] = triggers.map { Self.mismatch(of: alert, with: $0) }.joined(separator: "; or ")
                read.formUnion(runbook.labelNames(ofWebhook: alert.name))
            }
        }
        let key = alert.kind == .alert && reasons.isEmpty ? "" : "\(alert.kind.rawValue) \(alert.name)"
        self.entries[key] = Entry(text: Self.text(of: alert, reading: read), at: moment, reasons: reasons)
    }

    /// Describes the events that concern a runbook, or all of them, newest first.
    package func lines(for runbook: String?, at now: Instant) -> [String] {
        var lines: [String] = []
        for entry in self.entries.values.sorted(by: { $1.at < $0.at }) where lines.count < Self.eventsShown {
            let reasons = entry.reasons.filter { runbook == nil || $0.key == runbook }.map { "\($0.key): \($0.value)" }
            guard runbook == nil || !reasons.isEmpty else {
                continue
            }
            let reason = reasons.isEmpty ? "no trigger has this name" : reasons.sorted().joined(separator: "; ")
            let age = now.elapsed(since: entry.at).rounded
            lines.append("last unmatched event, \(age) ago: \(entry.text); \(reason)".printable)
        }
        return lines
    }

    private static func mismatch(of alert: Alert, with trigger: PlanAlert) -> String {
        if alert.isRecovery(for: trigger) {
            let names = trigger.identifiedBy?.joined(separator: ", ") ?? "subject"
            return "it is a recovery, and no open event has the same \(names)"
        }
        guard let label = trigger.labels.first(where: { alert.label($0.name) != $0.value }) else {
            return "its labels do not select one of the runbook's clusters"
        }
        let found = alert.label(label.name).map { "is '\($0.prefix(Self.textShown))'" } ?? "is missing"
        return "the label '\(label.name)' \(found), and the trigger needs '\(label.value)'"
    }

    /// Lists the labels that triggers read before the others.
    private static func text(of alert: Alert, reading read: Set<String>) -> String {
        let labels = alert.labels.filter { read.contains($0.name) } + alert.labels.filter { !read.contains($0.name) }
        var shown = labels.prefix(Self.labelsShown).map { label -> String in
            // The path of a URL may be a credential.
            let mayBeSecret = SecretNames.mayBeSecret(label.name) || label.value.contains("://")
            let value = mayBeSecret && !read.contains(label.name) ? "…" : String(label.value.prefix(Self.textShown))
            return "\(label.name.prefix(Self.textShown))=\(value)"
        }
        if labels.count > Self.labelsShown {
            shown.append("and \(labels.count - Self.labelsShown) more")
        }
        let list = shown.isEmpty ? "" : " (\(shown.joined(separator: ", ")))"
        return "\(alert.kind.rawValue) \(alert.name.prefix(Self.textShown))\(list)"
    }
}
