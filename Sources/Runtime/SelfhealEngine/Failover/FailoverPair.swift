// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import LiveProbes
package import RunPlan
import RunVocabulary
package import SelfhealConfiguration

/// The two clusters that a failover's defaults name, between which the coordinator decides the direction.
package struct FailoverPair: Sendable {
    private static let timeout = Milliseconds.seconds(5)

    private let plan: Plan
    /// The parameters of a failover from the configured primary.
    let forward: [String: Fact]
    /// The parameters of a failover from the configured secondary.
    let reversed: [String: Fact]

    /// Returns `nil` unless the plan is the failover or a copy of it, and a caller may choose its clusters.
    package init?(of plan: Plan) {
        func value(_ name: String) -> Fact? {
            plan.parameters.first { $0.name == name && $0.isFixed != true }?.defaultValue
        }
        guard let primary = value("primary"), let secondary = value("secondary"),
            plan.parameters.contains(where: { $0.name == "isolated_for" }), plan.assessesFailover
        else {
            return nil
        }
        self.plan = plan
        self.forward = ["primary": primary, "secondary": secondary]
        self.reversed = ["primary": secondary, "secondary": primary]
    }

    /// Whether these parameters are one of its two directions.
    package func names(_ direction: [String: Fact]) -> Bool {
        direction == self.forward || direction == self.reversed
    }

    /// Returns the direction that the given parameters imply, or else the configured one.
    package func assumed(beside given: [String: Fact]) -> [String: Fact] {
        let isReversed = self.reversed.contains { given[$0.key] == $0.value }
        return (isReversed ? self.reversed : self.forward).filter { given[$0.key] == nil }
    }

    /// Returns the defaults that lead away from the active cluster, or none if the coordinator cannot be read.
    ///
    /// If a given parameter contradicts them, the configured defaults stay, and the run's first check refuses it.
    package func defaults(
        beside given: [String: Fact],
        _ configuration: SelfhealConfiguration,
        using runner: LiveProbeRunner
    ) async -> [String: Fact] {
        guard configuration.hasBuiltInFailover, self.forward.keys.contains(where: { given[$0] == nil }),
            self.reversed.allSatisfy({ given[$0.key] ?? $0.value == $0.value })
        else {
            return [:]
        }
        let binding = RunBinding(
            run: "direction",
            plan: self.plan,
            parameters: self.forward,
            inventory: configuration.inventory(for: self.plan),
            requestedBy: RunBinding.daemonName
        )
        var runner = runner
        runner.failover = FailoverContext(of: binding, configuration) { _ in nil }
        do throws(FailoverProblem) {
            let active = try await FailoverSite(runner, in: binding.inventory, timeout: Self.timeout).active()
            return (active == self.reversed["primary"]?.text ? self.reversed : self.forward).filter {
                given[$0.key] == nil
            }
        } catch {
            return [:]
        }
    }
}

extension Engine {
    /// Returns the defaults that the coordinator decides; a plan that is no failover has none.
    package func failoverDefaults(of plan: Plan, beside given: [String: Fact] = [:]) async -> [String: Fact] {
        await FailoverPair(of: plan)?.defaults(beside: given, self.configuration, using: self.probeRunner) ?? [:]
    }
}
