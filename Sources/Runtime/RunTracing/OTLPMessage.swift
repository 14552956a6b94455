// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A message of the OpenTelemetry protocol, with the field numbers of its protobuf form and the names of its JSON form.
struct OTLPMessage {
    enum Value {
        case string(String)
        /// Hexadecimal in JSON, unlike other protobuf bytes.
        case id([UInt8])
        case enumeration(Int64)
        case int64(Int64)
        case time(Instant)
        case message(OTLPMessage)
        case messages([OTLPMessage])
    }

    typealias Field = (number: UInt64, name: String, value: Value)

    private let fields: [Field]

    init(_ fields: [Field]) {
        self.fields = fields
    }

    var json: JSON {
        .object(
            self.fields.map { field in
                let value: JSON =
                    switch field.value {
                    case .string(let text): .string(text)
                    case .id(let bytes): .string(bytes.hexadecimal)
                    case .enumeration(let number): .int(number)
                    case .int64(let number): .string(String(number))
                    case .time(let moment): .string(String(Self.nanoseconds(moment)))
                    case .message(let message): message.json
                    case .messages(let messages): .array(messages.map(\.json))
                    }
                return JSONMember(field.name, value)
            }
        )
    }

    var protobuf: [UInt8] {
        var bytes: [UInt8] = []
        for (number, _, value) in self.fields {
            switch value {
            case .string(let text): bytes.append(field: number, Array(text.utf8))
            case .id(let id): bytes.append(field: number, id)
            case .enumeration(let value), .int64(let value):
                bytes.append(varint: number << 3)
                bytes.append(varint: UInt64(bitPattern: value))
            case .time(let moment):
                let nanoseconds = Self.nanoseconds(moment)
                bytes.append(varint: number << 3 | 1)
                for shift in stride(from: 0, to: 64, by: 8) {
                    bytes.append(UInt8(truncatingIfNeeded: nanoseconds >> shift))
                }
            case .message(let message): bytes.append(field: number, message.protobuf)
            case .messages(let messages):
                for message in messages {
                    bytes.append(field: number, message.protobuf)
                }
            }
        }
        return bytes
    }

    private static func nanoseconds(_ moment: Instant) -> UInt64 {
        UInt64(clamping: moment.milliseconds) &* 1_000_000
    }
}

/// The messages of `opentelemetry.proto.collector.trace.v1`.
extension OTLPMessage {
    private static let internalKind: Int64 = 1
    private static let clientKind: Int64 = 3
    private static let errorStatus: Int64 = 2

    /// Returns an `ExportTraceServiceRequest`.
    static func exportRequest(_ spans: [Span], resource: [Span.Attribute]) -> Self {
        let scope = Self([(1, "name", .string("selfheal"))])
        let scopeSpans = Self([(1, "scope", .message(scope)), (2, "spans", .messages(spans.map(Self.span)))])
        let resource = Self([(1, "attributes", Self.attributes(resource))])
        let resourceSpans = Self([(1, "resource", .message(resource)), (2, "scopeSpans", .messages([scopeSpans]))])
        return Self([(1, "resourceSpans", .messages([resourceSpans]))])
    }

    private static func span(_ span: Span) -> Self {
        var fields: [Field] = [(1, "traceId", .id(span.traceID)), (2, "spanId", .id(span.id))]
        if !span.parentID.isEmpty {
            fields.append((4, "parentSpanId", .id(span.parentID)))
        }
        fields.append((5, "name", .string(span.name)))
        fields.append((6, "kind", .enumeration(span.isClient ? self.clientKind : self.internalKind)))
        fields.append((7, "startTimeUnixNano", .time(span.start)))
        fields.append((8, "endTimeUnixNano", .time(span.end)))
        fields.append((9, "attributes", self.attributes(span.attributes)))
        fields.append((11, "events", .messages(span.events.map(Self.event))))
        if let failure = span.failure {
            let status = Self([(2, "message", .string(failure)), (3, "code", .enumeration(self.errorStatus))])
            fields.append((15, "status", .message(status)))
        }
        return Self(fields)
    }

    private static func event(_ event: Span.Event) -> Self {
        Self([
            (1, "timeUnixNano", .time(event.at)), (2, "name", .string(event.name)),
            (3, "attributes", self.attributes(event.attributes)),
        ])
    }

    private static func attributes(_ attributes: [Span.Attribute]) -> Value {
        .messages(
            attributes.map { attribute in
                let value: Field =
                    switch attribute.value {
                    case .string(let text): (1, "stringValue", .string(text))
                    case .int(let number): (3, "intValue", .int64(number))
                    }
                return Self([(1, "key", .string(attribute.key)), (2, "value", .message(Self([value])))])
            }
        )
    }

    /// Returns `partial_success.rejected_spans` of an `ExportTraceServiceResponse` in either form.
    static func rejectedSpans(in response: [UInt8]) -> Int {
        if let count = (try? JSON(parsing: response))?["partialSuccess"]?["rejectedSpans"] {
            return Int(count.intValue ?? count.stringValue.flatMap { Int64($0) } ?? 0)
        }
        // Both are the first field of their message: a tag, a length, a tag and the count.
        var rest = response[...]
        guard rest.popVarint() == 0x0A, rest.popVarint() != nil, rest.popVarint() == 0x08 else {
            return 0
        }
        return Int(clamping: rest.popVarint() ?? 0)
    }
}

extension [UInt8] {
    fileprivate mutating func append(varint: UInt64) {
        var rest = varint
        while rest >= 0x80 {
            self.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        self.append(UInt8(rest))
    }

    fileprivate mutating func append(field number: UInt64, _ content: [UInt8]) {
        self.append(varint: number << 3 | 2)
        self.append(varint: UInt64(content.count))
        self += content
    }
}

extension ArraySlice<UInt8> {
    fileprivate mutating func popVarint() -> UInt64? {
        var value: UInt64 = 0
        for shift in stride(from: 0, to: 64, by: 7) {
            guard let byte = self.popFirst() else {
                break
            }
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 {
                return value
            }
        }
        return nil
    }
}
