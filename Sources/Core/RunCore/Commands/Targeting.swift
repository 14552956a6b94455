// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
package import RunPlan
import RunVocabulary

/// The target nodes of a step, or the reason that they are refused.
enum Targeting {
    case nodes([NodeName])
    case refused(String)

    /// Resolves a step's targets.
    ///
    /// An empty list is refused, as is a count that `expect_targets` does not allow.
    static func resolve(_ targets: Targets?, _ context: RunContext) -> Targeting {
        guard let targets else {
            return .nodes([])
        }
        let value = context.decideList(targets.nodes, of: targets.expected)
        if let nodes = context.undecidedTargets(value, of: targets.nodes) {
            return .nodes(nodes)
        }
        // One target, such as the first node of a filter, is compiled as a list of one.
        var uncertainty = value.uncertainty
        if case .list(let elements) = value {
            uncertainty = elements.lazy.compactMap(\.uncertainty).first
        }
        guard case .list(let elements) = value, uncertainty == nil else {
            let why = uncertainty.map { ": \($0)" } ?? ""
            return .refused(context.undetermined("the targets\(context.mention(of: targets.nodes))") + why)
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
            let list = targets.nodes.cel.oneLine.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
            let advice = "; to run the step only where needed, add when: \"size(\(list)) > 0\""
            return .refused(
                "the list of targets\(context.mention(of: targets.nodes)) is empty\(advice)"
            )
        }
        if let expected = targets.expected, !expected.contains(nodes.count) {
            return .refused(
                "the targets\(context.mention(of: targets.nodes)) are \(nodes.count), expected were \(expected.text)"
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
    /// Fails if any value in the probe is unknown, because probing the wrong thing is worse than not probing.
    init?(
        _ specification: ProbeSpecification,
        targets: [NodeName],
        timeout: Milliseconds,
        maxOutput: Int? = nil,
        tools: KafkaTools? = nil,
        _ context: RunContext
    ) {
        func resolve(_ names: NamedValues) -> Question? {
            specification.question(
                resolving: { context.outgoingText(of: $0, with: names, as: $1) },
                spreading: { context.outgoingArguments(of: $0, with: names) }
            )
        }
        var byTarget: [NodeName: Question] = [:]
        for target in specification.readsTarget ? targets : [] {
            guard let question = resolve(["target": NodeValue.value(of: target, in: context)]) else {
                return nil
            }
            byTarget[target] = question
        }
        guard let question = targets.first.flatMap({ byTarget[$0] }) ?? resolve([:]) else {
            return nil
        }
        self.init(question: question, targets: targets, timeout: timeout)
        self.questionsByTarget = byTarget
        self.tools = tools
        self.become = specification.become
        let share = CommandReport.raisedProbeLimit / (2 * max(targets.count, 1))
        self.outputLimit = maxOutput.map { min($0, max(share, OutputLimit.standard)) }
    }
}

extension RunContext {
    /// Returns the reason that a probe cannot be sent to these targets.
    func refusal(of probe: ProbeSpecification, on targets: [NodeName]) -> String {
        var cause: String?
        let names: [NamedValues] =
            targets.isEmpty ? [[:]] : targets.map { ["target": NodeValue.value(of: $0, in: self)] }
        for extra in names where cause == nil {
            _ = probe.question { template, role in
                cause = cause ?? self.problem(with: template, extra, as: role)
                return ""
            } spreading: { word in
                cause = cause ?? self.problem(spreading: word, extra)
                return []
            }
        }
        return self.undetermined("a value in the probe") + (cause.map { ": \($0)" } ?? "")
    }
}

extension ProbeSpecification {
    fileprivate var readsTarget: Bool {
        self.templates.contains { $0.cel.interpolations.contains { $0.expression.freeNames.contains("target") } }
    }

    /// The probe with its templates resolved; `nil` if one of them cannot be.
    ///
    /// `arguments` resolves a word `${{ ...list }}` of a command.
    package func question(
        resolving text: (Template, TextRole) -> String?,
        spreading arguments: (Template) -> [String]? = { _ in nil }
    ) -> ProbeRequest.Question? {
        switch self {
        case .tcp(let port): return .tcp(port: port)
        case .zookeeper(let ask): return .zookeeper(ask)
        case .kafka(let ask): return .kafka(ask)
        case .generic(let call): return call.resolveTexts(text).map { .generic($0) }
        case .http(let http):
            let (url, path) = (http.url.map { text($0, .url) }, http.path.map { text($0, .path) } ?? "/")
            guard let path, url != .some(nil) else {
                return nil
            }
            return .http(url: url ?? nil, port: http.port, path: path)
        case .ssh(let command, _):
            let words = command.compactMap { word in
                word.cel.spreadList == nil ? text(word, .plain).map { [$0] } : arguments(word)
            }
            return words.count == command.count ? .ssh(Array(words.joined())) : nil
        }
    }

    /// Returns one record per target, in target order.
    ///
    /// All fields of a target without a report are unknown.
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

extension Verify {
    /// Returns the names that `expect` sees with this answer.
    func names(for reports: [ProbeReport], on targets: [NodeName], _ context: RunContext) -> NamedValues {
        let results = self.probe.results(from: reports, for: targets, context)
        let target = targets.first.map { NodeValue.value(of: $0, in: context) } ?? .null
        return ["result": results.first ?? .null, "results": .list(results), "target": target]
    }
}

extension PlanState {
    /// The expressions that are evaluated on entry and need fresh facts.
    var preparedExpressions: [Expression] {
        self.action.preparedExpressions + [self.timeout, self.pause].compactMap { $0 }
    }
}

extension PlanAction {
    /// The expressions that are evaluated on entry and need fresh facts.
    ///
    /// Messages are excluded, because they only report what is known and must never delay a run. `require` and `until`
    /// are excluded because they are evaluated repeatedly later.
    package var preparedExpressions: [Expression] {
        switch self {
        case .probe(let action): action.targets.map { [$0.nodes] } ?? []
        case .wait(let action): action.targets.map { [$0.nodes] } ?? []
        case .run(let action): (action.targets.map { [$0.nodes] } ?? []) + action.batch.expressions
        case .choose(let action): action.branches.map(\.when)
        case .forEach(let action): [action.elements] + (action.computedSerial.map { [$0] } ?? [])
        case .call(let action): action.arguments.map(\.value)
        case .set(let values): values.map(\.value)
        case .pause(let length): [length]
        case .approve(let action), .confirm(let action): action.inputs?.compactMap(\.valuesFrom) ?? []
        case .request, .notify, .parallel, .finish: []
        }
    }
}

extension WaitAction {
    /// The timeout of one probe: the polling interval, within limits, so that a hung target does not delay the others.
    ///
    /// A command gets longer, because Kafka's tools need several seconds to start a JVM and log in.
    var probeTimeout: Milliseconds {
        guard !self.probe.descriptor.readsClusters else {
            return .minutes(1)
        }
        let limit: Milliseconds = self.probe.descriptor.runsOverSSH ? .seconds(30) : .seconds(5)
        return min(max(self.every, .seconds(1)), limit)
    }
}
