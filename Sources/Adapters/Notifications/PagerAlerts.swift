// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
internal import RunVocabulary

/// The alerts that one incident has open in a pager.
///
/// A pager wakes no one for an alert that is already open, so something worse needs a new one.
struct PagerAlerts: Codable {
    /// The number of open alerts, which all end together; `nil` if no state is stored, so that one may be open.
    private var count: Int?
    /// The highest severity that they have.
    private var severity = Severity.info
    /// The turns for the worse that have had their alert.
    private var worsenings: [String] = []
    /// The steps of the open questions, or `nil` once anything else has been sent.
    private var questions: [String]? = []

    private static let alertLimit = 10

    init(state: String?) {
        if let state, let known: Self = try? JSONDecoding.decode(from: JSON(parsing: Array(state.utf8))) {
            self = known
        }
    }

    var state: String? { try? JSONEncoding.encode(self).text }

    /// Returns the key of the alert that a message opens or updates.
    mutating func trigger(_ message: OutboxMessage) -> String {
        let order: [Severity] = [.info, .warning, .critical]
        let isMoreSevere = order.firstIndex(of: message.severity) ?? 0 > order.firstIndex(of: self.severity) ?? 0
        let worsening = message.worsening.flatMap { self.worsenings.contains($0) ? nil : $0 }
        let open = self.count ?? 0
        let count = open == 0 || isMoreSevere || worsening != nil ? min(open + 1, Self.alertLimit) : open
        self.count = count
        self.severity = isMoreSevere ? message.severity : self.severity
        self.worsenings = (self.worsenings + [worsening].compactMap { $0 }).suffix(Self.alertLimit)
        // The question of a triggered run is about a problem, which its answer does not end.
        if message.kind == .approvalRequest, message.incident == message.run, let step = message.step {
            self.questions = self.questions.map { $0.contains(step) ? $0 : $0 + [step] }
        } else {
            self.questions = nil
        }
        return Self.key(count, of: message.incident)
    }

    /// Returns the keys of the alerts that a follow-up ends.
    mutating func resolve(_ message: OutboxMessage) -> [String] {
        switch message.kind {
        case .runHealed, .resolved: break
        case .approvalClosed where self.questions?.contains(message.step ?? "") == true:
            self.questions?.removeAll { $0 == message.step }
            guard self.questions == [] else {
                return []
            }
        case .approvalClosed, .runEnded, .message, .approvalRequest: return []
        }
        let keys = (0..<(self.count ?? 1)).map { Self.key($0 + 1, of: message.incident) }
        self = Self(state: nil)
        self.count = 0
        return keys
    }

    private static func key(_ number: Int, of incident: String) -> String {
        number == 1 ? incident : "\(incident)-\(number)"
    }

    private enum CodingKeys: String, CodingKey {
        case count = "count"
        case severity = "severity"
        case worsenings = "worsenings"
        case questions = "questions"
    }
}
