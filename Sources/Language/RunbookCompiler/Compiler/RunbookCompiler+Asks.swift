// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Compiles the routes that ask an operator.
extension RunbookCompiler {
    /// Returns the step's questions, and makes each of their outcomes fail the list, which is what an abort does.
    mutating func asks(of step: StepSyntax, _ routes: inout Routes) -> [FailureQuestion]? {
        guard !step.asks.isEmpty else {
            return nil
        }
        let routed = step.routes.map(\.outcome) + step.asks.map(\.outcome)
        return step.asks.compactMap { syntax in
            if let problem = Diagnostic.misplacedAsk(syntax, beside: step.verb) {
                self.report(problem)
                return nil
            }
            if let list = syntax.emptyChannels {
                self.report(.emptyChannelList("ask", at: list))
            }
            routes.timedOut = syntax.outcome == .timedOut ? .fail : routes.timedOut
            routes.refused = syntax.outcome == .refused ? .fail : routes.refused
            let others: [Outcome] = syntax.outcome == .failed ? [.timedOut, .refused] : []
            return FailureQuestion(
                outcomes: [syntax.outcome] + others.filter { !routed.contains($0) },
                from: self.approvers(syntax.from),
                timeout: syntax.timeout?.value ?? .minutes(60),
                channels: syntax.channels.map(\.value),
                retries: syntax.retries?.value ?? 3
            )
        }
    }
}

extension Diagnostic {
    /// Returns `nil` if the route may ask.
    fileprivate static func misplacedAsk(_ ask: AskSyntax, beside verb: VerbSyntax) -> Self? {
        func error(_ message: String, help: String) -> Self {
            Self(code: Code(273), severity: .error, message: message, span: ask.key, help: help)
        }
        guard ask.outcome != .inDoubt else {
            return error(
                "'if_in_doubt' cannot ask, because a retry could send the command twice",
                help: "remove 'if_in_doubt'; the run then waits until an operator settles the command"
            )
        }
        switch verb {
        case .run, .request, .probe, .wait, .invalid: return nil
        case .forEach, .parallel, .call:
            return error(
                "'\(verb.word)' cannot ask, because a retry would repeat the steps that succeeded",
                help: "move the 'ask' to the steps inside it"
            )
        case .approve, .confirm, .notify, .choose, .set, .pause, .finish:
            return error(
                "'\(verb.word)' cannot ask to be retried or skipped",
                help: "name the next step instead; only 'run', 'request', 'probe' and 'wait' can ask"
            )
        }
    }
}
