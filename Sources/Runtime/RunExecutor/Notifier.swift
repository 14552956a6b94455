// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// Sends notifications.
package protocol Notifier: Sendable {
    /// Waits for the first result of a notice on each of its channels; the delivery may continue after a failure.
    func notify(_ notice: Notice, of binding: RunBinding, at moment: Instant) async -> [Delivery]
}
