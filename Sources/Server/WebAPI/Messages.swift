// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An error in the format of RFC 9457.
package struct Problem: Hashable, Sendable, Codable {
    package var type: String
    package var title: String
    package var status: Int
    package var detail: String

    package init(type: String, title: String, status: Int, detail: String) {
        self.type = type
        self.title = title
        self.status = status
        self.detail = detail
    }

    private enum CodingKeys: String, CodingKey {
        case type = "type"
        case title = "title"
        case status = "status"
        case detail = "detail"
    }
}

/// The answer to a request that has no other result.
package struct Confirmation: Hashable, Sendable, Codable {
    package var message: String

    package init(message: String) {
        self.message = message
    }

    private enum CodingKeys: String, CodingKey {
        case message = "message"
    }
}

/// An approval or a denial.
package struct VoteBody: Hashable, Sendable, Codable {
    /// The digest of the gate that the voter saw, or at least its first 12 digits.
    package var digest: String
    package var step: String?
    package var comment: String?
    package var inputs: [String: String]?

    package init(digest: String, step: String? = nil, comment: String? = nil, inputs: [String: String]? = nil) {
        self.digest = digest
        self.step = step
        self.comment = comment
        self.inputs = inputs
    }

    private enum CodingKeys: String, CodingKey {
        case digest = "digest"
        case step = "step"
        case comment = "comment"
        case inputs = "inputs"
    }
}

/// The answer at a manual step or after a failure.
package struct AnswerBody: Hashable, Sendable, Codable {
    /// `done` or `cannot_do` at a manual step; `retry`, `skip` or `abort` after a failure.
    package var answer: String
    /// The digest of the question that the operator saw, or at least its first 12 digits.
    package var digest: String
    package var step: String?
    package var comment: String?
    package var inputs: [String: String]?

    package init(
        answer: String,
        digest: String,
        step: String? = nil,
        comment: String? = nil,
        inputs: [String: String]? = nil
    ) {
        self.answer = answer
        self.digest = digest
        self.step = step
        self.comment = comment
        self.inputs = inputs
    }

    private enum CodingKeys: String, CodingKey {
        case answer = "answer"
        case digest = "digest"
        case step = "step"
        case comment = "comment"
        case inputs = "inputs"
    }
}

/// A request to cancel a run.
package struct CancelBody: Hashable, Sendable, Codable {
    package var reason: String?
    /// Whether the completed steps are undone.
    package var undo: Bool?

    package init(reason: String? = nil, undo: Bool? = nil) {
        self.reason = reason
        self.undo = undo
    }

    private enum CodingKeys: String, CodingKey {
        case undo = "undo"
        case reason = "reason"
    }
}

/// An acknowledgement, which stops a run's pages.
package struct AcknowledgeBody: Hashable, Sendable, Codable {
    package var reason: String?

    package init(reason: String? = nil) {
        self.reason = reason
    }

    private enum CodingKeys: String, CodingKey {
        case reason = "reason"
    }
}

/// The result of a command that is in doubt.
package struct SettleBody: Hashable, Sendable, Codable {
    package var step: String
    package var target: String?
    package var happened: Bool
    package var reason: String

    package init(step: String, target: String? = nil, happened: Bool, reason: String) {
        self.step = step
        self.target = target
        self.happened = happened
        self.reason = reason
    }

    private enum CodingKeys: String, CodingKey {
        case step = "step"
        case target = "target"
        case happened = "happened"
        case reason = "reason"
    }
}

/// A request to freeze one cluster, or all of them.
package struct FreezeBody: Hashable, Sendable, Codable {
    package var reason: String
    package var cluster: String?
    /// It has no effect, because every freeze pauses runs.
    package var pause: Bool?

    package init(reason: String, cluster: String? = nil) {
        self.reason = reason
        self.cluster = cluster
    }

    private enum CodingKeys: String, CodingKey {
        case reason = "reason"
        case cluster = "cluster"
        case pause = "pause"
    }
}

/// A request to lift the freeze of one cluster, or that of all clusters.
package struct UnfreezeBody: Hashable, Sendable, Codable {
    package var cluster: String?

    package init(cluster: String? = nil) {
        self.cluster = cluster
    }

    private enum CodingKeys: String, CodingKey {
        case cluster = "cluster"
    }
}

/// A request to close a problem.
package struct CloseBody: Hashable, Sendable, Codable {
    package var reason: String?

    package init(reason: String?) {
        self.reason = reason
    }

    private enum CodingKeys: String, CodingKey {
        case reason = "reason"
    }
}
