// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// Which nodes a step is about, or why it must not be about any.
enum Targeting {
    case nodes([NodeName])
    case refused(String)

    /// An empty list is refused, and so is any number that `expect_targets` does not allow.
    static func resolve(_ targets: Targets?, _ context: RunContext) -> Targeting {
        guard let targets else {
            return .nodes([])
        }
        let value = context.evaluate(targets.nodes)
        guard case .list(let elements) = value else {
            let why = value.uncertainty.map { ": \($0)" } ?? ""
            return .refused(context.undetermined("the targets '\(targets.nodes.text)'") + why)
        }
        var nodes: [NodeName] = []
        for element in elements {
            guard let node = NodeValue.name(in: element), context.pinned.place(of: node) != nil else {
                return .refused("the targets '\(targets.nodes.text)' are not all nodes of the inventory")
            }
            if !nodes.contains(node) {
                nodes.append(node)
            }
        }
        guard !nodes.isEmpty else {
            return .refused(
                context.wording(
                    "the list of targets '\(targets.nodes.text)' is empty",
                    firstRelease: "the targets '\(targets.nodes.text)' are none"
                )
            )
        }
        if let expected = targets.expected, !expected.contains(nodes.count) {
            return .refused(
                "the targets '\(targets.nodes.text)' are \(nodes.count), expected were \(expected.text)"
            )
        }
        return .nodes(nodes)
    }
}

extension ClosedRange<Int> {
    /// `3` or `1 to 3`.
    var text: String {
        self.lowerBound == self.upperBound ? "\(self.lowerBound)" : "\(self.lowerBound) to \(self.upperBound)"
    }
}

extension ProbeRequest {
    /// Nothing when a value in it cannot be told: a probe of the wrong thing is worse than none.
    init?(
        _ specification: ProbeSpecification,
        targets: [NodeName],
        timeout: Milliseconds,
        _ context: RunContext
    ) {
        guard let question = specification.question(resolving: { context.exactText(of: $0, isAddress: $1) }) else {
            return nil
        }
        self.init(question: question, targets: targets, timeout: timeout)
        self.become = specification.become
    }
}

extension ProbeSpecification {
    /// The probe with its templates resolved; `nil` if one of them cannot be.
    package func question(resolving text: (Template, _ isAddress: Bool) -> String?) -> ProbeRequest.Question? {
        switch self {
        case .tcp(let port): return .tcp(port: port)
        case .zookeeper(let ask): return .zookeeper(ask)
        case .kafka(let ask): return .kafka(ask)
        case .generic(let call): return call.resolveTexts(text).map { .generic($0) }
        case .http(let http):
            let (url, path) = (http.url.map { text($0, false) }, http.path.map { text($0, false) } ?? "/")
            guard let path, url != .some(nil) else {
                return nil
            }
            return .http(url: url ?? nil, port: http.port, path: path)
        case .ssh(let command, _):
            let words = command.compactMap { text($0, false) }
            return words.count == command.count ? .ssh(words) : nil
        }
    }

    /// One record for each target, in the order of the targets; a target without a report is unknown throughout.
    func results(from reports: [ProbeReport], for targets: [NodeName], _ context: RunContext) -> [CELValue] {
        let type = self.descriptor.resultType
        guard !targets.isEmpty else {
            let facts = reports.first?.facts ?? ["problem": .string("no report came")]
            return [NodeValue.result(type, target: nil, .facts(facts), in: context)]
        }
        return targets.map { target in
            let facts = reports.first { $0.target == target }?.facts ?? ["problem": .string("no report came")]
            return NodeValue.result(type, target: target, .facts(facts), in: context)
        }
    }
}

extension PlanState {
    /// The expressions that decide something when the step begins, and whose facts must be fresh for it.
    var preparedExpressions: [Expression] {
        self.action.preparedExpressions + [self.timeout, self.pause].compactMap { $0 }
    }
}

extension PlanAction {
    /// The expressions that decide something when the step begins, and whose facts must be fresh for it.
    ///
    /// Messages are not among them: they tell what is known and must never hold up a run. `require` and `until` are not either:
    /// they are looked at again and again later.
    package var preparedExpressions: [Expression] {
        switch self {
        case .probe(let action): action.targets.map { [$0.nodes] } ?? []
        case .wait(let action): action.targets.map { [$0.nodes] } ?? []
        case .run(let action): action.targets.map { [$0.nodes] } ?? []
        case .choose(let action): action.branches.map(\.when)
        case .forEach(let action): [action.elements]
        case .call(let action): action.arguments.map(\.value)
        case .set(let values): values.map(\.value)
        case .pause(let length): [length]
        case .request, .approve, .notify, .parallel, .finish: []
        }
    }
}

extension WaitAction {
    /// A single look may take as long as the pause between two, within reason: a hung target must not hold up the others.
    ///
    /// A command gets longer, because Kafka's tools need several seconds to start a JVM and log in.
    var probeTimeout: Milliseconds {
        let limit: Milliseconds = if case .ssh = self.probe { .seconds(30) } else { .seconds(5) }
        return min(max(self.every, .seconds(1)), limit)
    }
}
