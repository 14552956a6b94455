// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ExternalSources

/// The metrics of Vault and Consul, which are absent if the configuration has neither.
extension MetricsPage {
    mutating func externalSources() {
        let statuses = ExternalSources.statuses
        guard !statuses.isEmpty else {
            return
        }
        self.begin("selfheal_source_failing", "gauge", "1 while reading from Vault or Consul fails.")
        for status in statuses {
            self.sample("selfheal_source_failing", [("source", status.name)], status.isFailing ? 1 : 0)
        }
        self.begin("selfheal_source_unusable_values", "gauge", "Values that have expired or could not be read.")
        for status in statuses {
            self.sample("selfheal_source_unusable_values", [("source", status.name)], Double(status.unusable))
        }
    }
}
