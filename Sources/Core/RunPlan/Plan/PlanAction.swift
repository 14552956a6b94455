// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

package import RunVocabulary

/// The action of a state, with one case for each verb.
package indirect enum PlanAction: Hashable, Sendable, Codable {
    case probe(ProbeAction)
    case wait(WaitAction)
    case run(RunAction)
    case request(RequestAction)
    case approve(ApproveAction)
    /// A manual step, which waits like a gate and never counts as an approval.
    case confirm(ApproveAction)
    case notify(NotifyAction)
    case choose(ChooseAction)
    case forEach(ForEachAction)
    case parallel(ParallelAction)
    case call(CallAction)
    case set(values: [NamedExpression])
    case pause(length: Expression)
    case finish(outcome: RunOutcome, message: Template?)

    /// The verbs that only evaluate expressions, and therefore do no work.
    package static let evaluatingVerbs: Set<String> = ["choose", "if", "ensure", "set"]

    /// The verb as a runbook writes it.
    package var verb: String {
        switch self {
        case .probe: "probe"
        case .wait: "wait"
        case .run(let action): action.file == nil ? "run" : "file"
        case .request: "request"
        case .approve: "approve"
        case .confirm: "confirm"
        case .notify: "notify"
        case .choose(let action): action.form?.rawValue ?? "choose"
        case .forEach: "for_each"
        case .parallel: "parallel"
        case .call: "call"
        case .set: "set"
        case .pause: "pause"
        case .finish: "finish"
        }
    }

    private enum CodingKeys: String, CodingKey {
        case probe = "probe"
        case wait = "wait"
        case run = "run"
        case request = "request"
        case approve = "approve"
        case confirm = "confirm"
        case notify = "notify"
        case choose = "choose"
        case forEach = "forEach"
        case parallel = "parallel"
        case call = "call"
        case set = "set"
        case pause = "pause"
        case finish = "finish"
    }

    private enum ProbeCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum WaitCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum RunCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum RequestCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum ApproveCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum ConfirmCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum NotifyCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum ChooseCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum ForEachCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum ParallelCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum CallCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum SetCodingKeys: String, CodingKey { case values = "values" }
    private enum PauseCodingKeys: String, CodingKey { case length = "length" }

    private enum FinishCodingKeys: String, CodingKey {
        case outcome = "outcome"
        case message = "message"
    }
}

package struct NamedExpression: Hashable, Sendable, Codable {
    package var name: String
    package var value: Expression

    package init(name: String, value: Expression) {
        self.name = name
        self.value = value
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case value = "value"
    }
}

/// A step's target nodes and their expected number.
package struct Targets: Hashable, Sendable, Codable {
    package var nodes: Expression
    /// The allowed number of targets.
    ///
    /// Zero targets are always refused.
    package var expected: ClosedRange<Int>?

    package init(nodes: Expression, expected: ClosedRange<Int>? = nil) {
        self.nodes = nodes
        self.expected = expected
    }

    private enum CodingKeys: String, CodingKey {
        case nodes = "nodes"
        case expected = "expected"
    }
}

extension PlanAction {
    /// The probe of a `probe` or `wait` step, or of the `verify` of a command.
    package var probe: ProbeSpecification? {
        switch self {
        case .probe(let action): action.probe
        case .wait(let action): action.probe
        case .run(let action): action.verify?.probe
        case .request(let action): action.verify?.probe
        case .approve, .confirm, .notify, .choose, .forEach, .parallel, .call, .set, .pause, .finish: nil
        }
    }
}
