// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// What the steps of one sequence left behind, and the names its surroundings gave it.
struct Scope: Hashable, Sendable {
    /// One for each step that was left, in no order that matters.
    private(set) var records: [StepRecord] = []
    var variables: NamedValues = [:]
    /// The nodes that people agreed to, for each step that a gate of this list has told.
    var approved: [StateID: [NodeName]] = [:]
    /// How many iterations share what may be kept of their output.
    var width = 1
    /// Set where a called runbook begins: names are not looked for any further out.
    var frame: CopyOnWriteBox<Frame>?

    init(variables: NamedValues = [:], width: Int = 1, frame: Frame? = nil) {
        self.variables = variables
        self.width = width
        self.frame = frame.map { CopyOnWriteBox($0) }
    }

    func record(of step: StepName) -> StepRecord? {
        // What was left last is asked for most.
        for index in self.records.indices.reversed() where self.records[index].name.text.isSame(as: step.text) {
            return self.records[index]
        }
        return nil
    }

    /// Of a step that is left once more, the record takes the place of the one before.
    mutating func keep(_ record: StepRecord, isFirst: Bool) {
        if !isFirst, let index = self.records.firstIndex(where: { $0.name == record.name }) {
            self.records[index] = record
        } else {
            self.records.append(record)
        }
    }

    /// Sees what the steps of another list left behind.
    mutating func takeOver(_ other: Scope) {
        self.records = other.records
        self.variables = other.variables
    }
}

/// What a called runbook sees in place of what the run was started with.
struct Frame: Hashable, Sendable {
    var parameters: [String: CELValue]
    var settings: [PlanSetting] = []
    /// Which of the run's own secrets each of its secret parameters is.
    var secrets: [String: String] = [:]
    var selections: [ResolvedSelection] = []
    var fresh: Milliseconds
}

extension RunContext {
    /// The frame of the runbook that is being walked; nothing for the run's own.
    var frame: CopyOnWriteBox<Frame>? {
        for index in self.scopes.indices.reversed() {
            if let frame = self.scopes[index].frame {
                return frame
            }
        }
        return nil
    }

    /// How old facts may be when something is decided upon them.
    var fresh: Milliseconds {
        self.frame?.value.fresh ?? self.plan.fresh
    }

    /// The parameters of the runbook that is being walked.
    var parameters: [String: CELValue] {
        if let frame = self.frame {
            return frame.value.parameters
        }
        var values = self.binding.parameters.mapValues(\.value)
        for parameter in self.plan.parameters where parameter.kind == .secret {
            values[parameter.name] = .secret(parameter.name)
        }
        return values
    }

    /// One of ``parameters``.
    func parameter(_ name: String) -> CELValue? {
        if let frame = self.frame {
            return frame.value.parameters[name]
        }
        for parameter in self.plan.parameters where parameter.name == name {
            if case .secret = parameter.kind {
                return .secret(name)
            }
        }
        return self.binding.parameters[name]?.value
    }

    /// What a step left behind, where the list that is being walked sees it.
    func record(of step: String) -> StepRecord? {
        let step = StepName(step)
        for index in self.scopes.indices.reversed() {
            if let record = self.scopes[index].record(of: step) {
                return record
            }
            // A runbook that is called sees nothing of the one that calls it.
            if self.scopes[index].frame != nil {
                return nil
            }
        }
        return nil
    }

    /// The settings of the runbook that is being walked.
    var settings: [PlanSetting] {
        if let frame = self.frame { frame.value.settings } else { self.plan.settings ?? [] }
    }

    /// So many lists of steps stand within one another as a rule.
    private static let usualScopes = 4

    mutating func makeRoomForScopes() {
        self.scopes.reserveCapacity(Self.usualScopes)
    }

    /// Lets `body` see `scope` around everything that it does.
    mutating func within<Result>(_ scope: Scope, _ body: (inout RunContext) -> Result) -> Result {
        self.scopes.append(scope)
        defer { self.scopes.removeLast() }
        return body(&self)
    }
}

/// What expressions see as `steps`: the records of the lists around them, as they are at that moment.
final class StepFields: CELFieldSource {
    private let scopes: [Scope]
    private let pinned: SharedBinding

    init(_ scopes: [Scope], _ pinned: SharedBinding) {
        self.scopes = scopes
        self.pinned = pinned
    }

    var names: [String] {
        Set(self.pinned.binding.plan.states.map(\.state.step.text)).sorted()
    }

    func value(of field: String) -> CELValue? {
        let name = StepName(field)
        for scope in self.scopes.reversed() {
            if let record = scope.record(of: name) {
                return record.value
            }
            // A runbook that is called sees nothing of the one that calls it.
            if scope.frame != nil {
                break
            }
        }
        return StepRecord(notReached: field, in: self.pinned.binding.plan).value
    }
}

/// What expressions can know of a step.
///
/// It never changes, and lies behind one reference: whoever comes later in a list holds those of all steps before.
final class StepRecord: Hashable, Sendable {
    let name: StepName
    let outcome: Outcome?
    /// How a called runbook came out, which says more than the outcome of its step.
    let runOutcome: RunOutcome?
    let results: [CELValue]
    let items: [CELValue]
    /// In the order of the file.
    let branches: [BranchRecord]
    /// Whether it has one result and no more, as a request has.
    let isSingle: Bool

    init(of name: StepName, _ completion: StepCompletion, isSingle: Bool) {
        self.name = name
        self.outcome = completion.outcome
        self.runOutcome = completion.runOutcome
        self.results = completion.results
        self.items = completion.items
        self.branches = completion.branches
        self.isSingle = isSingle
    }

    /// A step that the run has not come to: it has neither succeeded nor failed.
    init(notReached name: String, in plan: Plan) {
        var branches: [BranchRecord] = []
        for region in plan.regions {
            for state in region.states where state.step.text == name {
                if case .parallel(let action) = state.action {
                    branches += action.branches.map { BranchRecord(name: $0.name, outcome: nil) }
                }
            }
        }
        self.name = StepName(name)
        self.outcome = nil
        self.runOutcome = nil
        self.results = []
        self.items = []
        self.branches = branches
        self.isSingle = false
    }

    /// What every step has that the run has not come to, whatever it is; nothing for fields that only some steps have.
    static func value(ofUnreached field: String) -> CELValue? {
        switch field {
        case "succeeded": .bool(false)
        case "outcome": .string("")
        case "items": .list([])
        default: nil
        }
    }

    private static let fieldNames = ["outcome", "succeeded", "results", "items", "result", "branches"]

    /// One field of ``value``; nothing where it has none of this name.
    func value(of field: String) -> CELValue? {
        switch field {
        case "succeeded": return .bool(self.outcome == .succeeded)
        case "outcome": return .string(self.runOutcome?.rawValue ?? self.outcome?.rawValue ?? "")
        case "results": return self.missingResults ?? .list(self.results)
        case "items": return .list(self.items)
        case "result": return self.isSingle ? self.results.first : nil
        case "branches" where !self.branches.isEmpty:
            return .record(CELRecord("branches", fields: self.branches.map { CELRecord.Field($0.name, $0.value) }))
        default: return nil
        }
    }

    /// Why there are no results, where that is not because there was nothing to look at.
    ///
    /// An empty list would say that nothing is wrong with any node.
    private var missingResults: CELValue? {
        guard self.outcome != .succeeded, self.results.isEmpty else {
            return nil
        }
        return .unknown(.noResults(of: self.name, outcome: self.outcome))
    }

    var value: CELValue {
        let fields = Self.fieldNames.compactMap { name in self.value(of: name).map { CELRecord.Field(name, $0) } }
        return .record(CELRecord("step", fields: fields))
    }

    static func == (left: StepRecord, right: StepRecord) -> Bool {
        left === right
            || left.name == right.name && left.outcome == right.outcome && left.runOutcome == right.runOutcome
                && left.results == right.results && left.items == right.items && left.branches == right.branches
                && left.isSingle == right.isSingle
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(self.name)
        hasher.combine(self.outcome)
        hasher.combine(self.results)
    }
}

/// What is left of a branch of `parallel`.
struct BranchRecord: Hashable, Sendable {
    var name: String
    /// Nothing when it was not walked, or not to its end.
    var outcome: Outcome?

    var value: CELValue {
        .record(
            CELRecord(
                ResultTypes.branch.name,
                fields: [
                    .init("outcome", .string(self.outcome?.rawValue ?? "")),
                    .init("succeeded", .bool(self.outcome == .succeeded)),
                ]
            )
        )
    }
}

// MARK: - What the verifier reads

extension Scope {
    func mix(into fingerprint: inout StateFingerprint, live: PlanRelevance.Live) {
        if !self.approved.isEmpty {
            let approved = self.approved.filter { live.states.contains($0.key) }.sorted {
                ($0.key.region.index, $0.key.index) < ($1.key.region.index, $1.key.index)
            }
            for (state, nodes) in approved {
                fingerprint.mix(UInt64(state.region.index) << 32 | UInt64(state.index))
                for node in nodes {
                    fingerprint.mix(node.text)
                }
            }
        }
        if let frame = self.frame?.value {
            for name in frame.parameters.keys.sorted() {
                fingerprint.mix(name)
                fingerprint.mix(frame.parameters[name] ?? .null, live)
            }
            for selection in frame.selections.sorted(by: { $0.name < $1.name }) {
                fingerprint.mix(selection.name)
                for node in selection.nodes {
                    fingerprint.mix(node.text)
                }
            }
        }
        for index in self.records.isEmpty ? 0..<0 : live.steps.indices {
            guard let record = self.record(of: live.steps[index].name) else {
                continue
            }
            let parts = live.steps[index].parts
            fingerprint.mix(record.name.text)
            fingerprint.mix(record.outcome == .succeeded)
            if parts.contains(.outcome) {
                fingerprint.mix(record.outcome?.rawValue ?? "")
                fingerprint.mix(record.runOutcome?.rawValue ?? "")
            }
            if parts.contains(.branches) {
                for branch in record.branches {
                    fingerprint.mix(branch.outcome?.rawValue ?? "")
                }
            }
            if parts.contains(.results) {
                fingerprint.mix(record.results, live)
            }
            if parts.contains(.items) {
                fingerprint.mix(record.items, live)
            }
        }
        for name in self.variables.entries.isEmpty ? [] : live.variables {
            guard let value = self.variables[name] else {
                continue
            }
            fingerprint.mix(name)
            fingerprint.mix(value, live)
        }
    }
}
