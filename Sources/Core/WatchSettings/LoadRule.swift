// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Defers non-urgent healing while the cluster is under high load.
package struct LoadRule: Hashable, Sendable {
    /// A Prometheus query and its threshold.
    package struct Reading: Hashable, Sendable {
        /// The display name.
        package var name: String
        package var query: String
        package var above: Int

        package init(_ name: String = "the cluster load", query: String, above: Int) {
            self.name = name
            self.query = query
            self.above = above
        }
    }

    /// The URL of the Prometheus server.
    package var url: String
    /// The load queries.
    ///
    /// The load is high if any of them exceeds its threshold.
    package var loads: [Reading]
    /// An emergency query.
    ///
    /// While it exceeds its threshold, load defers nothing.
    package var unless: Reading?

    package init(url: String, loads: [Reading], unless: Reading? = nil) {
        self.url = url
        self.loads = loads
        self.unless = unless
    }

    package var queries: [String] {
        (self.loads + [self.unless].compactMap { $0 }).map(\.query)
    }
}
