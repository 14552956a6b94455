// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LiveProbes
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration

/// Gives the rule of the single writer its facts.
extension SelfhealConfiguration {
    func mirroredPair(for binding: RunBinding) -> MirroredPair? {
        guard self.hasBuiltInFailover else {
            return nil
        }
        let (primary, secondary) = self.failoverPair(or: binding.parameters)
        return MirroredPair(primary: primary, secondary: secondary, in: self.spanningInventory)
    }
}

extension LiveProbeRunner {
    func coordinatorState(in inventory: Inventory) async -> CoordinatorState {
        do throws(FailoverProblem) {
            let site = try FailoverSite(self, in: inventory, timeout: .seconds(10))
            guard let holder = try await site.lockHolder() else {
                return .settled(active: try await site.active())
            }
            return holder == self.failover?.holder ? .ownMove : .otherMove(holder: holder)
        } catch {
            return .unreadable
        }
    }
}
