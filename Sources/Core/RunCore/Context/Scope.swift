// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The step results of one sequence, and the variables that it inherits.
struct Scope: Hashable, Sendable {
    /// One record for each completed step, in no particular order.
    private(set) var records: [StepRecord] = []
    var variables: NamedValues = [:]
    /// The approved nodes for each step that a gate of this list covers.
    var approved: [StateID: [NodeName]] = [:]
    /// The number of iterations that share the output limit.
    var width = 1
    /// The node of a loop's iteration, if its element is one.
    var element: NodeName?
    /// Whether the loop has selected that node although an earlier change has failed on it.
    var isForFailedHost = false
    /// Whether the loop goes on after a failure of this iteration, because of its `stop_after_failures`.
    var toleratesFailure = false
    /// Set at the root of a called runbook, where name lookup stops.
    var frame: CopyOnWriteBox<Frame>?

    init(variables: NamedValues = [:], width: Int = 1, frame: Frame? = nil) {

        self.variables = variables
        self.width = width
        self.frame = frame.map { CopyOnWriteBox($0) }
    }

    func record(of step: StepName) -> StepRecord? {
        // The most recent steps are read most often.
        for index in self.records.indices.reversed() where self.records[index].name.text.isSame(as: step.text) {
            return self.records[index]
        }
        return nil
    }

    /// Stores a step's record, replacing the one from an earlier visit.
    mutating func keep(_ record: StepRecord, isFirst: Bool) {
        if !isFirst, let index = self.records.firstIndex(where: { $0.name == record.name }) {
            self.records[index] = record
        } else {
            self.records.append(record)
        }
    }

    /// Adopts the step results of another list.
    mutating func takeOver(_ other: Scope) {
        self.records = other.records
        self.variables = other.variables
    }
}

/// The values that a called runbook sees instead of the run's own.
struct Frame: Hashable, Sendable {
    var parameters: [String: CELValue]
    /// The parameters that may contain references, with those of the configuration sealed.
    var sealedParameters: [String: CELValue] = [:]
    var settings: [PlanSetting] = []
    /// The list parameters whose default is empty.
    var emptyByDefault: [String] = []
    /// Maps each of its secret parameters to one of the run's secrets.
    var secrets: [String: String] = [:]
    var selections: [ResolvedSelection] = []
    /// The selections that its runbook declares as `left_stopped`.
    var leftStopped: [String] = []
    /// The steps that its runbook declares as its `rollback`.
    var rollback: [String] = []
    var fresh: Milliseconds
}

extension RunContext {
    /// The frame of the current runbook, or `nil` for the run's own.
    var frame: CopyOnWriteBox<Frame>? {
        for index in self.scopes.indices.reversed() {
            if let frame = self.scopes[index].frame {
                return frame
            }
        }
        return nil
    }

    /// The maximum age of the facts that a decision may use.
    var fresh: Milliseconds {
        self.frame?.value.fresh ?? self.plan.fresh
    }

    /// The parameters of the current runbook.
    var parameters: [String: CELValue] {
        if let frame = self.frame {
            return frame.value.parameters.mapValues { self.withCurrentFacts($0) }
        }
        var values = self.binding.parameters.mapValues(\.value)
        for parameter in self.plan.parameters where parameter.kind == .secret {
            values[parameter.name] = .secret(parameter.name)
        }
        for parameter in self.plan.parameters where parameter.kind.holdsNodes {
            values[parameter.name] = self.parameter(parameter.name)
        }
        return values
    }

    func parameter(_ name: String) -> CELValue? {
        if let frame = self.frame {
            return frame.value.parameters[name].map { self.withCurrentFacts($0) }
        }
        for parameter in self.plan.parameters where parameter.name == name {
            if case .secret = parameter.kind {
                return .secret(name)
            }
            return self.binding.parameters[name].map { self.value($0, of: parameter) }
        }
        return self.binding.parameters[name]?.value
    }

    private func withCurrentFacts(_ value: CELValue) -> CELValue {
        NodeValue.containsNodes(value) ? NodeValue.refreshed(value, in: self) : value
    }

    /// Returns a step's record, if it is visible from the current list.
    func record(of step: String) -> StepRecord? {
        let step = StepName(step)
        for index in self.scopes.indices.reversed() {
            if let record = self.scopes[index].record(of: step) {
                return record
            }
            // A called runbook cannot see its caller's scopes.
            if self.scopes[index].frame != nil {
                return nil
            }
        }
        return nil
    }

    /// The settings of the current runbook.
    var settings: [PlanSetting] {
        if let frame = self.frame { frame.value.settings } else { self.plan.settings ?? [] }
    }

    /// The typical nesting depth of step lists.
    private static let usualScopes = 4

    mutating func reserveScopeCapacity() {
        self.scopes.reserveCapacity(Self.usualScopes)
    }

    /// Runs `body` with `scope` pushed.
    mutating func within<Result>(_ scope: Scope, _ body: (inout RunContext) -> Result) -> Result {
        self.scopes.append(scope)
        defer { self.scopes.removeLast() }
        return body(&self)
    }
}

/// The `steps` value for expressions: a snapshot of the records of the enclosing lists.
final class StepFields: CELFieldSource {
    private let scopes: [Scope]
    private let pinned: SharedBinding

    /// The source of the facts of the nodes that calls have returned, if any can.
    private let context: RunContext?

    init(of context: RunContext) {
        self.scopes = context.scopes
        self.pinned = context.pinned
        self.context = context.pinned.hasNodeOutputs ? context : nil
    }

    var names: [String] {
        Set(self.pinned.binding.plan.states.map(\.state.step.text)).sorted()
    }

    func value(of field: String) -> CELValue? {
        let name = StepName(field)
        for scope in self.scopes.reversed() {
            if let record = scope.record(of: name) {
                guard let context = self.context, case .record(let step) = record.value else {
                    return record.value
                }
                let fields = step.fields.map { CELRecord.Field($0.name, context.refreshed($0.value, asField: $0.name)) }
                return .record(CELRecord(step.typeName, fields: fields))
            }
            // A called runbook cannot see its caller's scopes.
            if scope.frame != nil {
                break
            }
        }
        return StepRecord(notReached: field, in: self.pinned.binding).value
    }
}

/// A step's result as expressions see it.
///
/// It is an immutable class, because every later state of a list holds the records of all earlier steps.
final class StepRecord: Hashable, Sendable {
    let name: StepName
    let outcome: Outcome?
    /// The outcome of a called runbook, which is more specific than that of its step.
    let runOutcome: RunOutcome?
    let results: [CELValue]
    let items: [CELValue]
    /// The branches in file order.
    let branches: [BranchRecord]
    /// Whether it has exactly one result, as a request does.
    let isSingle: Bool
    /// The ``DeclaredFields``.
    let declared: [CELRecord.Field]
    /// Set for a `probe` step of a run that repeats the probes of its guards.
    let reading: CopyOnWriteBox<ProbeReading>?
    /// The step's name in the reason that it has no results.
    private let shownName: String
    /// The fields whose values a dry run does not know.
    private let undecided: [String]

    init(
        of name: StepName,
        shownAs shownName: String,
        _ completion: StepCompletion,
        isSingle: Bool,
        declared: [CELRecord.Field],
        undecided: [String] = []
    ) {
        (self.undecided, self.reading) = (undecided, completion.reading)
        self.declared = declared
        (self.name, self.shownName) = (name, shownName)
        self.outcome = completion.outcome
        self.runOutcome = completion.runOutcome
        self.results = completion.results
        self.items = completion.items
        self.branches = completion.branches
        self.isSingle = isSingle
    }

    /// Creates the record of a step that was not reached, which has neither succeeded nor failed.
    init(notReached name: String, in binding: RunBinding) {
        var branches: [BranchRecord] = []
        var declared: [CELRecord.Field] = []
        var shownName: String?
        for region in binding.plan.regions {
            for state in region.states where state.step.text == name {
                shownName = shownName ?? state.words
                // A called runbook may have a step of the same name.
                declared += DeclaredFields.fields(of: state, after: nil).filter { field in
                    !declared.contains { $0.name == field.name }
                }
                if case .parallel(let action) = state.action {
                    branches += action.branches.map { BranchRecord(name: $0.name, outcome: nil) }
                }
            }
        }
        (self.name, self.shownName) = (StepName(name), shownName ?? name)
        self.outcome = nil
        self.runOutcome = nil
        self.results = []
        self.items = []
        self.branches = branches
        self.isSingle = false
        self.declared = declared
        (self.undecided, self.reading) = ([], nil)
    }

    /// Returns a copy in which these fields are undecided.
    func hiding(_ fields: [String]) -> StepRecord {
        var completion = StepCompletion(self.outcome ?? .skipped)
        (completion.runOutcome, completion.results) = (self.runOutcome, self.results)
        (completion.items, completion.branches) = (self.items, self.branches)
        return StepRecord(
            of: self.name,
            shownAs: self.shownName,
            completion,
            isSingle: self.isSingle,
            declared: self.declared.map { fields.contains($0.name) ? CELRecord.Field($0.name, .undecided) : $0 },
            undecided: Set(self.undecided + fields).sorted()
        )
    }

    /// Returns a field that all unreached steps share, or `nil` for a field that depends on the verb.
    static func value(ofUnreached field: String) -> CELValue? {
        switch field {
        case "succeeded": .bool(false)
        case "outcome": .string("")
        case "items": .list([])
        default: nil
        }
    }

    private static let fieldNames = ["outcome", "succeeded", "results", "items", "result", "branches"]

    /// Returns one field of ``value``, or `nil` if there is no such field.
    func value(of field: String) -> CELValue? {
        guard !self.undecided.contains(field) else {
            return .undecided
        }
        switch field {
        case "succeeded": return .bool(self.outcome == .succeeded)
        case "outcome": return .string(self.runOutcome?.rawValue ?? self.outcome?.rawValue ?? "")
        case "results": return self.missingResults ?? .list(self.results)
        case "items": return .list(self.items)
        case "result": return self.isSingle ? self.results.first : nil
        case "branches" where !self.branches.isEmpty:
            return .record(CELRecord("branches", fields: self.branches.map { CELRecord.Field($0.name, $0.value) }))
        default: return self.declared.first { $0.name == field }?.value
        }
    }

    /// An unknown value that explains why the results are missing, or `nil` if they are present or there were no
    /// targets.
    ///
    /// An empty list would wrongly suggest that no node has a problem.
    private var missingResults: CELValue? {
        guard self.outcome != .succeeded, self.results.isEmpty else {
            return nil
        }
        return .unknown(.noResults(of: self.shownName, outcome: self.outcome))
    }

    var value: CELValue {
        let fields = Self.fieldNames.compactMap { name in self.value(of: name).map { CELRecord.Field(name, $0) } }
        return .record(CELRecord("step", fields: fields + self.declared))
    }

    static func == (left: StepRecord, right: StepRecord) -> Bool {
        left === right
            || left.name == right.name && left.outcome == right.outcome && left.runOutcome == right.runOutcome
                && left.results == right.results && left.items == right.items && left.branches == right.branches
                && left.isSingle == right.isSingle && left.declared.map(\.value) == right.declared.map(\.value)
                && left.undecided == right.undecided
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(self.name)
        hasher.combine(self.outcome)
        hasher.combine(self.results)
    }
}

/// The result of one branch of a `parallel`.
struct BranchRecord: Hashable, Sendable {
    var name: String
    /// `nil` if the branch did not run to its end.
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

// MARK: - Verifier support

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
            if parts.contains(.approval) {
                fingerprint.mix(record.declared.map(\.value), live)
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
