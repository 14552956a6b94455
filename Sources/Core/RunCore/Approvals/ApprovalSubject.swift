// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The data that an approval covers, captured when its gate opens.
///
/// A resumed run computes the digest again, and continues only if it is that of the stored question.
struct ApprovalSubject {
    /// The digest of the plan, parameters, inventory and requester.
    let binding: String
    let step: StepKey
    let message: Template
    /// The value of each `${{ }}` in the message, in order.
    let messageValues: [CELValue]
    /// The values of `set` steps and of enclosing loops, sorted by name.
    let variables: [(name: String, value: CELValue)]
    let touches: [ApprovalScope.Touch]
    /// The inputs, with the choices that were computed.
    var inputs: [ApprovalInput] = []

    /// Returns the digest of canonical JSON that contains no sentence written by the engine.
    ///
    /// A value that contains such a sentence is hashed as `null`. The run and the step key still determine it, because the key
    /// names one visit of one gate and the journal before that visit cannot change.
    func digest(omitting generated: GeneratedText) -> String {
        let values = zip(self.message.cel.interpolations, self.messageValues).map { part, value in
            generated.isRead(by: part.expression) ? JSON.null : Self.json(value)
        }
        let variables = self.variables.map { name, value in
            JSONMember(name, generated.variables.contains(name) ? .null : Self.json(value))
        }
        var members = [
            JSONMember("version", .int(2)),
            JSONMember("binding", .string(self.binding)),
            JSONMember("step", .string(self.step.text)),
            JSONMember("message", .array(values)),
            JSONMember("variables", .object(variables)),
            JSONMember("affected", .array(self.touches.map(Self.json))),
        ]
        if !self.inputs.isEmpty {
            let choices = self.inputs.map { JSONMember($0.name, .array($0.type.values.map { .string($0) })) }
            members.append(JSONMember("choices", .object(choices)))
        }
        return ContentDigest(ofCanonical: .object(members)).description
    }

    /// The step's effect and condition are in the plan, which the binding covers.
    private static func json(_ touch: ApprovalScope.Touch) -> JSON {
        .object([
            JSONMember("region", .int(Int64(touch.state.region.index))),
            JSONMember("state", .int(Int64(touch.state.index))),
            JSONMember("bound", .bool(touch.isBound)),
            JSONMember("nodes", touch.nodes.map { .array($0.map { .string($0.text) }) } ?? .null),
        ])
    }

    /// Messages show no deeper level of a value either.
    private static let depthLimit = 16

    private static func json(_ value: CELValue, depth: Int = 0) -> JSON {
        func tagged(_ tag: String, _ content: JSON) -> JSON { .object([JSONMember(tag, content)]) }
        func inner(_ value: CELValue) -> JSON { self.json(value, depth: depth + 1) }
        guard depth < self.depthLimit else {
            return .null
        }
        switch value {
        case .null: return tagged("null", .null)
        case .bool(let bool): return .bool(bool)
        case .int(let int): return .int(int)
        case .string(let string): return .string(string)
        case .uint(let number): return tagged("uint", .string(String(number)))
        case .double(let number): return tagged("double", .string(String(number.isNaN ? .max : number.bitPattern)))
        case .bytes(let bytes): return tagged("bytes", .array(bytes.map { .int(Int64($0)) }))
        case .timestamp(let timestamp): return tagged("timestamp", .string(timestamp.text))
        case .duration(let duration): return tagged("duration", .int(duration.nanoseconds))
        case .type(let name): return tagged("type", .string(name))
        case .optional(let wrapped): return tagged("optional", wrapped.map(inner) ?? .null)
        case .unknown: return tagged("unknown", .null)
        case .interval(let interval):
            return tagged("interval", .array([.int(interval.lowest), .int(interval.highest)]))
        case .list(let elements): return .array(elements.map(inner))
        case .partialList(let list):
            return tagged("partial", .array(list.elements.map { .array([inner($0.value), .bool($0.isDefinite)]) }))
        case .map(let map): return tagged("map", .array(map.entries.map { .array([inner($0.key), inner($0.value)]) }))
        case .record(let record):
            if let identity = record.identity {
                return tagged("node", .string(identity))
            }
            // A field that a later version adds to a probe's result is unknown in older journals, so it changes nothing here.
            // The `json` of a probe is the exception: it is derived from the body, which is hashed.
            let isProbe = record.typeName == ProbeDescriptor.http.resultType.name
            let fields = record.fields.filter { !isProbe || $0.name != "json" }.filter { field in
                if case .unknown = field.value { false } else { !GeneratedText.isField(field.name, of: record) }
            }
            return tagged("record", .object(fields.map { JSONMember($0.name, inner($0.value)) }))
        }
    }
}
