// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import ControlAPI
package import RunStorage
import RunVocabulary
package import SelfhealConfiguration
import Synchronization
import SystemIO

/// Turns events into rows of a store's audit log, according to `security.audit`.
package final class AuditTrail: Sendable {
    struct Policy: Sendable {
        let settings: AuditSettings
        let keys: AuditKeys
        /// The cipher for new records, or `nil` if they are not encrypted.
        let cipher: AuditCipher?

        init(_ configuration: SelfhealConfiguration) throws(AuditFailure) {
            self.settings = configuration.audit
            self.keys = configuration.auditKeys
            self.cipher = self.settings.isEncrypted ? try self.keys.cipher(creating: true) : nil
        }
    }

    /// The number of operations that one summary of unauthenticated requests lists; the rest are counted as `other`.
    private static let summaryLimit = 10

    let store: any Store
    private let current: Mutex<Policy>
    /// The unauthenticated requests since the last summary, by status and operation.
    private let anonymous = Mutex<[String: Int]>([:])

    package init(store: any Store, configuration: SelfhealConfiguration) throws {
        self.store = store
        self.current = Mutex(try Policy(configuration))
    }

    var policy: Policy {
        get { self.current.withLock { $0 } }
        set { self.current.withLock { $0 = newValue } }
    }

    var now: Instant {
        SystemWallClock().now
    }

    /// Returns the rows to store together with a change.
    func rows(_ events: [AuditEvent]) throws -> [AuditRow] {
        guard !events.isEmpty, case let policy = self.policy, policy.settings.isEnabled else {
            return []
        }
        return try events.map { try $0.row(encryptedBy: policy.cipher) }
    }

    /// Stores an event that changes nothing else in the store.
    ///
    /// A failure is ignored: the store then refuses all changes, and operators must still be able to read.
    func record(_ event: AuditEvent) async {
        if let rows = try? self.rows([event]), !rows.isEmpty {
            try? await self.store.appendAudit(rows, with: nil)
        }
    }

    // MARK: Accesses

    func record(_ access: AccessRecord) async {
        guard let principal = access.principal, let credential = principal.credential else {
            return self.count(anonymous: access)
        }
        guard self.wants(access) else {
            return
        }
        await self.record(
            AuditEvent(
                access.refusal == nil ? .accessGranted : .accessRefused,
                at: self.now,
                by: principal.name.text,
                run: access.run.map { String($0.prefix(JournalLimits.identifierBytes)) },
                [
                    "operation": access.operation, "path": access.path, "via": credential,
                    "status": access.status.map { "\($0)" }, "reason": access.refusal,
                ]
            )
        )
    }

    /// Performs a request from this machine, and records whether it was refused.
    func recording(
        _ request: some AuditedRequest,
        by principal: Principal,
        _ perform: () async throws -> ControlResult
    ) async throws -> ControlResult {
        var access = AccessRecord(principal: principal, operation: request.operation)
        access.run = request.auditedRun
        do {
            let result = try await perform()
            await self.record(access)
            return result
        } catch {
            access.refusal = ControlFailure(describing: error).text
            await self.record(access)
            throw error
        }
    }

    /// Counts an unauthenticated request in memory, so that it costs neither disk space nor a flush.
    func count(anonymous access: AccessRecord) {
        guard self.wants(access) else {
            return
        }
        let key = "\(access.operation) \(access.status.map { "\($0)" } ?? "refused")"
        self.anonymous.withLock { counts in
            let isListed = counts[key] != nil || counts.count < Self.summaryLimit
            counts[isListed ? key : "other", default: 0] += 1
        }
    }

    var hasAnonymousAccesses: Bool {
        self.anonymous.withLock { !$0.isEmpty }
    }

    /// Stores the counts of unauthenticated requests as one record, if there are any.
    func summarizeAnonymousAccesses() async {
        let counts = self.anonymous.withLock { counts in
            defer { counts = [:] }
            return counts
        }
        guard !counts.isEmpty else {
            return
        }
        let list = counts.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }.joined(separator: "; ")
        let total = counts.values.reduce(0, +)
        await self.record(
            AuditEvent(.accessAnonymous, at: self.now, by: "anonymous", ["count": "\(total)", "requests": list])
        )
    }

    private func wants(_ access: AccessRecord) -> Bool {
        let settings = self.policy.settings
        return settings.isEnabled && (access.refusal == nil ? settings.logsAllAccess : settings.logsFailedAttempts)
    }
}

extension Principal {
    /// Names the account, token or session that the caller used, or is `nil` for an anonymous caller.
    var credential: String? {
        switch self.authentication {
        case .unixUser(let name): "unix user \(name)"
        case .token(let id): "token \(id)"
        case .session(let id): "session \(id)"
        case .slack(let user): "Slack user \(user)"
        case .anonymous: nil
        }
    }
}
