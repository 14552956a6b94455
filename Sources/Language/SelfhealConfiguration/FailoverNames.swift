// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunbookLanguage
import RunbookSource

/// The names of the built-in failover or failback.
package struct FailoverNames: Sendable {
    package let current: String
    /// An alias of the same steps.
    package let former: String
    /// The steps that ``current`` stands for at a site without a coordinator.
    package let withSitePrograms: String

    package static let failover = Self(
        current: "multi_dc_failover",
        former: "cluster_failover",
        withSitePrograms: "site_failover"
    )
    package static let failback = Self(
        current: "multi_dc_failback",
        former: "cluster_failback",
        withSitePrograms: "site_failback"
    )
    package static let all = [failover, failback]
    /// The failback's steps under the name of a planned move in either direction.
    package static let switchover = "multi_dc_switchover"
    /// The built-in runbook behind each other name.
    package static let aliases = [
        failover.former: failover.current, failback.former: failback.current, switchover: failback.current,
    ]
    /// The role of the host with the site's programs.
    package static let controlRole = "failover_control"

    var names: [String] { [self.current, self.former, self.withSitePrograms] }

    /// Returns `nil` unless the path is `builtin:` with a current name.
    package static func named(by path: String) -> FailoverNames? {
        self.all.first { $0.current == BuiltinPath.name(in: path) }
    }
}

extension SelfhealConfiguration {
    /// Whether the configuration names two Kafka clusters and a coordinator, as the built-in steps need.
    package var hasBuiltInFailover: Bool {
        let service = self.settings.last { $0.name.value == "coordination_service" }?.value.value
        let kafkaClusters = self.clusters.count { $0.nodes.contains { $0.roles.contains("kafka_broker") } }
        return kafkaClusters >= 2 && ConfigurationReader.coordinationServices.contains(service ?? "")
    }

    /// Whether the built-in failover and failback run the site's own programs.
    package var usesSitePrograms: Bool {
        !self.hasBuiltInFailover
            && self.clusters.contains { $0.nodes.contains { $0.roles.contains(FailoverNames.controlRole) } }
    }

    /// Returns the configured primary and secondary, or else those among a run's parameters.
    package func failoverPair(or parameters: [String: Fact]) -> (primary: String, secondary: String) {
        func value(_ name: String) -> String {
            let given = (self.defaults + self.fixedParameters).last {
                $0.name.value == name && FailoverNames.failover.names.contains($0.runbook.value)
            }
            return given?.value.value ?? parameters[name]?.text ?? ""
        }
        return (value("primary"), value("secondary"))
    }
}
