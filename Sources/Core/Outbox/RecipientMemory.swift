// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The pages that one recipient has got about an incident since its last end.
struct RecipientMemory: Hashable, Codable {
    private static let alertLimit = 10

    /// The number of open alerts, which all end together; `nil` if nothing is stored, so that one may be open.
    private var count: Int?
    /// The highest severity that they have.
    private var severity = Severity.info
    /// The turns for the worse that have had their alert.
    private var worsenings: [String] = []
    /// The steps of a manual run's open questions, or `nil` once any other page has been sent.
    private var questions: [String]? = []
    /// The title of the latest alert, or else of the first message.
    private(set) var title: String?
    /// Whether a person has answered a question since the latest alert opened.
    private var isAnswered: Bool?
    /// The ``OutboxMessage/topic`` of the latest message.
    private var topic: String?
    /// The run of the latest page about a failure, which a question may have followed.
    private var failedRun: String?

    /// The deployment that the keys of the open alerts name; those of version 0.4.0 and earlier name none.
    private var deployment: String?

    static let untold = Self(count: 0)
    static let unknown = Self(count: nil)

    /// Decides whether this recipient gets a message, and remembers it.
    ///
    /// - Returns: `nil` if the message is left out, and otherwise the numbers of the alerts that it concerns.
    mutating func tell(_ message: OutboxMessage, as audience: Audience) -> [Int]? {
        guard !message.kind.isFollowUp else {
            let hasHeardEnd =
                audience == .inbox && self.topic == OutboxMessage.recoveryTopic
                || message.kind == .resolved && self == .untold
            let ended = self.end(with: message)
            return (audience == .thread || !ended.isEmpty) && !hasHeardEnd ? ended : nil
        }
        let isRepeat = message.topic != nil && message.topic == self.topic
        guard message.isUpdate != true else {
            return isRepeat ? nil : self.update(with: message, as: audience)
        }
        guard message.restatedRun == nil || !isRepeat && message.restatedRun != self.failedRun || self.isNews(message)
        else {
            return nil
        }
        var isPage = message.isPage
        switch audience {
        case .inbox, .thread: break
        case .pager(let threshold):
            isPage =
                message.isQuiet != true && (message.kind == .approvalRequest || !threshold.exceeds(message.severity))
            // The update of an open alert wakes no one.
            guard isPage, self.isNews(message) || !isRepeat || message.purpose == .requested else { return nil }
        case .phones:
            // The link of one run's question does not lead to that of another.
            let isOtherQuestion =
                message.kind == .approvalRequest && self.topic?.hasPrefix("question ") == true
                && self.topic?.hasPrefix("question \(message.run) ") == false
            let isDue = message.purpose == .requested || message.purpose == .question && !isRepeat || isOtherQuestion
            guard isPage && self.isNews(message) || isDue && message.isQuiet != true else {
                // The open alert now stands for this page too.
                self.questions = isPage && message.kind != .approvalRequest ? nil : self.questions
                return nil
            }
        }
        if isPage || message.purpose == .recovery {
            self.topic = message.topic
        }
        if isPage, message.purpose == .failure, message.kind == .message, message.run != OutboxMessage.noRun {
            self.failedRun = message.restatedRun ?? message.run
        }
        (self.count, self.title) = (self.count ?? 0, self.title ?? message.title)
        return isPage ? [self.open(for: message)] : []
    }

    /// Returns the beginnings of the keys that the incident's alerts have at a pager, or would get from this deployment.
    func keyPrefixes(for message: OutboxMessage, from deployment: String?) -> [String] {
        let names: [String?] =
            switch self.count {
            case 0: [deployment]
            // An alert of which nothing is stored may have either key.
            case nil: message.kind.isFollowUp && deployment != nil ? [deployment, nil] : [deployment]
            default: [self.deployment]
            }
        return names.map { $0.map { "\($0)-" } ?? "" }
    }

    /// Records the deployment of the first alert, given the memory from before its message.
    mutating func noteKeys(of deployment: String?, after earlier: Self) {
        if (earlier.count ?? 0) == 0, (self.count ?? 0) > 0 {
            self.deployment = deployment
        }
    }

    /// The memory of one open alert.
    static func paged(by deployment: String?) -> Self {
        var memory = Self(count: 1)
        (memory.deployment, memory.questions) = (deployment, nil)
        return memory
    }

    /// Lets the latest message be sent again.
    mutating func forgetTopic() {
        (self.topic, self.failedRun) = (nil, nil)
    }

    /// Whether a page opens an alert: it is the first, reports greater harm, or reports a failure after an answer.
    private func isNews(_ message: OutboxMessage) -> Bool {
        (self.count ?? 0) == 0 || message.severity.exceeds(self.severity)
            || message.worsening.map(self.worsenings.contains) == false
            || message.purpose == .failure && self.isAnswered == true
    }

    /// Returns the number of the alert that a page opens or updates.
    private mutating func open(for message: OutboxMessage) -> Int {
        if self.isNews(message) {
            self.count = min((self.count ?? 0) + 1, Self.alertLimit)
            self.severity = message.severity.exceeds(self.severity) ? message.severity : self.severity
            self.worsenings = (self.worsenings + [message.worsening].compactMap { $0 }).suffix(Self.alertLimit)
            (self.title, self.isAnswered) = (message.title, nil)
        }
        // The question of a triggered run is about a problem, which its answer does not end.
        if message.kind == .approvalRequest, message.incident == message.run, let step = message.step {
            self.questions = self.questions.map { $0.contains(step) ? $0 : $0 + [step] }
        } else {
            self.questions = nil
        }
        return self.count ?? 1
    }

    /// Returns the numbers of the alerts that get a new text; that is no reason for a phone to ring.
    private mutating func update(with message: OutboxMessage, as audience: Audience) -> [Int]? {
        let alerts = (0..<(self.count ?? 0)).map { $0 + 1 }
        switch audience {
        case .phones: return nil
        case .pager where alerts.isEmpty: return nil
        case .pager, .inbox, .thread: break
        }
        (self.count, self.title, self.topic) = (alerts.count, self.title ?? message.title, message.topic)
        return alerts
    }

    /// Returns the numbers of the alerts that a follow-up ends.
    private mutating func end(with message: OutboxMessage) -> [Int] {
        self.isAnswered = message.purpose == .answer ? true : self.isAnswered
        switch message.kind {
        case .runHealed, .resolved: break
        case .approvalClosed where self.questions?.contains(message.step ?? "") == true:
            self.questions?.removeAll { $0 == message.step }
            guard self.questions == [] else { return [] }
        case .approvalClosed, .runEnded, .message, .approvalRequest: return []
        }
        defer { self = .untold }
        return (0..<(self.count ?? 1)).map { $0 + 1 }
    }

    private enum CodingKeys: String, CodingKey {
        case count = "count"
        case severity = "severity"
        case worsenings = "worsenings"
        case questions = "questions"
        case title = "title"
        case isAnswered = "is_answered"
        case topic = "topic"
        case failedRun = "failed_run"
        case deployment = "deployment"
    }
}

extension OutboxMessage {
    fileprivate static let recoveryTopic = "recovery"

    /// A name that the messages about one question, or about one run's failure, and the copies of an update share.
    fileprivate var topic: String? {
        if let run = self.restatedRun {
            return "failure \(run)"
        }
        return switch (self.kind, self.purpose) {
        case _ where self.isUpdate == true: "update \(self.id)"
        case (.approvalRequest, _): "question \(self.run) \(self.step ?? "")"
        case (_, .failure) where self.run != Self.noRun: "failure \(self.run)"
        case (_, .recovery): Self.recoveryTopic
        default: nil
        }
    }
}

extension Severity {
    fileprivate func exceeds(_ other: Self) -> Bool {
        self != other && (self == .critical || other == .info)
    }
}
