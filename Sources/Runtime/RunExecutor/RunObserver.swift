// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPorts
package import RunVocabulary

/// Observes a run's progress.
///
/// An observer must never slow the run down.
package protocol RunObserver: Sendable {
    func happened(_ event: RunEvent, in run: RunID)
    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID)
    func printed(_ output: CommandOutput, in run: RunID)
}
