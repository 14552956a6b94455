// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

extension RunBinding {
    /// Whether a node only mirrors one of the run's clusters, and so is idle while the other direction is in use.
    package func isStandby(_ node: NodeName) -> Bool {
        self.inventory[node]?.roles == ["mirror"] && self.plan.spansClusters
    }
}
