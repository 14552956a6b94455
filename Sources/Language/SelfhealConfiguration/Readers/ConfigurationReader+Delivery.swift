// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads the delivery keys that channels of every kind have.
extension ConfigurationReader {
    /// Adds the delivery settings to the channels that `notifications.channels` defines.
    func withDelivery(
        _ channels: [Channel],
        from definitions: YAMLNode?,
        names: [String],
        clusters: [String]
    ) -> [Channel] {
        var settings: [String: DeliverySettings] = [:]
        // An invalid channel is read too, so that all its mistakes are reported at once.
        for pair in definitions?.mapping ?? [] where pair.value.mapping != nil {
            let name = pair.key.text
            // The reader of the channel's kind reports unknown keys.
            guard
                var reader = MappingReader(pair.value, what: "channel '\(name)'", keys: .anyDelivery, sink: self.sink),
                settings[name] == nil
            else {
                continue
            }
            var delivery = DeliverySettings()
            let isPager = pair.value["kind"]?.scalar?.text == KindWord.pagerduty.rawValue
            delivery.selector = self.selector(&reader, clusters: clusters, readsSeverity: !isPager)
            delivery.expiry = self.span("expiry", &reader)?.value ?? delivery.expiry
            delivery.groupAbove = reader.int("group_above")?.value
            delivery.fallback = reader.text("fallback").flatMap { self.fallback($0, of: name, settings, names: names) }
            settings[name] = delivery
        }
        return channels.map { channel in
            var channel = channel
            channel.delivery = settings[channel.name] ?? channel.delivery
            return channel
        }
    }

    /// Returns the fallback of a channel, unless it is unknown or closes a cycle with the earlier channels.
    private func fallback(
        _ fallback: Spanned<String>,
        of name: String,
        _ earlier: [String: DeliverySettings],
        names: [String]
    ) -> String? {
        guard names.contains(fallback.value) else {
            self.sink.report(
                .unknownWatchChannel(fallback.value, known: names.filter { $0 != name }, at: fallback.span)
            )
            return nil
        }
        var chain = [name, fallback.value]
        while let last = chain.last, last != name, let next = earlier[last]?.fallback {
            chain.append(next)
        }
        guard chain.last != name else {
            self.sink.report(.fallbackCycle(chain, at: fallback.span))
            return nil
        }
        return fallback.value
    }
}

extension KeyTable {
    fileprivate static let anyDelivery = KeyTable("any_channel_delivery", including: [.delivery, .threshold], [])

    static let delivery = KeyTable(
        "channel_delivery",
        including: [.selector],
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
