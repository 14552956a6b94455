// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
package import SelfhealConfiguration

/// One of the daemon's monitors, each of which has its own triggers, runs, alerts and rate limits.
package enum MonitorScope: Hashable, Sendable {
    /// The monitor of the cluster with this ``Inventory/home``.
    case cluster(String?)
    /// The monitor of the runbooks that select nodes from several clusters.
    case spanning

    package static let main = MonitorScope.cluster(nil)

    /// The ``Inventory/home`` of its triggered runs.
    package var home: String? {
        if case .cluster(let home) = self { home } else { nil }
    }

    /// A longer cluster name is stored as a digest, so that a runbook's name fits behind it.
    private static let storedNameLimit = 48

    /// Returns a name as this monitor stores it.
    ///
    /// The default cluster has no prefix, so that stores with one cluster keep their format.
    func stored(_ name: String) -> String {
        switch self {
        case .cluster(nil): name
        case .cluster(let home?) where home.utf8.count > Self.storedNameLimit:
            "\(ContentDigest(of: Array(home.utf8)).hexadecimal.prefix(32))/\(name)"
        case .cluster(let home?): "\(home)/\(name)"
        case .spanning: "*/\(name)"
        }
    }
}

extension SelfhealConfiguration {
    /// The daemon's monitors, that of the default cluster first.
    package var monitorScopes: [MonitorScope] {
        self.clusters.map { .cluster($0.home) } + (self.hasSeveralClusters ? [.spanning] : [])
    }

    /// Returns the name of a monitor in logs and metrics, or `nil` if there is only one cluster.
    package func label(of scope: MonitorScope) -> String? {
        guard self.hasSeveralClusters else {
            return nil
        }
        return scope == .spanning ? ClusterScope.wildcard : scope.home ?? self.clusters[0].clusterName
    }

    /// Returns the configuration as a monitor sees it.
    package func seen(by scope: MonitorScope) -> SelfhealConfiguration {
        var seen = self.selecting(home: scope.home) ?? self
        if scope == .spanning {
            seen.inventory = seen.spanningInventory
        }
        return seen
    }

    /// Returns the monitor that a stored name belongs to, and the name without its prefix.
    ///
    /// The default cluster's monitor gets the names of removed clusters, with their prefixes.
    func owner(ofStored name: String) -> (scope: MonitorScope, name: String) {
        guard name.contains("/"),
            let scope = self.monitorScopes.dropFirst().first(where: { name.hasPrefix($0.stored("")) })
        else {
            return (.main, name)
        }
        return (scope, String(name.dropFirst(scope.stored("").count)))
    }
}
