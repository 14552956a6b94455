// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A strongly typed name, so that different kinds of name cannot be confused.
package protocol Name: Hashable, Comparable, Sendable, Codable, CustomStringConvertible, ExpressibleByStringLiteral {
    var text: String { get }
    init(_ text: String)
}

extension Name {
    package init(stringLiteral text: String) {
        self.init(text)
    }

    package var description: String {
        self.text
    }

    package static func < (left: Self, right: Self) -> Bool {
        left.text < right.text
    }

    package init(from decoder: any Decoder) throws {
        self.init(try decoder.singleValueContainer().decode(String.self))
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(self.text)
    }
}

/// One run: a runbook, started once.
package struct RunID: Name {
    package let text: String

    package init(_ text: String) {
        self.text = text
    }
}

/// A step as the runbook names it: `restart_kafka_brokers`.
package struct StepName: Name {
    package let text: String

    package init(_ text: String) {
        self.text = text
    }
}

/// A node of the inventory.
package struct NodeName: Name {
    package let text: String

    package init(_ text: String) {
        self.text = text
    }
}

extension Collection<NodeName> {
    /// A list such as `zk1, zk2, zk3`, with at most twelve names and a count of the rest.
    package var abbreviatedList: String {
        let limit = 12
        let more = self.count > limit ? " and \(self.count - limit) more" : ""
        return self.prefix(limit).map(\.text).joined(separator: ", ") + more
    }
}

/// A person named in the configuration.
package struct PersonName: Name {
    package let text: String

    package init(_ text: String) {
        self.text = text
    }
}

/// Identifies one attempt of one command on one target.
///
/// It is derived from the run, step, target and attempt, so replay reproduces it. It also names the receipt on the
/// target.
package struct EffectID: Name {
    package let text: String

    package init(_ text: String) {
        self.text = text
    }
}

/// Identifies one read-only request, which is a probe or an observation.
package struct RequestID: Hashable, Comparable, Sendable, Codable {
    package let number: Int

    package init(_ number: Int) {
        self.number = number
    }

    package static func < (left: RequestID, right: RequestID) -> Bool {
        left.number < right.number
    }

    package init(from decoder: any Decoder) throws {
        self.number = try decoder.singleValueContainer().decode(Int.self)
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(self.number)
    }
}

/// The fencing number of an engine: each opening of the store gets a higher one.
package struct Term: Hashable, Comparable, Sendable {
    package let number: UInt64

    package init(_ number: UInt64) {
        self.number = number
    }

    package static func < (left: Term, right: Term) -> Bool {
        left.number < right.number
    }
}
