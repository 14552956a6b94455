// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunbookSource

/// The settings for a failover between two clusters.
extension SelfhealConfiguration {
    /// Whether the configuration names two Kafka clusters and a coordinator, as the built-in steps need.
    package var hasBuiltInFailover: Bool {
        let service = self.settings.last { $0.name.value == "coordination_service" }?.value.value
        let kafkaClusters = self.clusters.count { $0.nodes.contains { $0.roles.contains("kafka_broker") } }
        return kafkaClusters >= 2 && ConfigurationReader.coordinationServices.contains(service ?? "")
    }

    /// Whether the site can fail over only with its own programs, on a node with the role `failover_control`.
    package var usesSitePrograms: Bool {
        !self.hasBuiltInFailover
            && self.clusters.contains { $0.nodes.contains { $0.roles.contains("failover_control") } }
    }

    /// Returns the configured primary and secondary, or else those among a run's parameters.
    package func failoverPair(or parameters: [String: Fact]) -> (primary: String, secondary: String) {
        func value(_ name: String) -> String {
            let given = (self.defaults + self.fixedParameters).last {
                $0.name.value == name && $0.runbook.value == "multi_dc_failover"
            }
            return given?.value.value ?? parameters[name]?.text ?? ""
        }
        return (value("primary"), value("secondary"))
    }
}
