// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment

/// Decides when the positions of a cluster's partitions are compared, and keeps the loss of its latest outage.
struct PositionComparisons: Sendable {
    private static let interval = Duration.seconds(8)
    /// A whole cluster is read less often the more partitions it has.
    private static let intervalPerPartition = Duration.milliseconds(10)
    /// An outage that begins later than this after a loss is another one.
    private static let lossLifetime = Duration.seconds(60)

    private var dueAt: ContinuousClock.Instant?
    private var reading: Task<Void, Never>?
    private var isCalm = true
    /// Whether a server has been down since the last comparison of all partitions.
    private var hasHadOutage = false
    private var reported: String?
    private(set) var loss: (text: String, at: ContinuousClock.Instant)?

    /// Records whether all servers are up.
    mutating func take(isCalm: Bool, at now: ContinuousClock.Instant) {
        if !isCalm {
            self.loss = self.isCalm ? self.loss.flatMap { now - $0.at < Self.lossLifetime ? $0 : nil } : self.loss
            (self.hasHadOutage, self.dueAt) = (true, self.dueAt.map { min($0, now + Self.interval) })
        }
        self.isCalm = isCalm
    }

    /// Starts a comparison if it is due, and returns the one that the caller waits for.
    ///
    /// A monitor compares at intervals, and never waits. A run compares as soon as an outage is over.
    mutating func begin(
        isMonitor: Bool,
        at now: ContinuousClock.Instant,
        _ compare: @escaping @Sendable () async -> Void
    ) -> Task<Void, Never>? {
        guard isMonitor ? self.dueAt ?? now <= now : self.isCalm && self.hasHadOutage else {
            return nil
        }
        self.reading = self.reading ?? Task { await compare() }
        return isMonitor ? nil : self.reading
    }

    /// Ends a comparison, and returns whether its loss has not been reported yet.
    mutating func end(_ reading: PartitionReading?, loss: String?, at now: ContinuousClock.Instant) -> Bool {
        let isComplete = reading?.isComplete == true
        let count = isComplete ? reading?.topics.values.reduce(0) { $0 + $1.partitions.count } : nil
        self.dueAt = now + max(Self.interval, Self.intervalPerPartition * (count ?? 0))
        (self.reading, self.hasHadOutage) = (nil, self.hasHadOutage && !(isComplete && self.isCalm))
        defer { self.reported = loss }
        guard let loss, loss != self.reported else {
            return false
        }
        self.loss = (loss, now)
        return true
    }
}
