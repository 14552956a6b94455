// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import SelfhealEngine

extension Daemon {
    /// Keeps a problem open while the silences in Alertmanager cannot be updated.
    func reportSilences() {
        guard let failure = self.engine.silences.failure else {
            return self.clear(DaemonProblem.silences, "The silences in Alertmanager match the holds again.")
        }
        let message = "Alerts of held nodes may page, because \(failure). Check 'watch.alertmanager'."
        self.problemReports.add(.raise(DaemonProblem.silences, .warning, message), throttledBy: "", at: self.now)
    }
}
