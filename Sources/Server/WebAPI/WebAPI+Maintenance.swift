// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary

/// The routes of maintenance.
extension WebAPI {
    var maintenanceRoutes: [APIRoute] {
        let control = self.control
        return [
            .get(
                "/maintenance",
                "listHolds",
                "The held nodes and silenced runbooks.",
                rule: .permission(.read),
                parameters: [APIRoute.Parameter(name: "cluster", description: "Only this cluster.")]
            ) { call -> [HoldEntry] in
                let request = DaemonRequest.maintenance(.list(cluster: call.request.query["cluster"]))
                guard case .holds(let holds) = try await control.perform(request, as: call.principal) else {
                    throw ControlFailure(.unavailable, "the engine did not list the holds")
                }
                return holds
            },
            .post(
                "/maintenance/start",
                "startMaintenance",
                "Holds nodes, chosen by name or by label, or silences one runbook.",
                rule: .permission(.maintain)
            ) { (call, body: MaintenanceStart) in
                Confirmation(message: try await control.perform(.maintenance(.start(body)), as: call.principal).text)
            },
            .post(
                "/maintenance/end",
                "endMaintenance",
                "Releases nodes, or ends the silence of a runbook.",
                rule: .permission(.maintain)
            ) { (call, body: MaintenanceEnd) in
                Confirmation(message: try await control.perform(.maintenance(.end(body)), as: call.principal).text)
            },
        ]
    }
}
