// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The pending rows of one channel, and the choice of those to send next.
struct ChannelQueue: Sendable {
    typealias Decisions = OutboxScheduler.Decisions

    struct Entry: Sendable {
        var row: OutboxRow
        /// The time from which the row has been due in this process.
        let since: Instant
        var nextAttempt: Instant
        var isSending = false
    }

    /// The due rows of one incident, of which only the first may be sent.
    struct Lane {
        let head: Int
        var isSending = false
        var isUrgent = false
        /// Whether one of the rows has no result yet.
        var isFresh = false
    }

    let name: String
    var status: ChannelStatus
    /// The channel's rules, or `nil` if the configuration has no such channel.
    var policy: ChannelPolicy?
    var entries: [Entry] = []
    /// The earliest time of the next attempt that the channel's interval allows.
    var nextSend = Instant(milliseconds: 0)
    /// The earliest time of the next retry while the channel is failing.
    var nextProbe = Instant(milliseconds: 0)

    init(name: String, status: ChannelStatus) {
        self.name = name
        self.status = status
    }

    var expiry: Milliseconds { (self.policy ?? ChannelPolicy()).expiry }

    mutating func add(_ row: OutboxRow, at now: Instant, _ out: inout Decisions) {
        let since = max(now, row.notBefore ?? now)
        self.entries.insert(Entry(row: row, since: since, nextAttempt: since), at: self.place(of: row))
        if self.entries.count > OutboxLimits.queueLength, row.isRoutine {
            let reason = "\(OutboxLimits.queueLength) notifications are already queued for this channel"
            self.fail(self.entries.count - 1, "\(reason); check why it is slow", endingAt: now, &out)
            self.entries.removeLast()
        }
    }

    /// Puts a follow-up before the later messages of its incident, because a failure wakes people only after the answer.
    private func place(of row: OutboxRow) -> Int {
        guard let last = row.follows else {
            return self.entries.count
        }
        return self.entries.firstIndex {
            $0.row.number > last && $0.row.message.incident == row.message.incident
                && $0.row.recipients == row.recipients
                && !$0.row.message.kind.isFollowUp && !$0.isSending
        } ?? self.entries.count
    }

    mutating func withdraw(_ id: String, at now: Instant, _ out: inout Decisions) {
        if let index = self.entries.firstIndex(where: { $0.row.id == id && $0.row.state == .pending }) {
            self.end(index, as: .cancelled, at: now, &out)
        }
    }

    mutating func advance(to now: Instant, _ out: inout Decisions) {
        self.cancelReplacedRows(at: now, &out)
        self.checkDeadlines(at: now, &out)
        self.groupSuppressedRows(at: now, &out)
        let opening = max(self.nextSend, self.status.heldUntil ?? now)
        if opening <= now {
            self.groupStorm(at: now, &out)
        }
        self.entries.removeAll { $0.row.state != .pending && !$0.isSending }
        if let policy = self.policy {
            self.send(from: opening, every: policy.interval, at: now, &out)
        }
    }

    /// Cancels each due row for which a later one with the same key and recipients is due.
    private mutating func cancelReplacedRows(at now: Instant, _ out: inout Decisions) {
        var latest: [[String]: Int] = [:]
        for index in self.entries.indices {
            guard let key = self.entries[index].row.escalation, self.isWaiting(index, at: now) else {
                continue
            }
            let group = [key] + self.entries[index].row.recipients
            guard let other = latest.updateValue(index, forKey: group) else {
                continue
            }
            let isLater = self.entries[index].row.dueAt >= self.entries[other].row.dueAt
            latest[group] = isLater ? index : other
            self.end(isLater ? other : index, as: .cancelled, at: now, &out)
        }
    }

    /// Expires rows, and reports those whose first result would take too long.
    private mutating func checkDeadlines(at now: Instant, _ out: inout Decisions) {
        let expiry = self.expiry
        for index in self.entries.indices where self.entries[index].row.state == .pending {
            let (since, end) = (self.entries[index].since, self.entries[index].row.dueAt + expiry)
            guard self.isWaiting(index, at: now) else {
                if !self.entries[index].isSending {
                    out.wake(at: since)
                }
                continue
            }
            guard now < end else {
                self.expire(index, at: now, &out)
                continue
            }
            out.wake(at: end)
            guard self.entries[index].row.report == nil, self.entries[index].row.origin != .suppressed else {
                continue
            }
            let limit = since + OutboxLimits.maxWait
            if self.policy == nil {
                self.fail(index, "the configuration has no channel with that name", endingAt: now, &out)
            } else if let held = self.status.heldUntil, held > max(now, limit) {
                let delay = "the rate limit delays the notification by more than \(OutboxLimits.maxWait)"
                self.fail(index, [self.status.problem, delay].compactMap { $0 }.joined(separator: "; "), &out)
            } else if now > limit {
                let reason = self.entries[index].row.problem ?? "the channel was busy for \(OutboxLimits.maxWait)"
                self.fail(index, reason, &out)
            } else {
                out.wake(at: limit + Milliseconds(1))
            }
        }
    }

    /// Starts attempts: urgent incidents first, then new rows, then retries in turn.
    private mutating func send(
        from opening: Instant,
        every interval: Milliseconds,
        at now: Instant,
        _ out: inout Decisions
    ) {
        let lanes = self.lanes(at: now)
        let isFailing = self.status.isFailing(at: now)
        var sending = lanes.count { $0.isSending }
        var ready: [(rank: Int, since: Instant, head: Int)] = []
        for lane in lanes where !lane.isSending {
            let isProbe = isFailing && !lane.isFresh
            // A new row makes an earlier one of its incident retry at once, because a step may be waiting.
            let isPushed = lane.isFresh && self.entries[lane.head].row.report != nil
            let own = isPushed ? now : self.entries[lane.head].nextAttempt
            let start = max(own, opening, isProbe ? self.nextProbe : now)
            if start > now {
                out.wake(at: start)
            } else {
                ready.append((isProbe ? 3 : lane.isUrgent ? 0 : lane.isFresh ? 1 : 2, own, lane.head))
            }
        }
        while sending < OutboxLimits.concurrency, let next = ready.indices.min(by: { ready[$0] < ready[$1] }) {
            let (rank, _, head) = ready.remove(at: next)
            let start = max(self.nextSend, rank == 3 ? self.nextProbe : now)
            guard start <= now else {
                out.wake(at: start)
                break
            }
            self.nextSend = now + interval
            if rank == 3 {
                self.nextProbe = now + OutboxLimits.probeInterval
            }
            self.entries[head].isSending = true
            out.sends.append(self.entries[head].row)
            sending += 1
        }
        if sending > 0 || lanes.contains(where: \.isFresh) {
            out.isSettled = false
        }
    }

    private func lanes(at now: Instant) -> [Lane] {
        var lanes: [Lane] = []
        var positions: [String: Int] = [:]
        for index in self.entries.indices where self.entries[index].row.isDue(at: now) {
            let isAlone = self.entries[index].row.isRetriedAlone
            let incident = isAlone ? self.entries[index].row.id : self.entries[index].row.message.incident
            let position = positions[incident] ?? lanes.count
            if position == lanes.count {
                positions[incident] = position
                lanes.append(Lane(head: index))
            }
            lanes[position].isSending = lanes[position].isSending || self.entries[index].isSending
            lanes[position].isUrgent = lanes[position].isUrgent || self.entries[index].row.isUrgent
            lanes[position].isFresh = lanes[position].isFresh || !self.entries[index].row.hasResult
        }
        return lanes
    }

    /// Whether a row is pending and due, and no attempt is in progress.
    func isWaiting(_ index: Int, at now: Instant) -> Bool {
        self.entries[index].row.state == .pending && !self.entries[index].isSending
            && self.entries[index].row.isDue(at: now)
    }
}
