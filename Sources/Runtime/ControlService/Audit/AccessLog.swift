// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import ControlAPI
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization

/// Decides which requests of all transports get an audit record, and which are only counted.
final class AccessLog: AccessRecorder {
    /// Counts of a few names, with the rest counted as `other`.
    private struct Tally {
        private static let nameLimit = 10

        private(set) var counts: [String: Int] = [:]

        mutating func add(_ name: String) {
            let isListed = self.counts[name] != nil || self.counts.count < Self.nameLimit
            self.counts[isListed ? name : "other", default: 0] += 1
        }

        var text: String? {
            let list = self.counts.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
            return list.isEmpty ? nil : list.joined(separator: "; ")
        }
    }

    /// Requests that are recorded together.
    private struct Summary {
        private var requests = Tally()
        private var addresses = Tally()

        var isEmpty: Bool { self.requests.counts.isEmpty }

        mutating func add(_ access: AccessRecord) {
            self.requests.add("\(access.operation) \(access.status.map { "\($0)" } ?? "refused")")
            if let address = access.address, !address.isEmpty {
                self.addresses.add(address)
            }
        }

        func event(_ kind: AuditEvent.Kind, at now: Instant, by actor: String) -> AuditEvent? {
            let count = "\(self.requests.counts.values.reduce(0, +))"
            return self.requests.text.map {
                AuditEvent(
                    kind,
                    at: now,
                    by: actor,
                    ["count": count, "requests": $0, "addresses": self.addresses.text]
                )
            }
        }
    }

    /// The fields of an authenticated request's record.
    private struct Entry: Hashable {
        let actor: String
        let credential: String
        let operation: String
        let path: String?
        let run: String?
        let address: String?
        let status: Int?
        let refusal: String?

        func event(at now: Instant, repeats: Repeats? = nil) -> AuditEvent {
            AuditEvent(
                self.refusal == nil ? .accessGranted : .accessRefused,
                at: now,
                by: self.actor,
                run: self.run,
                [
                    "operation": self.operation, "path": self.path, "via": self.credential, "address": self.address,
                    "status": self.status.map { "\($0)" }, "reason": self.refusal,
                    "count": repeats.map { "\($0.count)" }, "since": repeats.map { "\($0.since.milliseconds)" },
                ]
            )
        }
    }

    /// The repeats of a read since its last record.
    private struct Repeats {
        let since: Instant
        var count = 0
    }

    /// The time between the records of repeated reads, all of which are written together.
    private static let readPeriod = Milliseconds.minutes(60)
    /// The number of different reads whose repeats are counted; each further one gets its own record.
    private static let readLimit = 1_000
    /// The number of one remote person's refusals between two summaries that get their own record.
    private static let refusalLimit = 30

    let trail: AuditTrail
    /// The unauthenticated requests since the last summary.
    private let anonymous = Mutex(Summary())
    /// The refusals of each remote person since the last summary, with those beyond the limit.
    private let refusals = Mutex<[PersonName: (count: Int, excess: Summary)]>([:])
    /// The reads that have a recent record, and the start of the present period.
    private let reads: Mutex<(repeats: [Entry: Repeats], since: Instant)>

    init(_ trail: AuditTrail) {
        self.trail = trail
        self.reads = Mutex(([:], trail.now))
    }

    func record(_ access: AccessRecord) async {
        guard let principal = access.principal, let credential = principal.credential else {
            // The sign-in page and the assets are public, and a successful sign-in has its own record.
            if access.principal != nil || access.refusal != nil {
                self.count(anonymous: access)
            }
            return
        }
        guard self.wants(access), !self.summarizes(access, of: principal) else {
            return
        }
        let entry = Entry(
            actor: principal.name.text,
            credential: credential,
            operation: access.operation,
            path: access.path,
            run: access.run.map { String($0.prefix(JournalLimits.identifierBytes)) },
            address: access.address,
            status: access.status,
            refusal: access.refusal
        )
        let now = self.trail.now
        if !access.isRead || access.refusal != nil || !self.countsRepeat(of: entry, at: now) {
            await self.trail.record([entry.event(at: now)])
        }
    }

    /// Counts a read if an equal one has a recent record, and returns whether it did.
    private func countsRepeat(of entry: Entry, at now: Instant) -> Bool {
        self.reads.withLock { reads in
            guard reads.repeats[entry] != nil else {
                reads.repeats[entry] = reads.repeats.count < Self.readLimit ? Repeats(since: now) : nil
                return false
            }
            reads.repeats[entry]?.count += 1
            return true
        }
    }

    /// Counts a remote person's refusal, and returns whether it is left to the next summary.
    private func summarizes(_ access: AccessRecord, of principal: Principal) -> Bool {
        guard access.refusal != nil, principal.isRemote else {
            return false
        }
        return self.refusals.withLock { refusals in
            var own = refusals[principal.name] ?? (0, Summary())
            own.count += 1
            if own.count > Self.refusalLimit {
                own.excess.add(access)
            }
            refusals[principal.name] = own
            return own.count > Self.refusalLimit
        }
    }

    /// Counts an unauthenticated request in memory, so that it costs neither disk space nor a flush.
    func count(anonymous access: AccessRecord) {
        guard self.wants(access) else {
            return
        }
        self.anonymous.withLock { $0.add(access) }
    }

    var hasCounts: Bool {
        self.reads.withLock { $0.repeats.values.contains { $0.count > 0 } } || !self.anonymous.withLock(\.isEmpty)
            || self.refusals.withLock { $0.values.contains { !$0.excess.isEmpty } }
    }

    /// Stores one record for the unauthenticated requests, and one for each person with too many refusals.
    ///
    /// At the end of a period, or if the process `isStopping`, it also stores one for each repeated read.
    func storeCounts(at now: Instant, isStopping: Bool = false) async {
        let repeated: [AuditEvent] = self.reads.withLock { reads in
            guard isStopping || now.elapsed(since: reads.since) >= Self.readPeriod else {
                return []
            }
            // A read that was not repeated is forgotten, so its next occurrence is recorded at once.
            let active = reads.repeats.filter { $0.value.count > 0 }
            reads = (active.mapValues { _ in Repeats(since: now) }, now)
            return active.map { $0.event(at: now, repeats: $1) }
        }
        let anonymous = self.anonymous.withLock { summary in
            defer { summary = Summary() }
            return summary.event(.accessAnonymous, at: now, by: "anonymous")
        }
        let refused = self.refusals.withLock { refusals in
            defer { refusals = [:] }
            return refusals.map { $1.excess.event(.accessRefused, at: now, by: $0.text) }
        }
        await self.trail.record(([anonymous] + refused).compactMap { $0 } + repeated)
    }

    private func wants(_ access: AccessRecord) -> Bool {
        let settings = self.trail.settings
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
        case .certificate(let name): "certificate \(name)"
        case .slack(let user): "Slack user \(user)"
        case .anonymous: nil
        }
    }
}
