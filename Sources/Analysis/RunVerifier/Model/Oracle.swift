// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// Enumerates the answers of unmodelled programs and services: every answer that a condition of the plan can
/// distinguish.
struct Oracle: Sendable {
    private let statuses: [Int64]
    private let webStatuses: [Int64]
    private let lags: [Int64]
    /// Whether a condition can tell a refused HTTP connection from no answer.
    private let triesRefusal: Bool
    private var readings: OracleReadings
    private var readingsByStep: [StepName: OracleReadings] = [:]
    /// Its probe is answered by the state of the disks.
    private let fullDisk: KafkaAssumptions.FullDisk?
    /// The candidate outputs and response bodies: the empty text, those that the runbook compares with, and the assumed
    /// ones, followed by those for the declared outputs of each step.
    let texts: [String]
    let declared: DeclaredCandidates
    /// The first of ``texts``, which are tried for every step.
    let commonTexts: [String]
    /// The index of the text that stands for opaque output, in a search with guesses.
    let opaqueText: Int?
    /// The other fields of probe results that are opaque.
    let opaqueFields: Set<String>
    /// The declared outputs that only conditions with constants read, so that concrete values cover them.
    private let coveredOutputs: Set<[StepOutput]>
    /// The indices of the texts for each list of declared outputs.
    private let outputTexts: [[StepOutput]: Range<Int>]

    /// The fields that expose command output or response bodies.
    static let textFields: Set<String> = ["stdout", "body", "json"]
    /// The maximum number of answer combinations for one probe and one text.
    static let combinationLimit = 1_024
    /// The lag to try if no threshold can be found.
    private static let largeLag: Int64 = 1_000_000

    init(_ binding: RunBinding, _ assumptions: Assumptions) {
        self.fullDisk = assumptions.kafka.fullDisk
        let boundaryValues = BoundaryValues(binding)
        self.statuses = Self.statuses(boundaryValues.comparisons(of: ["exit_status"]))
        let named = (boundaryValues.everything(about: "status")?.wholeNumbers ?? []).flatMap { [$0, $0 + 1] }
        self.webStatuses =
            [200, 500] + Set(named).subtracting([200, 500]).filter { (200..<600).contains($0) }.sorted()
        self.lags = Self.lags(boundaryValues.comparisons(of: ["lag_seconds", "lag_messages"]))
        self.triesRefusal = boundaryValues.reads(anyOf: ["answered"])
        self.readings = OracleReadings(boundaryValues)
        self.declared = DeclaredCandidates(boundaryValues, nodes: binding.inventory.nodes)
        // Opaque output covers every text that the conditions mention.
        var texts = Self.texts(
            assumptions.guesses ? [] : boundaryValues.comparisons(of: Self.textFields),
            assumptions.prints
        )
        self.commonTexts = texts
        self.opaqueText = assumptions.guesses ? texts.count : nil
        texts += assumptions.guesses ? [""] : []
        self.opaqueFields = assumptions.guesses ? LackedData(binding.plan, isConfigured: true).probeFields : []
        let declared = self.declared
        self.coveredOutputs =
            boundaryValues.reads(anyOf: LackedData.outputFields)
            ? [] : Set(binding.plan.states.compactMap(\.state.outputs).filter(declared.covers))
        var outputTexts: [[StepOutput]: Range<Int>] = [:]
        for outputs in binding.plan.states.compactMap(\.state.outputs) where outputTexts[outputs] == nil {
            let first = texts.count
            texts += self.declared.texts(for: outputs)
            outputTexts[outputs] = first..<texts.count
        }
        self.texts = texts
        self.outputTexts = outputTexts
        let reads = ResultReads(binding.plan)
        for (_, state) in binding.plan.states where self.readingsByStep[state.step] == nil {
            if case .generic? = state.action.probe {
                self.readingsByStep[state.step] = self.readings.narrowed(to: reads.fields(of: state.step))
            }
        }
    }

    /// Returns the oracle for a pending request, which varies only the fields that are read from its step.
    func answering(_ ask: RunSearchState.PendingRequest, of machine: RunMachine) -> Oracle {
        guard case .visibility(let request, let order) = ask, case .generic = order.question,
            let readings = machine.state(awaiting: request).flatMap({ self.readingsByStep[$0.step] })
        else {
            return self
        }
        var oracle = self
        oracle.readings = readings
        return oracle
    }

    /// Returns the indices of the texts to try for a step, of which the first is the empty text.
    func textIndices(for state: @autoclosure () -> PlanState?) -> [Int] {
        let outputs = self.outputTexts.isEmpty ? nil : state()?.outputs
        let own = outputs.flatMap { self.outputTexts[$0] }
        // A file step always reports whether the file has changed: by default that it has, and here that it has not.
        if let own, state()?.action.file != nil {
            return [0, own.lowerBound]
        }
        let opaque = outputs.map(self.coveredOutputs.contains) == true ? nil : self.opaqueText
        return Array(self.commonTexts.indices) + (own ?? 0..<0) + (opaque.map { [$0] } ?? [])
    }

    /// Returns the inputs that the next approver of a gate may give.
    func inputs(at gate: Gate, in machine: RunMachine) -> [[String: String]] {
        guard !gate.inputs.isEmpty else {
            return [[:]]
        }
        let agreed = machine.openGates.first { $0.gate.step == gate.step }?.agreed ?? []
        return agreed.isEmpty ? self.declared.votes(for: gate.inputs) : [agreed.texts]
    }

    private static func texts(_ comparisons: [BoundaryValues.Term], _ prints: [String]) -> [String] {
        let parsed = comparisons.filter(\.isParsed)
        let compared = BoundaryValues.Term(joining: parsed)
        let numbers =
            compared.numbers.allSatisfy { $0 == $0.rounded() }
            ? OracleReadings.wholeCuts(around: compared).map { "\($0)" }
            : OracleReadings.cuts(around: compared).map { $0 == $0.rounded() ? "\(Int64(exactly: $0) ?? 0)" : "\($0)" }
        let words = comparisons.flatMap(\.words) + (parsed.isEmpty ? [] : numbers)
        var texts = [""]
        // Skip separators, which are not candidate outputs.
        for text in prints + words.filter({ $0.contains { $0.isLetter || $0.isNumber } }) where !texts.contains(text) {
            texts.append(text)
        }
        return texts
    }

    /// Returns the number of answer combinations of the targets, not counting output texts.
    func combinations(for question: ProbeRequest.Question, targets: Int) -> Int {
        let options = self.options(for: question)
        // Without targets, the engine itself probes once.
        return (0..<max(targets, 1)).reduce(1) { all, _ in min(all * options, Self.combinationLimit) }
    }

    /// Returns the statuses to try for an action, besides its usual success and failure.
    func otherStatuses(of act: Action) -> [Int] {
        let all = if case .request = act.command { self.webStatuses } else { self.statuses }
        let accepted = (act.expected ?? []).map(\.lowerBound).filter { !all.contains(Int64($0)) }
        return (all.map(Int.init) + accepted).filter { $0 != act.successStatus && $0 != act.failureStatus }
    }

    /// Whether some combinations of answers are not tried.
    func isCutShort(_ order: ProbeRequest) -> Bool {
        let others =
            order.targets.count > 1 ? self.combinations(for: order.question, targets: order.targets.count - 1) : 1
        return others * self.options(for: order.question) > Self.combinationLimit
    }

    func asksAboutDisk(_ question: ProbeRequest.Question) -> Bool {
        self.fullDisk?.isAsked(by: question) ?? false
    }

    /// Whether the probe's answer includes an unmodelled text.
    func hasText(_ question: ProbeRequest.Question) -> Bool {
        switch question {
        case .ssh, .http: !self.asksAboutDisk(question)
        case .generic(let call): call.descriptor == .plugin
        case .tcp, .zookeeper, .kafka: false
        }
    }

    /// Returns the lags to try: zero, one between any two thresholds, one above all, and a threshold itself if it can
    /// be distinguished from the values below it.
    private static func lags(_ comparisons: [BoundaryValues.Term]) -> [Int64] {
        let thresholds = comparisons.flatMap(\.wholeNumbers).filter { $0 >= 0 }
        guard !thresholds.isEmpty else {
            return comparisons.isEmpty ? [0] : [0, Self.largeLag]
        }
        let exact =
            comparisons.filter { !$0.isOrder }.flatMap(\.wholeNumbers)
            + thresholds.filter { one in thresholds.count { $0 == one } > 1 }
        return Set([0] + thresholds.map { $0 + 1 } + exact.filter { $0 > 0 }).sorted()
    }

    /// Returns 0, 1, the statuses that conditions mention, and one that none mentions.
    private static func statuses(_ comparisons: [BoundaryValues.Term]) -> [Int64] {
        var all: [Int64] = [0, 1]
        for comparison in comparisons {
            let named = comparison.wholeNumbers
            for status in named + (comparison.isOrder ? named.map { $0 + 1 } : [])
            where (0...255).contains(status) && !all.contains(status) {
                all.append(status)
            }
        }
        return all + [(2...255).first { !all.contains($0) } ?? 255]
    }

    func options(for question: ProbeRequest.Question) -> Int {
        switch question {
        case .ssh: self.asksAboutDisk(question) ? 1 : self.statuses.count + 1
        // Without a URL the target's own process accepts or refuses the connection.
        case .http(let url, _, _): self.webStatuses.count + (self.triesRefusal && url != nil ? 2 : 1)
        case .kafka(let ask): ask.contains(.lag) ? self.lags.count : 1
        case .generic(let call): call.descriptor == .kraftLog ? 1 : self.readings[call.descriptor].count + 1
        case .tcp, .zookeeper: 1
        }
    }

    /// Returns the facts to add to the modelled ones, or `nil` for a timeout.
    func facts(_ option: Int, saying text: String, for question: ProbeRequest.Question) -> [String: Fact]? {
        switch question {
        case .ssh:
            guard option < self.statuses.count, !self.asksAboutDisk(question) else {
                return nil
            }
            return [
                "answered": .bool(true), "exit_status": .int(self.statuses[option]), "stdout": .string(text),
                "stderr": .string(""), "problem": .string(""),
            ]
        case .http:
            guard option < self.webStatuses.count else {
                return option == self.webStatuses.count ? nil : ProbeRequest.Question.refusedFacts
            }
            return [
                "answered": .bool(true), "status": .int(self.webStatuses[option]), "body": .string(text),
                "problem": .string(""),
            ]
        case .kafka(let ask):
            // Time lag and record lag use the same value.
            let lag = Fact.int(self.lags[option])
            return ask.contains(.lag) ? ["lag_seconds": lag, "lag_messages": lag] : [:]
        // The model knows the controllers' logs.
        case .generic(let call) where call.descriptor == .kraftLog: return nil
        case .generic(let call):
            return self.readings[call.descriptor].facts(option)?
                .merging(self.hasText(question) ? ["stdout": .string(text)] : [:]) { $1 }
        case .tcp, .zookeeper: return [:]
        }
    }

    func text(_ option: Int, for question: ProbeRequest.Question) -> String {
        switch question {
        case .ssh: option < self.statuses.count ? "exit status \(self.statuses[option])" : "no answer"
        case .http where option > self.webStatuses.count: "connection refused"
        case .http: option < self.webStatuses.count ? "status \(self.webStatuses[option])" : "no answer"
        case .kafka(let ask): ask.contains(.lag) ? "a lag of \(self.lags[option])" : ""
        case .generic(let call): call.descriptor == .kraftLog ? "" : self.readings[call.descriptor].text(option)
        case .tcp, .zookeeper: ""
        }
    }
}

extension PlanState {
    /// The expressions that determine a step's targets and iterations.
    var lists: [Expression] {
        switch self.action {
        case .probe(let action): action.targets.map { [$0.nodes] } ?? []
        case .wait(let action): action.targets.map { [$0.nodes] } ?? []
        case .run(let action): action.targets.map { [$0.nodes] } ?? []
        case .forEach(let action): [action.elements]
        case .call(let action): action.arguments.map(\.value)
        case .approve(let action), .confirm(let action): action.inputs?.compactMap(\.valuesFrom) ?? []
        case .request, .notify, .choose, .parallel, .set, .pause, .finish: []
        }
    }

    var conditions: [Expression] {
        var all = [self.when, self.require].compactMap { $0 }
        switch self.action {
        case .choose(let action): all += action.branches.map(\.when)
        case .wait(let action): all += action.conditions
        case .run(let action): all += action.verify?.conditions ?? []
        case .set(let values): all += values.map(\.value)
        case .request(let action): all += action.verify?.conditions ?? []
        case .probe, .approve, .confirm, .notify, .parallel, .forEach, .call, .pause, .finish: break
        }
        return all
    }
}
