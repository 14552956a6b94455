// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The time limits of a run's node probes.
///
/// Probes enforce them, and the bound on a run's duration relies on them.
extension Inventory {
    /// The timeout of a monitor that sets none.
    package static let probeTimeout = Milliseconds.seconds(3)
    /// The maximum number of nodes probed concurrently.
    package static let probeConcurrency = 256

    /// The worst-case time to probe all nodes.
    package var maxProbeDuration: Milliseconds {
        let timeout = self.nodes.flatMap(\.allMonitors).compactMap(\.timeout).reduce(Self.probeTimeout, max)
        // A silent node also gets a plain connection attempt. Vantage nodes then probe it, with a timeout rounded up to
        // whole seconds and the same time again to reach them.
        let one = self.vantage == nil ? timeout : timeout * 4 + .seconds(1)
        return one * ((self.nodes.count + Self.probeConcurrency - 1) / Self.probeConcurrency)
    }
}
