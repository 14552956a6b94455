// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// A result from which a monitor cannot tell what it is meant to.
///
/// Probes describe their failures as text, often in the words of a library or a server, so the kind follows from that text.
struct ProbeFailure {
    enum Kind {
        /// There is no sign of the server, which is also assumed for a text that is not recognized.
        case silent
        /// The server has answered without what the monitor needs.
        case incomplete
        /// A certificate, a key, a login or a right is not accepted.
        case refused
        /// The probe was not sent, because a setting, a file or a secret is missing here.
        case unconfigured
        /// The server lacks the feature.
        case notOffered
    }

    private static let timeouts = ["timed out", " within ", "timeout"]
    private static let refusals = [
        "certificate", "tls", "host key", "refused", "rejected", "authenticat", "authoriz", "password",
        "may not describe",
    ]
    private static let lacks = [
        "cannot be opened", "cannot be read", "is unavailable", "no such file", "has no ssh access",
        "no host key is known", "are not configured", "the inventory lacks",
    ]
    private static let wordsLimit = 600
    private static let causeLimit = 100

    /// The probe's own words.
    let words: String
    let kind: Kind

    init(_ facts: [String: Fact]) {
        self.words = String(Self.words(in: facts).prefix(Self.wordsLimit))
        let text = self.words.lowercased()
        let unrecognized: Kind = facts["answered"] == .bool(true) ? .incomplete : .silent
        if Self.timeouts.contains(where: { text.contains($0) }) {
            self.kind = unrecognized
        } else if Self.lacks.contains(where: { text.contains($0) }) {
            self.kind = .unconfigured
        } else if text.contains("supports no version") {
            self.kind = .notOffered
        } else {
            self.kind = Self.refusals.contains { text.contains($0) } ? .refused : unrecognized
        }
    }

    private static func words(in facts: [String: Fact]) -> String {
        if case .string(let problem)? = facts["problem"], !problem.isEmpty {
            return problem
        } else if case .int(let status)? = facts["status"], status >= 400 {
            return "status \(status)"
        }
        for case (_, .unknown(let reason)) in facts.sorted(by: { $0.key < $1.key }) {
            return reason
        }
        return HealthModel.reason(in: facts)
    }

    /// Whether a probe's words say that the connection was accepted.
    static func followsConnection(_ words: String) -> Bool {
        words.contains("connected, but") || words.contains("accepted the request")
    }

    /// Whether the failure is something other than an unreachable node.
    var isAnswer: Bool { self.kind != .silent }

    /// Returns the first clause without names, addresses and numbers, which is equal for all nodes with the same cause.
    func cause(on node: Node) -> String {
        let own = Set([node.name.text, node.host, node.ssh?.address].compactMap { $0?[...] })
        let words = self.words.prefix { $0 != ";" }.split { !($0.isLetter || $0.isNumber || "._-+/".contains($0)) }
        let general = words.filter { !own.contains($0) && !$0.contains { $0.isNumber || $0 == "/" } }
        return String(general.joined(separator: " ").prefix(Self.causeLimit))
    }
}
