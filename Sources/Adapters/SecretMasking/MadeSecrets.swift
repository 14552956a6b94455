// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import Synchronization

/// The secret outputs that a run has so far, and the mask that grows with them.
final class MadeSecrets: Sendable {
    /// The texts of a step's outputs, or the reason that they are lost.
    typealias Entry = Result<[String: Secret<String>], RunSecrets.Missing>

    private struct State {
        var entries: [EffectID: Entry] = [:]
        var masked: [String]
        var hasLoss = false
        /// Built on demand, because a resumed run adds many secrets at once.
        var mask: SecretMask?
    }

    private let state: Mutex<State>

    /// Creates a set without outputs, whose mask has the run's other secrets.
    init(masking others: [String]) {
        self.state = Mutex(State(masked: others))
    }

    var isEmpty: Bool {
        self.state.withLock { $0.entries.isEmpty }
    }

    /// Whether a secret is lost, so that no mask can find it.
    var hasLoss: Bool {
        self.state.withLock { $0.hasLoss }
    }

    var mask: SecretMask {
        self.state.withLock { state in
            let mask = state.mask ?? SecretMask(state.masked)
            state.mask = mask
            return mask
        }
    }

    func add(_ entry: Entry, of effect: EffectID) {
        self.state.withLock { state in
            state.entries[effect] = entry
            switch entry {
            case .success(let values):
                (state.masked, state.mask) = (state.masked + values.values.map { $0.reveal() }, nil)
            case .failure: state.hasLoss = true
            }
        }
    }

    func value(of name: SecretOutputName) throws(RunSecrets.Missing) -> Secret<String> {
        let cause: String
        switch self.state.withLock({ $0.entries[name.effect] }) {
        case .success(let values)?:
            if let value = values[name.output] {
                return value
            }
            cause = "its step gave no value"
        case .failure(let missing)?: cause = missing.message
        case nil: cause = "the store does not have it"
        }
        throw RunSecrets.Missing(
            message: "the secret '\(name.output)' is lost, because \(cause). It may be installed somewhere; "
                + "to replace it with a new one, retry with --from and the step that makes it"
        )
    }
}
