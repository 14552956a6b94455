// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunStorage
package import RunVocabulary

/// Something that the audit log records.
package struct AuditEvent: Sendable {
    /// The kinds of record, whose names never change.
    package enum Kind: String, Hashable, Sendable {
        case accessGranted = "access.granted"
        case accessRefused = "access.refused"
        case accessAnonymous = "access.anonymous"
        case runCreated = "run.created"
        case runRefused = "run.refused"
        case runCancelled = "run.cancelled"
        case runPaused = "run.paused"
        case runContinued = "run.continued"
        case runEnded = "run.ended"
        case approvalRequested = "approval.requested"
        case approvalVote = "approval.vote"
        case questionAsked = "question.asked"
        case questionAnswered = "question.answered"
        case escalationAcknowledged = "escalation.acknowledged"
        case commandBegan = "command.began"
        case commandEnded = "command.ended"
        case commandSettled = "command.settled"
        case freezeSet = "freeze.set"
        case freezeLifted = "freeze.lifted"
        case problemClosed = "problem.closed"
        case maintenanceStarted = "maintenance.started"
        case maintenanceEnded = "maintenance.ended"
        case credentialIssued = "credential.issued"
        case credentialRemoved = "credential.removed"
        case configurationLoaded = "configuration.loaded"
        case configurationReloaded = "configuration.reloaded"
        case configurationRefused = "configuration.refused"
        case historyLost = "store.history_lost"
        case checkpoint = "audit.checkpoint"
        case pruned = "audit.pruned"

        /// The first bytes of every record of this kind.
        package var prefix: [UInt8] { Array("{\"kind\":\"\(self.rawValue)\",".utf8) }
    }

    /// The bytes of one detail; a longer one is cut, and ends with the digest of the whole.
    private static let detailLimit = 16 << 10

    private let kind: Kind
    private let at: Instant
    private let actor: String
    private let run: String?
    private let details: KeyValuePairs<String, String?>

    /// Creates an event, without the details that are `nil`; without an actor, the engine itself acted.
    package init(
        _ kind: Kind,
        at: Instant,
        by actor: String? = nil,
        run: String? = nil,
        _ details: KeyValuePairs<String, String?> = [:]
    ) {
        self.kind = kind
        self.at = at
        self.actor = actor ?? "selfheal"
        self.run = run
        self.details = details
    }

    /// Returns the row to store, whose hash covers the plain text, so that a verifier needs no secret key.
    package func row(encryptedBy cipher: AuditCipher? = nil) throws -> AuditRow {
        var writer = JSONWriter(reservingCapacity: 512)
        writer.beginObject()
        writer.field("kind", self.kind.rawValue)
        writer.field("at", self.at.milliseconds)
        writer.field("actor", self.actor)
        if let run = self.run {
            writer.field("run", run)
        }
        writer.key(literal: "details")
        writer.beginObject()
        for case (let name, let value?) in self.details {
            writer.key(name)
            writer.value(Self.bounded(value))
        }
        writer.endObject()
        // Without a salt, a pruned or encrypted record could be guessed from its hash.
        var random = SystemRandomNumberGenerator()
        writer.field("salt", withUnsafeBytes(of: (random.next(), random.next())) { Base64.text(Array($0)) })
        writer.endObject()
        return AuditRow(
            at: self.at.milliseconds,
            hash: Base64.text(MerkleTree.leaf(writer.bytes)),
            body: try cipher?.seal(writer.bytes) ?? writer.text
        )
    }

    private static func bounded(_ text: String) -> String {
        guard text.utf8.count > self.detailLimit else {
            return text
        }
        let start = String(decoding: text.utf8.prefix(self.detailLimit), as: UTF8.self)
        return "\(start)… [cut from \(text.utf8.count) bytes with \(ContentDigest(of: text.utf8))]"
    }
}

extension AuditRow {
    /// Returns the record's JSON, or `nil` if it was pruned or cannot be decrypted.
    package func record(decryptedBy cipher: AuditCipher?) -> [UInt8]? {
        // Base64 has no braces.
        self.body.flatMap { $0.utf8.first == UInt8(ascii: "{") ? Array($0.utf8) : cipher?.open($0) }
    }

    /// Returns the leaf hash, after checking that the row comes next in a log of this size.
    package func leaf(after size: Int) throws(AuditFailure) -> MerkleTree.Hash {
        guard self.number == size + 1, let hash = MerkleTree.hash(base64: self.hash) else {
            throw AuditFailure(size + 1, "it is missing or damaged in the store; restore the store from a backup")
        }
        return hash
    }
}
