// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import RunPlan
import SelfhealConfiguration
import SelfhealEngine

/// The `--cluster` option.
struct ClusterOption: ParsableArguments {
    @Option(
        name: .customLong("cluster"),
        help: "The cluster, by its name or its key under 'clusters'. Defaults to the one under 'cluster'."
    )
    var name: String?
}

/// The `--cluster` option of commands that otherwise apply to all clusters.
struct ClusterFilter: ParsableArguments {
    @Option(
        name: .customLong("cluster"),
        help: "Only this cluster, by its name or its key under 'clusters'. Defaults to all clusters."
    )
    var name: String?
}

extension SelfhealConfiguration {
    /// Exits with status 2 if the plan needs `--cluster`.
    func requireClusterOrExit(for plan: Plan) throws {
        do {
            try self.requireDeclaredCluster(for: plan)
        } catch {
            try error.exit()
        }
    }

    /// Selects the cluster that `--cluster` names, or exits with status 2.
    func selectingOrExit(_ name: String?) throws -> SelfhealConfiguration {
        do {
            return try self.selecting(name)
        } catch {
            Terminal.printMessage(error.message)
            throw ExitCode.askedWrongly
        }
    }
}
