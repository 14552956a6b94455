// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
package import RunbookSource
import WatchSettings

/// The parts of a configuration that each cluster can have of its own.
struct ClusterValues: Hashable, Sendable {
    var settings: [GivenSetting]
    var defaults: [GivenDefault]
    var fixedParameters: [GivenDefault]
    var names: NameMap
    var channels: [String]
    var approvers: [Approver]
}

/// A runbook file in one of the lists under `watch`.
package struct RunbookListing: Hashable, Sendable {
    package let path: Spanned<String>
    /// Whether its triggers count.
    package let isWatched: Bool
    /// The name of the cluster whose list it is in, or `nil` for the top level.
    package let cluster: String?
}

/// A runbook that a directory under `watch` holds.
package struct FoundRunbook: Hashable, Sendable {
    package let path: String
    package let hasTriggers: Bool

    package init(path: String, hasTriggers: Bool) {
        (self.path, self.hasTriggers) = (path, hasTriggers)
    }
}

extension SelfhealConfiguration {
    /// The values that are in effect for the selected cluster.
    var clusterValues: ClusterValues {
        get {
            ClusterValues(
                settings: self.settings,
                defaults: self.defaults,
                fixedParameters: self.fixedParameters,
                names: self.names,
                channels: self.watch.channels,
                approvers: self.watch.entryApprovers
            )
        }
        set {
            (self.settings, self.defaults, self.fixedParameters) = (
                newValue.settings, newValue.defaults, newValue.fixedParameters
            )
            (self.names, self.watch.channels, self.watch.entryApprovers) = (
                newValue.names, newValue.channels, newValue.approvers
            )
        }
    }

    /// Whether a runbook's plan or its use can depend on the cluster.
    package var differsByCluster: Bool {
        !self.valuesByCluster.isEmpty
    }

    /// The `watch.channels` of each cluster, if they can differ.
    package var channelsByCluster: [String: [String]] {
        self.valuesByCluster.mapValues(\.channels)
    }

    /// The channels for the daemon's own problems: `watch.channels`, or without them those of all clusters.
    package var daemonChannels: [String] {
        self.watch.channels.isEmpty ? Set(self.channelsByCluster.values.joined()).sorted() : self.watch.channels
    }

    /// Returns the place under `watch` that names a runbook, or `nil` if there is none.
    package func listing(of path: String) -> SourceSpan? {
        (self.watchedRunbooks + self.manualRunbooks).first { $0.value == path }?.span
    }

    /// Returns the clusters whose own lists name a runbook, or `nil` if a top-level list does, or none.
    ///
    /// With `isWatched`, only the lists of that kind count.
    package func clusters(listing path: String, isWatched: Bool? = nil) -> [String]? {
        let listings = (self.listings[path] ?? []).filter { isWatched == nil || $0.isWatched == isWatched }
        let names = listings.compactMap(\.cluster)
        return self.listings[path] != nil && names.count == listings.count ? names : nil
    }
}
