// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions
import RunActions
import Synchronization

/// Decides the conditions over opaque data while a machine handles one event.
///
/// A condition that earlier guesses determine is not asked again. Each other one takes the next answer of the script.
/// Beyond the script it takes its first option and is marked as open, so that the caller can try the others on a copy
/// of the machine.
package final class Guesser: Sendable {
    /// A condition with more than one possible truth.
    package struct Question: Hashable, Sendable {
        /// The expression that needed it.
        package let expression: String
        /// The condition itself, in terms of the data's origin.
        package let text: String
        /// The possible truths, where `nil` means that the data is missing or malformed.
        package let options: [Bool?]
        package fileprivate(set) var answer: Bool?
    }

    /// The result that an optimistic guesser looks for in place of the usual one.
    package enum Preference: Hashable, Sendable {
        case isFalse
        /// A list of this size.
        case size(Int)
        /// The usual result, after passing over this many sets of answers that give it.
        case skipping(Int)
    }

    /// The result of an expression that needed a guess.
    package struct Decision: Sendable {
        package let expression: String
        package let value: CELValue
    }

    private struct State {
        var guesses: Guesses
        var script: [Bool?]
        var questions: [Question] = []
        var decisions: [Decision] = []
    }

    /// The maximum number of combinations that are tried to find the wanted result of one expression.
    private static let trialLimit = 512

    let isOptimistic: Bool
    /// Whether `run.now`, `run.elapsed` and `run.requested_by` are opaque.
    let lacksRunData: Bool
    private let preferences: [String: Preference]
    private let scripted: Int
    private let state: Mutex<State>

    /// Creates a guesser.
    ///
    /// An optimistic one prefers the answers that make a condition true and a list non-empty. `preferences` overrides
    /// that by the text of the expression.
    package init(
        _ guesses: Guesses,
        script: [Bool?] = [],
        isOptimistic: Bool = false,
        lacksRunData: Bool = false,
        preferences: [String: Preference] = [:]
    ) {
        self.preferences = preferences
        self.isOptimistic = isOptimistic
        self.lacksRunData = lacksRunData
        self.scripted = script.count
        self.state = Mutex(State(guesses: guesses, script: script))
    }

    /// The earlier guesses that still hold, and the new ones.
    package var guesses: Guesses {
        self.state.withLock { $0.guesses }
    }

    /// The questions of this event, in order.
    package var questions: [Question] {
        self.state.withLock { $0.questions }
    }

    /// The decisions of an optimistic guesser in this event, in order.
    package var decisions: [Decision] {
        self.state.withLock { $0.decisions }
    }

    /// The first question that the script did not answer.
    package var open: Question? {
        self.questions.dropFirst(self.scripted).first
    }

    func forget(_ sources: [OpaqueSource]) {
        self.state.withLock { $0.guesses.forget(sources) }
    }

    /// Runs an evaluation of `expression`; `isWanted` recognizes the results that an optimistic guesser prefers.
    func decide(
        _ expression: String,
        isWanted: (CELValue) -> Bool,
        _ evaluate: (@escaping CELGuesser) -> CELValue
    )
        -> CELValue
    {
        guard self.isOptimistic else {
            return evaluate { self.truth(of: $0, in: expression) }
        }
        let asked = self.questions.count
        switch self.preferences[expression] {
        case nil: self.extendScript(expression, falseFirst: false, isWanted, evaluate)
        case .isFalse: self.extendScript(expression, falseFirst: true, { $0 == .bool(false) }, evaluate)
        case .size(let size):
            func hasSize(_ value: CELValue) -> Bool {
                if case .list(let elements) = value { elements.count == size } else { false }
            }
            self.extendScript(expression, falseFirst: true, hasSize, evaluate)
        case .skipping(let count):
            var found = 0
            func isLater(_ value: CELValue) -> Bool {
                found += isWanted(value) ? 1 : 0
                return found > count
            }
            self.extendScript(expression, falseFirst: false, isLater, evaluate)
        }
        let value = evaluate { self.truth(of: $0, in: expression) }
        if self.questions.count > asked {
            self.state.withLock { $0.decisions.append(Decision(expression: expression, value: value)) }
        }
        return value
    }

    /// Searches depth first for answers with a wanted result, and appends them to the script.
    private func extendScript(
        _ expression: String,
        falseFirst: Bool,
        _ isWanted: (CELValue) -> Bool,
        _ evaluate: (@escaping CELGuesser) -> CELValue
    ) {
        let (guesses, given) = self.state.withLock { ($0.guesses, Array($0.script.dropFirst($0.questions.count))) }
        var scripts = [given]
        for _ in 0..<Self.trialLimit {
            guard let script = scripts.popLast() else {
                return
            }
            let trial = Guesser(guesses, script: script)
            let value = evaluate { trial.truth(of: $0, in: expression) }
            if let open = trial.open {
                scripts += (falseFirst ? open.options : open.options.reversed()).filter { $0 != nil }.map {
                    script + [$0]
                }
            } else if isWanted(value) {
                self.state.withLock { $0.script += script.dropFirst(given.count) }
                return
            }
        }
    }

    private func truth(of proposition: CELProposition, in expression: String) -> Bool? {
        self.state.withLock { state in
            let options = state.guesses.all.options(for: proposition)
            guard options.count > 1 else {
                return options.first ?? nil
            }
            if state.script.count == state.questions.count {
                state.script.append(options[0])
            }
            let answer = state.script[state.questions.count]
            state.guesses.all.append(CELGuess(proposition, answer))
            state.questions.append(
                Question(expression: expression, text: proposition.text.withoutMarks, options: options, answer: answer)
            )
            return answer
        }
    }
}

/// A guesser belongs to one event and is no part of a run's state.
extension Guesser: Hashable {
    package static func == (left: Guesser, right: Guesser) -> Bool { true }

    package func hash(into hasher: inout Hasher) {}
}

extension String {
    /// A term as people see it.
    var withoutMarks: String {
        self.filter { $0 != "«" && $0 != "»" }
    }
}
