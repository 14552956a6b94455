// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The names of built-in runbooks that no longer exist, so that a refusal can give the upgrade step.
package enum RemovedRunbooks {
    /// The current name for each removed name of the failover and the failback.
    package static let successors = [
        "cluster_failover": "multi_dc_failover", "site_failover": "multi_dc_failover",
        "cluster_failback": "multi_dc_failback", "site_failback": "multi_dc_failback",
    ]

    /// Returns the upgrade step if the path is that of a removed built-in runbook.
    package static func step(for path: String) -> String? {
        guard let name = BuiltinPath.name(in: path) else {
            return nil
        }
        if ["failover_coordinator", "failover_readiness"].contains(name) {
            return "use the 'selfheal failover' commands, or run 'selfheal library copy \(name)' with Selfheal 0.5.0"
        }
        return self.successors[name].map {
            name.hasPrefix("site_") ? self.stepForSitePrograms(as: $0) : "write \(BuiltinPath.prefix)\($0)"
        }
    }

    /// Returns the step that keeps a site's own programs under the current name of the failover or the failback.
    package static func stepForSitePrograms(as name: String) -> String {
        let file = name.replacing("multi_dc", with: "site")
        return "to keep your own programs, run 'selfheal library show \(file) > \(name).yaml' with Selfheal 0.5.0, "
            + "write 'runbook: \(name)' in that file, and use it instead ('selfheal explain RB0596' has the details)"
    }
}
