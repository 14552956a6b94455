// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import LiveProbes
import RunPlan
package import SelfhealConfiguration

extension Engine {
    /// Refuses a configuration that a running engine cannot change to, so that a follower decides as its leader does.
    package static func checkChange(from old: SelfhealConfiguration, to new: SelfhealConfiguration) throws(EngineError)
    {
        guard new.hasStore(of: old) else {
            throw EngineError("changing 'store:' or 'high_availability:' needs a restart")
        }
        _ = try new.outboxChannels(over: CurlTransfer())
        do {
            try DescriptorLimit.raise(forNodes: new.spanningInventory.nodes.count)
        } catch {
            throw EngineError("\(error)")
        }
    }
}
