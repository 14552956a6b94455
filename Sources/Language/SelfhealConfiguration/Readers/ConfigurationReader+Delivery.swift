// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads the delivery keys that channels of every kind have.
extension ConfigurationReader {
    /// Adds the delivery settings to the channels that `notifications.channels` defines.
    func withDelivery(_ channels: [Channel], from definitions: YAMLNode?, names: [String]) -> [Channel] {
        var channels = channels
        var fallbacks: [String: String] = [:]
        for index in channels.indices {
            let name = channels[index].name
            // The reader of the channel's kind reports unknown keys.
            guard let node = definitions?[name],
                var reader = MappingReader(node, what: "channel '\(name)'", keys: .delivery, sink: self.sink)
            else {
                continue
            }
            channels[index].delivery.expiry = self.span("expiry", &reader)?.value ?? channels[index].delivery.expiry
            channels[index].delivery.groupAbove = reader.int("group_above")?.value
            guard let fallback = reader.text("fallback") else {
                continue
            }
            var chain = [name, fallback.value]
            while let last = chain.last, last != name, let next = fallbacks[last] {
                chain.append(next)
            }
            if !names.contains(fallback.value) {
                let others = names.filter { $0 != name }
                self.sink.report(.unknownWatchChannel(fallback.value, known: others, at: fallback.span))
            } else if chain.last == name {
                self.sink.report(.fallbackCycle(chain, at: fallback.span))
            } else {
                fallbacks[name] = fallback.value
                channels[index].delivery.fallback = fallback.value
            }
        }
        return channels
    }
}

extension KeyTable {
    static let delivery = KeyTable(
        "channel_delivery",
        [
            Key("fallback", .text, "The channel that gets a copy of each notification that this one fails to deliver."),
            Key(
                "expiry",
                .duration(atLeast: .seconds(1)),
                default: "24h",
                "The time after which an undelivered notification is no longer retried."
            ),
            Key(
                "group_above",
                .int(0...1_000),
                "If more notifications than this are waiting, one summary replaces those that are not critical. "
                    + "0 turns summaries off. Defaults to 10, or to 0 for webhook, file and console channels."
            ),
        ]
    )
}
