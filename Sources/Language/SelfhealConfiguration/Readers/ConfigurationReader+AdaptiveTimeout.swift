// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import WatchSettings

/// Reads the adaptive timeout and the vantage nodes, which handle slow and unresponsive nodes.
extension ConfigurationReader {
    /// The settings of an enabled `high_throughput_mode:`.
    struct HighThroughput {
        let every: Spanned<Milliseconds>?
        let isPatient: Bool
    }

    /// The maximum number of vantage nodes.
    ///
    /// Two that agree are enough.
    private static let vantageLimit = 5

    func highThroughput(_ node: YAMLNode) -> HighThroughput? {
        guard
            var reader = MappingReader(
                node,
                what: "'high_throughput_mode'",
                keys: KeyTable.monitoring.section("high_throughput_mode"),
                sink: self.sink
            )
        else {
            return nil
        }
        defer { reader.finish() }
        let isOn = reader.flag("enabled")
        let every = self.span("interval", orSeconds: "interval_seconds", &reader)
        let isPatient = reader.flag("adaptive_timeouts")
        if let concurrent = reader.bool("concurrent_checks"), !concurrent.value {
            self.sink.report(.unsupportedKey("concurrent_checks", at: concurrent.span))
        }
        return isOn ? HighThroughput(every: every, isPatient: isPatient) : nil
    }

    func timeLimit(_ mode: HighThroughput?, _ reader: inout MappingReader, _ settings: inout MonitorSettings) {
        let longest = self.span("longest_timeout", least: settings.timeout, &reader)
        if let longest, longest.value >= settings.every {
            self.sink.report(.timeoutExceedsInterval(longest.value, settings.every, at: longest.span, interval: nil))
        }
        let most = max(settings.timeout, Milliseconds(settings.every.count * 4 / 5))
        settings.maxTimeout = longest?.value ?? (mode?.isPatient == true ? most : nil)
    }

    /// Validates the vantage nodes, which must be reachable over SSH.
    func checked(_ vantage: [Spanned<String>], _ inventory: Inventory?) -> [NodeName]? {
        guard let inventory, !vantage.isEmpty else {
            return nil
        }
        if vantage.count > Self.vantageLimit {
            self.sink.report(.tooManyVantagePoints(vantage.count, most: Self.vantageLimit, at: vantage[0].span))
        }
        return vantage.compactMap { name in
            guard inventory[NodeName(name.value)]?.ssh != nil else {
                let known = inventory.nodes.filter { $0.ssh != nil }.map(\.name.text)
                self.sink.report(.noVantagePoint(name.value, known: known, at: name.span))
                return nil
            }
            return NodeName(name.value)
        }
    }
}
