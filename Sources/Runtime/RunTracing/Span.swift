// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// One timed operation of a trace.
///
/// A span holds only names, numbers and outcomes. Commands, output, parameters and reasons could contain secrets.
struct Span: Sendable {
    struct Attribute: Sendable {
        enum Value: Sendable {
            case string(String)
            case int(Int64)
        }

        let key: String
        let value: Value

        init(_ key: String, _ text: String) {
            (self.key, self.value) = (key, .string(text))
        }

        init(_ key: String, _ number: Int) {
            (self.key, self.value) = (key, .int(Int64(number)))
        }
    }

    struct Event: Sendable {
        let name: String
        let at: Instant
        let attributes: [Attribute]
    }

    /// The maximum number of events; further ones are left out.
    private static let eventLimit = 128

    let traceID: [UInt8]
    let id: [UInt8]
    /// Empty for the root span.
    let parentID: [UInt8]
    let name: String
    let start: Instant
    private(set) var end: Instant
    var attributes: [Attribute]
    private(set) var events: [Event] = []
    /// Whether it is a call to another service.
    var isClient = false
    /// The status message of a span that failed.
    private(set) var failure: String?

    init(
        _ name: String,
        id: [UInt8],
        parentID: [UInt8],
        in trace: TraceContext,
        at start: Instant,
        _ attributes: [Attribute]
    ) {
        (self.traceID, self.id, self.parentID, self.name) = (trace.traceID, id, parentID, name)
        (self.start, self.end, self.attributes) = (start, start, attributes)
    }

    mutating func add(event name: String, at moment: Instant, _ attributes: [Attribute] = []) {
        if self.events.count < Self.eventLimit {
            self.events.append(Event(name: name, at: moment, attributes: attributes))
        }
    }

    /// Returns the finished span.
    func ended(at moment: Instant, outcome: String, isFailure: Bool) -> Span {
        var span = self
        // The clock of the engine that resumed the run may be behind.
        span.end = max(self.start, moment)
        span.attributes.append(Attribute("selfheal.outcome", outcome))
        span.failure = isFailure ? outcome : nil
        return span
    }
}
