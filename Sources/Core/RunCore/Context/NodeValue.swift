// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Nodes as expressions see them: their inventory data and their last observed facts.
enum NodeValue {
    private static let typeName = ResultTypes.node.name

    static func value(of name: NodeName, in context: RunContext) -> CELValue {
        guard let place = context.pinned.place(of: name) else {
            return context.undecidedNode(name) ?? .unknown(.notInInventory(name))
        }
        return context.value(ofNodeAt: place)
    }

    static func value(ofNodeAt place: Int, in nodes: [Node], seen: NodeSnapshot?) -> CELValue {
        let fields = NodeFields(nodes, place, seen)
        return .record(CELRecord(self.typeName, identity: nodes[place].name.text, source: fields))
    }

    /// Returns a record with only the given fields, computed eagerly for callers that read them often.
    static func value(of node: Node, _ fields: [String], seen: NodeSnapshot?, symptoms: [NodeSymptom] = []) -> CELValue
    {
        let source = NodeFields([node], 0, seen)
        let fields =
            fields.map { CELRecord.Field($0, source.value(of: $0) ?? .null) }
            + symptoms.map { CELRecord.Field(Symptom.factName($0.name), $0.fact.value) }
        return .record(CELRecord(ResultTypes.node.name, identity: node.name.text, fields: fields))
    }

    /// Returns a node with only its inventory data.
    static func unobserved(_ node: Node, isSealed: Bool = false) -> CELValue {
        let unknown = CELValue.unknown(CELUnknown("a monitor does not know what others observed"))
        let source = NodeFields([node], 0, nil)
        let fields = ResultTypes.node.fields.map { field in
            let sealed = isSealed ? source.sealedValue(of: field.name) : nil
            return CELRecord.Field(field.name, sealed ?? source.observedFact(field.name) ?? unknown)
        }
        return .record(CELRecord(ResultTypes.node.name, identity: node.name.text, fields: fields))
    }

    /// Returns the record of one target's result.
    ///
    /// A requested field without an answer is unknown, with the reason.
    static func result(
        _ type: CELRecordType,
        target: NodeName?,
        _ said: ResultFields.Said,
        in context: RunContext
    ) -> CELValue {
        let node = target.map { self.value(of: $0, in: context) } ?? .null
        return self.result(type, of: target, node, said)
    }

    /// Returns the record of one target's result, given the target's own record.
    static func result(
        _ type: CELRecordType,
        of who: NodeName?,
        _ target: CELValue,
        _ said: ResultFields.Said
    ) -> CELValue {
        .record(CELRecord(type.name, source: ResultFields(type, who, target, said)))
    }

    /// Returns the nodes that a value is or contains.
    static func names(in value: CELValue) -> [NodeName] {
        var names: [NodeName] = []
        self.eachNode(in: value) { names.append(NodeName($0.identity ?? "")) }
        return names
    }

    /// Returns the name of a value that is a node.
    static func nodeName(of value: CELValue) -> NodeName? {
        if case .record = value { self.name(in: value) } else { nil }
    }

    /// Returns the first node that a value is or contains.
    static func name(in value: CELValue) -> NodeName? {
        if case .record(let record) = value {
            return record.typeName == self.typeName ? record.identity.map { NodeName($0) } : nil
        }
        return self.names(in: value).first
    }

    static func containsNodes(_ value: CELValue) -> Bool {
        switch value {
        case .record(let record): record.identity != nil && record.typeName == self.typeName
        case .list(let elements): elements.contains { self.containsNodes($0) }
        default: false
        }
    }

    /// Calls `body` with the record of each node that a value is or contains.
    static func eachNode(in value: CELValue, _ body: (CELRecord) -> Void) {
        switch value {
        case .record(let record):
            if record.identity != nil, record.typeName == self.typeName {
                body(record)
            }
        case .list(let elements):
            for element in elements {
                self.eachNode(in: element, body)
            }
        default: break
        }
    }

    /// Returns the index of a record's node in the run's inventory.
    static func place(of node: CELRecord, in context: RunContext) -> Int? {
        if let fields = node.source as? NodeFields {
            return fields.place
        }
        return node.identity.flatMap { context.pinned.place(of: NodeName($0)) }
    }

    /// Returns the value with its nodes updated to the current facts.
    static func refreshed(_ value: CELValue, in context: RunContext) -> CELValue {
        switch value {
        case .record(let record):
            guard record.typeName == self.typeName, let identity = record.identity else {
                return value
            }
            return self.place(of: record, in: context).map { context.value(ofNodeAt: $0) }
                ?? self.value(of: NodeName(identity), in: context)
        case .list(let elements): return .list(elements.map { self.refreshed($0, in: context) })
        default: return value
        }
    }
}

/// The facts of one node from one probe.
final class NodeSnapshot: Sendable {
    let facts: [String: Fact]
    let at: Instant
    /// The facts that expressions see, in the order of their names in `ResultTypes`.
    let observed: [Fact?]
    /// Whether `observed` covers all the facts.
    let isAllObserved: Bool

    static let names = ResultTypes.observedFieldNames

    init(facts: [String: Fact], at moment: Instant) {
        self.facts = facts
        self.at = moment
        var observed: [Fact?] = []
        observed.reserveCapacity(Self.names.count)
        for _ in Self.names {
            observed.append(nil)
        }
        var isAllObserved = true
        for (name, fact) in facts {
            if let index = Self.names.firstIndex(where: { $0.isSame(as: name) }) {
                observed[index] = fact
            } else {
                isAllObserved = false
            }
        }
        self.observed = observed
        self.isAllObserved = isAllObserved
    }
}

/// The fields of one inventory node and its observed facts.
private final class NodeFields: SealableFields {
    private let nodes: [Node]
    let place: Int
    private let seen: NodeSnapshot?

    init(_ nodes: [Node], _ place: Int, _ seen: NodeSnapshot?) {
        self.nodes = nodes
        self.place = place
        self.seen = seen
    }

    var names: [String] {
        ResultTypes.node.fields.map(\.name)
    }

    func value(of field: String) -> CELValue? {
        if let seen = self.seen, let index = NodeSnapshot.names.firstIndex(where: { $0.isSame(as: field) }),
            let fact = seen.observed[index]
        {
            return fact.value
        }
        // The daemon supplies this fact after several probes, and a run has only the latest.
        if let seen = self.seen, field.isSame(as: "hung") {
            return .bool(seen.facts.isStalled)
        }
        return self.observedFact(field) ?? self.unseen(field)
    }

    func sealedValue(of field: String) -> CELValue? {
        guard field == "labels" else {
            return nil
        }
        let node = self.nodes[self.place]
        let labels = node.labels.map { ($0, CELValue.string(node.isSecretLabel($0) ? ReferenceText.sealed($1) : $1)) }
        return .map(CELMap(strings: labels))
    }

    private func isOpaque(_ field: String) -> Bool {
        self.nodes[self.place].labels[OpaqueSource.nodeMarker].map {
            $0.isEmpty || $0.split(separator: " ").contains(field[...])
        } ?? false
    }

    /// Returns a field from the inventory.
    func observedFact(_ field: String) -> CELValue? {
        switch field {
        case "labels" where self.isOpaque(field), "rack" where self.isOpaque(field), "ports" where self.isOpaque(field):
            .opaque(OpaqueSource(name: "\(field) of \(self.nodes[self.place].name)").term)
        case "name": .string(self.nodes[self.place].name.text)
        case "voter": .bool(self.nodes[self.place].isVoter)
        case "host": .string(self.nodes[self.place].host)
        case "id":
            self.nodes[self.place].id.map { .int(Int64($0)) }
                ?? .unknown(.noID(self.nodes[self.place].name))
        case "datacenter": .string(self.nodes[self.place].datacenter)
        case "rack": .string(self.nodes[self.place].rack)
        case "data_dir": .string(self.nodes[self.place].dataDir ?? "")
        case "log_dir":
            .string(self.nodes[self.place].logDirectory)
        case "roles": .list(self.nodes[self.place].roles.map { .string($0) })
        case "labels":
            .map(
                CELMap(
                    strings: self.nodes[self.place].labels.sorted { $0.key < $1.key }.map {
                        ($0.key, .string($0.value))
                    }
                )
            )
        case "ports": .map(CELMap(strings: self.nodes[self.place].ports.map { ($0.key, .int(Int64($0.value))) }))
        default: nil
        }
    }

    /// Returns the unknown value, with its reason, for a field that was not observed.
    private func unseen(_ field: String) -> CELValue? {
        guard ResultTypes.node.type(of: field) != nil else {
            return nil
        }
        let name = self.nodes[self.place].name
        guard let seen = self.seen else {
            return .unknown(.notObserved(name))
        }
        guard field != "observed_at" else {
            return seen.at.value
        }
        return .unknown(.notObserved(field, of: name, problem: seen.facts["problem"]))
    }
}

/// The fields of one target's probe or command result.
final class ResultFields: PartialTextSource {
    enum Said {
        case facts([String: Fact])
        case command(CommandResult)

        subscript(name: String) -> Fact? {
            switch self {
            case .facts(let facts): facts[name]
            case .command(let result): CommandResult.Field(rawValue: name).flatMap { result[$0] }
            }
        }
    }

    private let type: CELRecordType
    private let who: NodeName?
    let target: CELValue
    let said: Said
    private let outputs: CELValue?

    init(_ other: ResultFields, outputs: CELValue) {
        self.type = other.type
        self.who = other.who
        self.target = other.target
        self.said = other.said
        self.outputs = outputs
    }

    init(_ type: CELRecordType, _ who: NodeName?, _ target: CELValue, _ said: Said) {
        self.type = type
        self.who = who
        self.target = target
        self.said = said
        self.outputs = nil
    }

    var names: [String] {
        self.type.fields.map(\.name) + (self.outputs == nil ? [] : [DeclaredFields.outputs])
    }

    func value(of field: String) -> CELValue? {
        guard field != "target" else {
            return self.target
        }
        guard self.type.fields.contains(where: { $0.name.isSame(as: field) }) else {
            return field == DeclaredFields.outputs ? self.outputs : nil
        }
        return self.known(field) ?? .unknown(.notInResult(field, of: self.who, problem: self.said["problem"]))
    }

    func keptText(of field: String) -> String? {
        switch self.said {
        case .facts(let facts): OutputText.kept(field, in: facts)
        case .command(let result): result.keptText(of: field)
        }
    }

    func maskedText(of field: String) -> String? {
        switch self.said {
        case .facts: self.flaw(ofText: field) == MaskedText.flaw ? self.keptText(of: field) : nil
        case .command(let result): field == "stdout" ? result.report?.value.maskedOutput : nil
        }
    }

    /// Returns a field's value, which for `json` and `headers` is derived from the stored facts.
    private func known(_ field: String) -> CELValue? {
        if field == "json", let document = self.maskedText(of: "body").flatMap(MaskedText.document) {
            return document
        }
        let source = field == "json" ? "body" : field
        if let flaw = self.flaw(ofText: source) {
            let place = self.who.map { " from \($0)" } ?? ""
            return .unknown(CELUnknown("the probe's \(source)\(place) \(flaw)"))
        }
        if field == "json", case .string(let body)? = self.said["body"] {
            return (try? JSON(parsing: body)).map { CELValue($0) } ?? .unknown(CELUnknown("the body is not JSON"))
        }
        if field == "headers", case .strings(let lines)? = self.said[field] {
            return ResponseHeaders.value(of: lines)
        }
        if case .strings(let kept)? = self.said[field],
            case .int(let omitted)? = self.said[CutList.omittedFact(of: field)]
        {
            return CutList.value(of: kept, lacking: omitted)
        }
        return self.said[field]?.value
    }

    /// Says how a probe's text differs from what was sent, or returns `nil` if it does not.
    private func flaw(ofText field: String) -> String? {
        guard case .facts(let facts) = self.said else {
            return nil
        }
        if case .strings(let fields)? = facts[OutputLimit.cutFact], fields.contains(field) {
            return "was cut at the output limit; \(OutputLimit.remedy)"
        }
        if case .strings(let fields)? = facts[OutputText.nonUTF8Fact], fields.contains(field) {
            return CommandReport.nonUTF8Flaw
        }
        if case .strings(let fields)? = facts[OutputText.maskedFact], fields.contains(field) {
            return MaskedText.flaw
        }
        return nil
    }
}

/// The result of a command on one target, from which record fields are computed on demand.
struct CommandResult {
    enum Field: String, CaseIterable {
        case outcome
        case succeeded
        case attempts
        case standardOutput = "stdout"
        case standardError = "stderr"
        case problem
        case isOutputCut = "output_cut"
        case exitStatus = "exit_status"
    }

    let outcome: Outcome?
    let report: CopyOnWriteBox<CommandReport>?
    let attempts: Int
    let problem: String?
    /// The step, for the reason that a text is incomplete.
    let step: String

    private var isAssumed: Bool {
        self.report?.value.isAssumed ?? false
    }

    func keptText(of field: String) -> String? {
        guard !self.isAssumed, self.report?.value.opaqueSource == nil else {
            return nil
        }
        return
            (field == Field.standardError.rawValue
            ? self.report?.value.standardError : self.report?.value.standardOutput) ?? ""
    }

    private func text(of field: Field) -> Fact {
        if let source = self.report?.value.opaqueSource {
            return source.fact(field.rawValue)
        }
        let subject = "the \(field.rawValue) of '\(self.step)'"
        let report = self.report?.value ?? .neverSent
        let reason = report.flaw(ofErrors: field == .standardError, subject)
        return reason.map { .unknown($0) } ?? .string(self.keptText(of: field.rawValue) ?? "")
    }

    subscript(field: Field) -> Fact? {
        switch field {
        case .standardOutput where self.isAssumed, .standardError where self.isAssumed,
            .exitStatus where self.isAssumed:
            .unknown(CommandReport.assumedReason)
        // A target that was never touched has the empty outcome.
        case .outcome: .string(self.outcome?.rawValue ?? "")
        case .succeeded: .bool(self.outcome == .succeeded)
        case .attempts: .int(Int64(self.attempts))
        case .standardOutput, .standardError: self.text(of: field)
        case .problem: .string(self.problem ?? "")
        case .isOutputCut: .bool(self.report?.value.isOutputCut ?? false)
        case .exitStatus:
            if case .exited(let status) = self.report?.value.ending { .int(Int64(status)) } else { nil }
        }
    }
}

extension ProbeReport {
    /// The verdict of a node's monitors.
    enum Health: Hashable, Sendable {
        case serving
        case down
        case unknown
    }

    var health: Health {
        switch self.facts["serving"] {
        case .bool(true): .serving
        case .bool(false): .down
        default: .unknown
        }
    }

    /// Returns whether the node has stopped serving since an earlier report, or with `byAnswer` has stopped answering.
    ///
    /// Most `probe` steps give no verdict on a node's health, so only its silence shows that it is lost.
    func isLost(since earlier: ProbeReport, byAnswer: Bool) -> Bool {
        let isSilent = earlier.facts["answered"] == .bool(true) && self.facts["answered"] != .bool(true)
        return (earlier.health == .serving && self.health != .serving) || (byAnswer && isSilent)
    }

    /// The reason that the node is not serving.
    var problem: String {
        if let text = self.facts["problem"]?.text, !text.isEmpty { text } else { "it is not serving" }
    }
}
