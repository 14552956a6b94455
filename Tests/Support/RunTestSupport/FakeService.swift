// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunCore
import RunPorts
package import RunVocabulary
import Synchronization

/// A fake HTTP service that records the requests that it executed.
///
/// It honours idempotency keys: a repeated key gets the earlier response and is executed once. It outlives the engine.
package final class FakeService: RequestRunner {
    private struct State {
        var ledger: [String] = []
        var answers: [EffectID: CommandReport] = [:]
        var sendings: [EffectID] = []
        /// The scripted responses in order, by summary.
        ///
        /// A request without one gets a status that it expects.
        var endings: [String: [CommandReport.Ending]] = [:]
        var bodies: [String] = []
    }

    private let state = Mutex(State())

    package init() {}

    /// The executed requests, in order.
    package var ledger: [String] { self.state.withLock(\.ledger) }
    package var sendings: [EffectID] { self.state.withLock(\.sendings) }
    package var bodies: [String] { self.state.withLock(\.bodies) }

    package func end(_ summary: String, with endings: [CommandReport.Ending]) {
        self.state.withLock { $0.endings[summary] = endings }
    }

    package func send(_ act: Action) async -> CommandReport {
        self.state.withLock { state in
            state.sendings.append(act.effect)
            if case .request(let request) = act.command {
                state.bodies.append(request.body?.value ?? "")
            }
            if act.repeating == .guarded, let before = state.answers[act.effect] {
                return before
            }
            var endings = state.endings[act.summary] ?? []
            let ending = endings.isEmpty ? .exited(status: act.successStatus) : endings.removeFirst()
            state.endings[act.summary] = endings
            if case .notSent = ending {
                return CommandReport(ending)
            }
            state.ledger.append(act.summary)
            let report = CommandReport(ending, standardOutput: "{\"task\": \(state.ledger.count)}")
            state.answers[act.effect] = report
            return report
        }
    }

    package func inquire(_ act: Action) async -> CommandReport {
        guard act.repeating != .never else {
            return CommandReport(.inDoubt(reason: "a request cannot use receipts"))
        }
        return await self.send(act)
    }

    package func stop(_ effect: EffectID) async -> Bool {
        false
    }
}
