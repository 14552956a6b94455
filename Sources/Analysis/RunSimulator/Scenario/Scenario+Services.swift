// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan

extension Scenario {
    /// The scenario with the runbook's services, unless it names services itself and assumes nothing.
    func derivingServices(of plan: Plan) -> Scenario {
        let hosts = self.cluster.hosts.filter { $0.roles != [ControllerQuorum.role] }
        let namesNone = hosts.allSatisfy { $0.service == nil } && self.cluster.roles.allSatisfy { $0.service == nil }
        guard self.assumesSuccess || namesNone && !hosts.isEmpty else {
            return self
        }
        var scenario = self
        scenario.cluster.derivedServices = plan.serviceNames
        return scenario
    }
}

extension Plan {
    /// The services that the steps control, in the order of their first use.
    package var serviceNames: [String] {
        var names: [String] = []
        for case .run(let action) in self.regions.lazy.flatMap(\.states).map(\.action) {
            if case .service(let name, _) = action.command, !names.contains(name) {
                names.append(name)
            }
        }
        return names
    }
}
