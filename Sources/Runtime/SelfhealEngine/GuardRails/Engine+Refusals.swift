// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import RunCore
import RunStorage
package import RunVocabulary

extension Engine {
    /// The most runs whose journals a refusal reads.
    private static let awaitingRunLimit = 20

    /// Returns a refusal that unfinished runs cause, with the answer that one of them waits for.
    ///
    /// A command in doubt comes first, and replaces the `help`, which may offer a way around the run.
    package func refusal(
        _ kind: ControlFailure.Kind,
        _ reason: String,
        help: String,
        behind runs: [RunID]
    ) async -> ControlFailure {
        var waits: [(run: RunID, answer: AwaitedAnswer)] = []
        for run in runs.prefix(Self.awaitingRunLimit) {
            if let answer = await self.store.answer(awaitedBy: run) {
                waits.append((run, answer))
            }
        }
        guard let (run, answer) = waits.first(where: \.answer.isDoubt) ?? waits.first else {
            return ControlFailure(kind, reason, help: help)
        }
        let text = "\(reason). Run \(run) \(answer.text.printableLines)"
        return ControlFailure(kind, text, help: answer.isDoubt ? ControlFailure.settleFirst : help)
    }
}

extension Store {
    /// Returns `nil` also for an unreadable run, which is reported when it is driven.
    func answer(awaitedBy run: RunID) async -> AwaitedAnswer? {
        try? await StoredRun(id: run, store: self).machine().awaitedAnswer
    }
}
