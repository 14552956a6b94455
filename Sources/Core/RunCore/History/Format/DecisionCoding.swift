// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// Encodes the decisions of one run, in the order of its records.
///
/// The format is that of `docs/contracts.md`. Its names are never changed or reused, and a new field is optional.
package struct DecisionWriter: Sendable {
    /// The bytes of the long texts that are remembered; beyond that, a repeated text is stored again.
    private static let memoryLimit = 32 << 20

    /// The position that the stored decisions give, or `nil` until this writer has stored one.
    private var position: RunPosition?
    /// The record in which each long text was stored, and its number among the long texts of that record.
    private var texts: [[UInt8]: JSON] = [:]
    private var memory = 0

    package init() {}

    /// Returns JSON text, or no bytes if the event has decided nothing.
    package mutating func bytes(of entry: JournalEntry, record: Int64) -> [UInt8] {
        let fields = JSON(fields: [
            "effects": entry.effects.map(\.stored), "work": entry.work?.stored, "gap": entry.gap,
        ])
        let members = (fields.members ?? []) + (entry.position.map { self.changes(to: $0) } ?? [])
        guard !members.isEmpty else {
            return []
        }
        return Array(self.sharing(.object(members), record).text.utf8)
    }

    private mutating func changes(to new: RunPosition) -> [JSONMember] {
        let old = self.position
        self.position = new
        let later = new.laterTargets.filter { old?.laterTargets[$0.key] == nil }.sorted { $0.key < $1.key }
        var members: [JSONMember] = []
        func add<Value: Equatable>(_ name: String, _ part: KeyPath<RunPosition, Value>, _ json: (Value) -> JSON) {
            members += old?[keyPath: part] == new[keyPath: part] ? [] : [JSONMember(name, json(new[keyPath: part]))]
        }
        add("doubts", \.doubts) { .array($0.map(\.stored)) }
        add("pause", \.pause) { $0?.stored ?? .null }
        add("awaited", \.awaitedNodes) { JSON(storing: $0) }
        add("may_roll_back", \.mayRollBack) { .bool($0) }
        let lists = later.map { JSON(fields: ["step": $0.key, "targets": $0.value]) }
        return members + (lists.isEmpty ? [] : [JSONMember("later", .array(lists))])
    }

    /// Replaces each long text that is already stored with a reference, so that a script is stored once for all hosts.
    private mutating func sharing(_ json: JSON, _ record: Int64) -> JSON {
        var count: Int64 = 0
        return json.replacingLeaves { leaf in
            guard let text = leaf.longText else {
                return leaf
            }
            // Strings that differ only in their Unicode form are equal, and their bytes are not.
            let bytes = Array(text.utf8)
            if let reference = self.texts[bytes] {
                return reference
            }
            if self.memory + bytes.count <= Self.memoryLimit {
                self.memory += bytes.count
                self.texts[bytes] = .object([JSONMember(JSON.referenceKey, .array([.int(record), .int(count)]))])
            }
            count += 1
            return leaf
        }
    }
}

/// Decodes the decisions of one run, in the order of its records and from the first one.
package struct DecisionReader: Sendable {
    private let pinned: SharedBinding
    private var position = RunPosition()
    /// The long texts of each record that has any.
    private var texts: [Int64: [String]] = [:]

    package init(of binding: RunBinding) {
        self.pinned = SharedBinding(binding)
    }

    package mutating func entry(
        for event: RunEvent,
        record: Int64,
        decisions bytes: [UInt8]
    ) throws(ReplayError) -> JournalEntry {
        var entry = JournalEntry(event)
        guard !bytes.isEmpty else {
            return entry
        }
        let json: JSON
        do {
            json = try JSON(parsing: bytes, limits: .ofStoredData)
        } catch {
            throw ReplayError("its decisions are corrupt: \(error)")
        }
        let reader = RecordReader(body: self.resolving(json, record), kind: "decisions")
        entry.effects = try reader.objects("effects") { [pinned] reader throws(ReplayError) in
            try RunEffect(stored: reader, in: pinned)
        }
        (entry.work, entry.gap) = (try reader.object("work", RunWork.init(stored:)), reader.optionalText("gap"))
        entry.position = try self.position(in: reader)
        return entry
    }

    private mutating func position(in reader: RecordReader) throws(ReplayError) -> RunPosition? {
        func has(_ name: String) -> Bool { reader.body[name] != nil }
        guard ["doubts", "pause", "awaited", "may_roll_back", "later"].contains(where: has) else {
            return nil
        }
        let old = self.position
        let later = try reader.objects("later") { list throws(ReplayError) -> (StepKey, [NodeName]) in
            (try list.value("step"), try list.values("targets"))
        }
        self.position = RunPosition(
            doubts: has("doubts") ? try reader.objects("doubts", RunMachine.Doubt.init(stored:)) : old.doubts,
            pause: has("pause") ? try reader.object("pause", PauseReport.init(stored:)) : old.pause,
            awaitedNodes: try reader.optional("awaited") ?? old.awaitedNodes,
            mayRollBack: try reader.optional("may_roll_back") ?? old.mayRollBack,
            laterTargets: Dictionary(later) { $1 }
        )
        return self.position
    }

    /// Replaces each reference with its text; one that is invalid stays, and fails where a text is expected.
    private mutating func resolving(_ json: JSON, _ record: Int64) -> JSON {
        json.replacingLeaves { leaf in
            if let text = leaf.longText {
                self.texts[record, default: []].append(text)
            }
            guard let (record, index) = leaf.reference, let texts = self.texts[record], texts.indices.contains(index)
            else {
                return leaf
            }
            return .string(texts[index])
        }
    }
}

extension JSON {
    fileprivate static let referenceKey = "$same"
    /// The length in bytes from which a text is stored only once, which is a part of the format.
    private static let longTextBytes = 200

    fileprivate var longText: String? {
        if case .string(let text) = self, text.utf8.count >= Self.longTextBytes { text } else { nil }
    }

    fileprivate var reference: (record: Int64, index: Int)? {
        guard case .object(let members) = self, members.count == 1, members[0].name == Self.referenceKey,
            let record = members[0].value[0]?.intValue, let index = members[0].value[1]?.intValue
        else {
            return nil
        }
        return (record, Int(index))
    }

    /// Replaces each text and each reference, in the order in which they are written.
    fileprivate func replacingLeaves(_ replace: (JSON) -> JSON) -> JSON {
        switch self {
        case .string: replace(self)
        case .object where self.reference != nil: replace(self)
        case .object(let members): .object(members.map { JSONMember($0.name, $0.value.replacingLeaves(replace)) })
        case .array(let elements): .array(elements.map { $0.replacingLeaves(replace) })
        case .null, .bool, .int, .largeInt, .double: self
        }
    }
}
