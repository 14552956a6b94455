// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Handles the results of attempts: backoff, rate limits, reports and fallback.
extension ChannelQueue {
    mutating func finish(_ id: String, _ attempt: DeliveryAttempt, at now: Instant, _ out: inout Decisions) {
        guard let index = self.entries.firstIndex(where: { $0.isSending && $0.row.id == id }) else {
            return
        }
        self.entries[index].isSending = false
        self.record(attempt, in: index, &out)
        switch attempt.outcome {
        case .accepted:
            // A concurrent attempt may have met a rate limit.
            let held = self.status.heldUntil.flatMap { $0 > now ? $0 : nil }
            self.status = ChannelStatus()
            self.status.heldUntil = held
            self.entries[index].row.problem = nil
            self.end(index, as: .delivered, at: now, &out)
            out.events.append(OutboxEvent(kind: .delivered, row: self.entries[index].row))
        case .skipped: self.end(index, as: .cancelled, at: now, &out)
        case .limited(let problem, let retryAfter):
            let backoff = Self.backoff(after: self.entries[index].row.attempts)
            let end = now + min(max(retryAfter ?? backoff, OutboxLimits.firstBackoff), OutboxLimits.maxHold)
            self.status.heldUntil = max(end, self.status.heldUntil ?? end)
            self.note(problem, in: index, at: now, &out)
            if end > self.entries[index].since + OutboxLimits.maxWait {
                self.status.failingSince = self.status.failingSince ?? now
            }
        case .failed(let problem): self.retry(index, after: problem, isRejected: false, at: now, &out)
        case .rejected(let problem): self.retry(index, after: problem, isRejected: true, at: now, &out)
        }
    }

    private mutating func record(_ attempt: DeliveryAttempt, in index: Int, _ out: inout Decisions) {
        var row = self.entries[index].row
        row.attempts += 1
        row.mayHaveArrived = row.mayHaveArrived || attempt.mayHaveArrived
        if let remark = attempt.remark, !row.remarks.contains(remark) {
            row.remarks.append(remark)
        }
        if !attempt.remainingRecipients.isEmpty {
            row.remainingRecipients = attempt.remainingRecipients
        }
        self.entries[index].row = row
        let isPartial = attempt.state != nil || !attempt.remainingRecipients.isEmpty
        if attempt.outcome == .accepted || attempt.mayHaveArrived || isPartial {
            out.changes.threads.append(
                OutboxThread(channel: self.name, incident: row.message.incident, state: attempt.state)
            )
        }
    }

    private mutating func note(_ problem: String, in index: Int, at now: Instant, _ out: inout Decisions) {
        self.entries[index].row.problem = problem
        (self.status.problem, self.status.lastFailure) = (problem, now)
        out.changes.updated.append(self.entries[index].row)
    }

    private mutating func retry(
        _ index: Int,
        after problem: String,
        isRejected: Bool,
        at now: Instant,
        _ out: inout Decisions
    ) {
        let wasFailing = self.status.isFailing(at: now)
        self.entries[index].row.failures += 1
        self.note(problem, in: index, at: now, &out)
        let row = self.entries[index].row
        self.entries[index].nextAttempt = now + Self.backoff(after: row.failures)
        let hasFailed =
            isRejected || row.report != nil || row.failures >= OutboxLimits.firstAttempts
            || wasFailing && !row.isAwaited
        guard row.state == .pending, hasFailed else {
            return
        }
        // A mailbox that is full does not mean that the channel is failing.
        if row.remainingRecipients.isEmpty, !wasFailing {
            self.status.failingSince = now
            self.nextProbe = now + OutboxLimits.probeInterval
        }
        guard !isRejected || row.origin == .audit else {
            return self.fail(index, problem, endingAt: now, &out)
        }
        self.fail(index, problem, &out)
        guard !self.entries[index].row.isRetriedAlone else {
            return
        }
        for other in self.entries.indices
        where self.entries[other].row.report == nil && self.isWaiting(other, at: now)
            && self.entries[other].row.message.incident == row.message.incident
        {
            self.fail(other, problem, &out)
        }
    }

    private static func backoff(after count: Int) -> Milliseconds {
        min(OutboxLimits.firstBackoff * (1 << min(max(count, 1) - 1, 16)), OutboxLimits.maxBackoff)
    }

    /// Reports a row as failed and copies it to the fallback, once; without `endingAt` its delivery continues.
    mutating func fail(_ index: Int, _ reason: String, endingAt end: Instant? = nil, _ out: inout Decisions) {
        var row = self.entries[index].row
        let isFirst = row.report == nil
        guard isFirst || end != nil else {
            return
        }
        let fallback = isFirst ? self.fallBack(row, &out) : nil
        let expiry = CivilDateTime(unixMilliseconds: (row.dueAt + self.expiry).milliseconds).rfc3339
        let missed = row.remainingRecipients.filter { !reason.contains($0) }
        let notes = [
            missed.isEmpty ? nil : "not delivered to \(missed.joined(separator: ", "))",
            end == nil ? "delivery continues until \(expiry)" : nil,
            fallback.map { "a copy was queued for the fallback '\($0)'" },
        ]
        row.report = (row.remarks + [reason] + notes.compactMap { $0 }).joined(separator: "; ")
        if let end {
            (row.state, row.endedAt) = (.failed, end)
        }
        self.entries[index].row = row
        out.changes.updated.append(row)
        out.events.append(OutboxEvent(kind: isFirst ? .failed : .expired, row: row))
    }

    /// Queues a copy of a row for the fallback channel, and returns that channel.
    @discardableResult
    private func fallBack(_ row: OutboxRow, _ out: inout Decisions) -> String? {
        guard let fallback = self.policy?.fallback, !row.message.kind.isFollowUp else {
            return nil
        }
        out.changes.added.append(row.copy(for: fallback))
        out.events.append(OutboxEvent(kind: .fallback, row: row))
        return fallback
    }

    mutating func expire(_ index: Int, at now: Instant, _ out: inout Decisions) {
        if self.entries[index].row.report == nil {
            self.fallBack(self.entries[index].row, &out)
        }
        let problem = self.entries[index].row.problem ?? self.status.problem
        self.entries[index].row.report = "not delivered within \(self.expiry)" + (problem.map { ": \($0)" } ?? "")
        self.end(index, as: .expired, at: now, &out)
        out.events.append(OutboxEvent(kind: .expired, row: self.entries[index].row))
    }

    mutating func end(_ index: Int, as state: OutboxRow.State, at now: Instant, _ out: inout Decisions) {
        self.entries[index].row.state = state
        self.entries[index].row.endedAt = now
        out.changes.updated.append(self.entries[index].row)
    }
}
