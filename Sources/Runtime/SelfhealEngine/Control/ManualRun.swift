// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan

/// A manual run that is being passed to the daemon.
package struct ManualRun: Sendable {
    package let binding: RunBinding
    package let source: String
    package let isAnyway: Bool
    /// Receives the run's progress, or its refusal.
    package let follower: RunFollower

    package init(binding: RunBinding, source: String, isAnyway: Bool, follower: RunFollower) {
        self.binding = binding
        self.source = source
        self.isAnyway = isAnyway
        self.follower = follower
    }
}
