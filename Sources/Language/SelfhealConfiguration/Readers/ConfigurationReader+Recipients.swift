// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource
import RunbookYAML

/// Refuses a channel without recipients of its own wherever it would get a notification that names none.
extension ConfigurationReader {
    func requireRecipients(of names: [Spanned<String>], unaddressed: [String]) {
        for name in names where unaddressed.contains(name.value) {
            let help = "add 'to' to the channel, or 'channel' if it is a Slack app"
            self.sink.report(.lacking("recipients of its own", for: name, help: help))
        }
    }

    /// Checks the daemon's channels and the fallbacks.
    func requireRecipients(_ root: YAMLNode, _ site: SelfhealConfiguration) {
        let watched = root["watch"]?["channels"].map { $0.sequence ?? [$0] } ?? []
        let fallbacks = (root["notifications"]?["channels"]?.mapping ?? []).compactMap { $0.value["fallback"] }
        let names = (watched + fallbacks).compactMap { node in node.scalar.map { Spanned($0.text, at: node.span) } }
        self.requireRecipients(of: names, unaddressed: site.unaddressedChannels)
    }
}

extension SelfhealConfiguration {
    var unaddressedChannels: [String] {
        self.channels.filter { $0.kind.recipients?.isEmpty == true }.map(\.name)
    }
}
