// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

extension Action {
    /// Whether systemd, a container engine or Kubernetes completes it only once a new process has replaced the old one.
    func awaitsNewProcess(in inventory: Inventory) -> Bool {
        guard case .arguments(let words) = self.command else {
            return false
        }
        return ServiceDriver(command: words) != nil
            || self.target.flatMap { inventory[$0]?.pod?.command(.restart) } == words
    }
}
