// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

extension LoadedConfiguration {
    /// The sections that do not decide a run's plan and parameters, or that the daemon applies again.
    private static let daemonSections: Set<String> = [
        "disaster_recovery", "endpoints", "http", "monitoring", "notifications", "security", "services", "settings",
        "store",
    ]

    /// Whether Vault or Consul did not provide a value or a layer.
    package var lacksExternalValues: Bool { !self.unreadExternal.isEmpty }

    /// The configuration without the values that Vault and Consul did not provide, if only a daemon needs them.
    package var forSubmittingRuns: SelfhealConfiguration? {
        let others = (self.tree?.mapping ?? []).filter { !Self.daemonSections.contains($0.key.text) }
        guard !self.lacksLayer, self.unreadExternal.isDisjoint(with: others.flatMap(\.value.scalarSpans)),
            self.diagnostics.allSatisfy({ $0.severity != .error || self.isAboutExternalValue($0) })
        else {
            return nil
        }
        return self.configuration ?? self.partial
    }
}
