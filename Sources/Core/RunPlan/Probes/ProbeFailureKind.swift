// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The reason that a probe has no result, which travels with its facts from the adapter to the monitor.
///
/// `problem` describes the same failure for people, and no decision reads it.
package enum ProbeFailureKind: String, Hashable, Sendable {
    /// There is no sign of the server.
    case silent = "silent"
    /// The server has accepted the connection, and has not answered in time.
    case stalled = "stalled"
    /// The server has answered without what the probe needs.
    case incomplete = "incomplete"
    /// A connection to a third party, a certificate, a key, a login or a right is not accepted.
    case refused = "refused"
    /// The probe was not sent, because a setting, a file or a secret is missing here.
    case unconfigured = "unconfigured"
    /// The server lacks the feature.
    case notOffered = "not_offered"
    /// Selfheal had no socket, thread or time for the probe.
    case overloaded = "overloaded"

    package static let factName = "failure"

    /// Reads the kind from a result that lacks what was asked for; `answered` implies the two kinds without a fact.
    package init(in facts: [String: Fact]) {
        let stated = if case .string(let text)? = facts[Self.factName] { Self(rawValue: text) } else { Self?.none }
        switch stated {
        case nil, .silent, .stalled: self = facts["answered"] == .bool(true) ? .incomplete : stated ?? .silent
        case let kind?: self = kind
        }
    }

    /// Whether it shows that the node or its configuration is at fault, and not the way to it.
    package var isAnswer: Bool { ![.silent, .stalled, .overloaded].contains(self) }
}

extension [String: Fact] {
    /// Returns the result of a probe that has failed.
    package static func failed(_ kind: ProbeFailureKind, _ problem: String) -> Self {
        var facts: Self = ["problem": .string(problem)]
        facts.setFailure(kind)
        return facts
    }

    package mutating func setFailure(_ kind: ProbeFailureKind?) {
        self[ProbeFailureKind.factName] = kind == .silent ? nil : kind.map { .string($0.rawValue) }
    }

    /// Whether this one result is that of a server which accepts connections and does not answer.
    package var isStalled: Bool {
        self[ProbeFailureKind.factName] != nil && self["serving"] == nil && ProbeFailureKind(in: self) == .stalled
    }
}
