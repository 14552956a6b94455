// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension Plan {
    /// The channels that receive the ending of this runbook or of one that it calls.
    package var reportChannels: [String] {
        var channels = self.reportTo ?? []
        for case .call(let call) in self.regions.lazy.flatMap(\.states).map(\.action) {
            channels += (call.regions.reportTo ?? []).filter { !channels.contains($0) }
        }
        return channels
    }

    /// The sorted channels of its `notify` steps and reports, without those of gates.
    package var notifiedChannels: [String] {
        var channels = Set(self.reportChannels)
        for case .notify(let action) in self.regions.lazy.flatMap(\.states).map(\.action) {
            channels.formUnion(action.channels)
        }
        return channels.sorted()
    }
}
