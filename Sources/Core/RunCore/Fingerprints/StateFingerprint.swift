// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
import RunPlan
import RunVocabulary

/// A 128-bit hash of the state that can affect future behaviour.
///
/// It runs two multiply-rotate chains with different constants over the same words. It is used only within one process
/// and is never stored.
package struct StateFingerprint: Hashable, Sendable {
    package private(set) var low: UInt64 = 0x9e37_79b9_7f4a_7c15
    package private(set) var high: UInt64 = 0xc2b2_ae3d_27d4_eb4f

    package init() {}

    package mutating func mix(_ word: UInt64) {
        self.low = Self.stir((self.low ^ word) &* 0xff51_afd7_ed55_8ccd)
        self.high = Self.stir((self.high &+ word) &* 0xc4ce_b9fe_1a85_ec53)
    }

    private static func stir(_ word: UInt64) -> UInt64 {
        (word ^ (word >> 29)) &* 0x9fb2_1c65_1e98_df25
    }

    package mutating func mix(_ flag: Bool) {
        self.mix(flag ? 1 as UInt64 : 0)
    }

    package mutating func mix(_ text: String) {
        var text = text
        text.withUTF8 { bytes in
            var position = 0
            while position + 8 <= bytes.count {
                let word = UnsafeRawBufferPointer(bytes).loadUnaligned(fromByteOffset: position, as: UInt64.self)
                self.mix(word)
                position += 8
            }
            var rest: UInt64 = 0
            while position < bytes.count {
                rest = rest << 8 | UInt64(bytes[position])
                position += 1
            }
            self.mix(rest)
            self.mix(UInt64(bytes.count))
        }
    }

    // MARK: Parts of a run

    mutating func mix(_ fact: Fact) {
        switch fact {
        case .bool(let bool): self.mix(bool ? 2 : 3)
        case .int(let int):
            self.mix(4)
            self.mix(UInt64(bitPattern: int))
        case .string(let string):
            self.mix(5)
            self.mix(string)
        case .span(let span):
            self.mix(6)
            self.mix(UInt64(bitPattern: span.count))
        case .strings(let strings):
            self.mix(7)
            for string in strings {
                self.mix(string)
            }
        case .unknown: self.mix(fact.value.term == nil ? 8 : 12)
        case .double(let double):
            self.mix(9)
            self.mix(double.bitPattern)
        case .moment(let moment):
            self.mix(10)
            self.mix(UInt64(bitPattern: moment.milliseconds))
        case .samples(let samples):
            self.mix(11)
            for sample in samples {
                for (name, value) in sample.labels.sorted(by: { $0.key < $1.key }) {
                    self.mix(name)
                    self.mix(value)
                }
                self.mix(sample.value.bitPattern)
            }
            self.mix(UInt64(samples.count))
        }
    }

    /// Mixes those facts that have one of these names.
    mutating func mix(_ facts: [String: Fact], _ fields: FieldList) {
        fields.eachFact(of: facts) { place, fact in
            self.mix(UInt64(place) << 32 | 1)
            self.mix(fact)
        }
        self.mix(0)
    }

    /// Mixes a command result exactly as its facts would be mixed.
    private mutating func mix(_ result: CommandResult, _ fields: [(place: Int, field: CommandResult.Field)]) {
        for (place, field) in fields {
            // The outputs of a step that makes a secret are not read from its standard output.
            let plain = field == .standardOutput ? result.report?.value.hidden?.plain : nil
            if let fact = plain.map(Fact.string) ?? result[field] {
                self.mix(UInt64(place) << 32 | 1)
                self.mix(fact)
            }
        }
        self.mix(0)
    }

    /// Mixes an observation exactly as its facts would be mixed.
    mutating func mix(_ snapshot: NodeSnapshot, _ live: PlanRelevance.Live) {
        guard snapshot.isAllObserved else {
            self.mix(snapshot.facts, live.seenFieldList)
            return
        }
        for (place, index) in live.observedFields {
            if let fact = snapshot.observed[index] {
                self.mix(UInt64(place) << 32 | 1)
                self.mix(fact)
            }
        }
        self.mix(0)
    }

    mutating func mix(_ reports: [ProbeReport], _ live: PlanRelevance.Live) {
        for report in reports {
            self.mix(report.target?.text ?? "")
            self.mix(report.facts, live.fieldList)
        }
        self.mix(UInt64(reports.count))
    }

    package mutating func mix(_ report: CommandReport?) {
        guard let report else {
            self.mix(0)
            return
        }
        switch report.ending {
        case .exited(let status): self.mix(UInt64(bitPattern: Int64(status)) &+ 100)
        case .signalled: self.mix(1)
        case .timedOut: self.mix(2)
        case .stopped: self.mix(3)
        case .notSent: self.mix(4)
        case .inDoubt: self.mix(5)
        }
        self.mix(report.opaqueSource?.term ?? report.hidden?.plain ?? report.standardOutput)
        self.mix(report.standardError)
    }

    mutating func mix(_ order: ProbeRequest) {
        for target in order.targets {
            self.mix(target.text)
        }
    }

    mutating func mix(_ values: some Collection<CELValue>, _ live: PlanRelevance.Live) {
        for value in values {
            self.mix(value, live)
        }
        self.mix(UInt64(values.count))
    }

    /// Mixes a value.
    ///
    /// The reasons of unknown values are omitted, because they affect no decision.
    mutating func mix(_ value: CELValue, _ live: PlanRelevance.Live) {
        switch value {
        case .null: self.mix(10)
        case .bool(let bool): self.mix(bool ? 11 : 12)
        case .int(let int):
            self.mix(13)
            self.mix(UInt64(bitPattern: int))
        case .uint(let uint):
            self.mix(14)
            self.mix(uint)
        case .double(let double):
            self.mix(15)
            self.mix(double.bitPattern)
        case .string(let string):
            self.mix(16)
            self.mix(string)
        case .bytes(let bytes):
            self.mix(17)
            for byte in bytes {
                self.mix(UInt64(byte))
            }
            self.mix(UInt64(bytes.count))
        case .timestamp(let timestamp):
            self.mix(18)
            self.mix(String(describing: timestamp))
        case .duration(let duration):
            self.mix(19)
            self.mix(UInt64(bitPattern: duration.nanoseconds))
        case .list(let elements):
            self.mix(20)
            self.mix(elements, live)
        case .optional(let wrapped):
            self.mix(30)
            if let wrapped {
                self.mix(wrapped, live)
            }
        case .map(let map):
            self.mix(21)
            for entry in map.entries {
                self.mix(entry.key, live)
                self.mix(entry.value, live)
            }
        case .record(let record): self.mix(record, live)
        case .type(let name):
            self.mix(23)
            self.mix(name)
        case .unknown(let unknown):
            self.mix(24)
            unknown.term.map { self.mix($0) }
        case .partialList(let list):
            self.mix(25)
            for element in list.elements {
                self.mix(element.isDefinite)
                self.mix(element.value, live)
            }
        case .interval(let interval):
            self.mix(26)
            self.mix(UInt64(bitPattern: interval.lowest))
            self.mix(UInt64(bitPattern: interval.highest))
        }
    }

    private mutating func mix(_ record: CELRecord, _ live: PlanRelevance.Live) {
        self.mix(22)
        self.mix(record.identity ?? record.typeName)
        // A node's facts are refreshed whenever it is read, so the facts captured in a result matter only if an
        // expression reads them.
        guard record.identity == nil || live.readsTargetFacts else {
            return
        }
        if [DeclaredFields.outputs, DeclaredFields.inputs].contains(record.typeName) {
            self.mix(record.fields.map(\.value), live)
            return
        }
        if let result = record.source as? ResultFields {
            if live.fields.contains("target") {
                self.mix(result.target, live)
            }
            switch result.said {
            case .facts(let facts): self.mix(facts, live.fieldList)
            case .command(let result): self.mix(result, live.commandFields)
            }
            return
        }
        for (place, name) in live.fieldList.names.enumerated() {
            if let value = record[name] {
                self.mix(UInt64(place))
                self.mix(value, live)
            }
        }
    }
}
