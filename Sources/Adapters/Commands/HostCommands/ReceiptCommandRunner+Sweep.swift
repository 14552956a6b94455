// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
package import RunVocabulary

/// Knows which receipts are no longer needed, and when each place was last swept.
package protocol SweepRecords: Sendable {
    /// Returns the time of a place's last sweep, or `nil` if it is unknown.
    func lastSweep(at place: String) async throws -> Instant?
    func noteSweep(at place: String, _ moment: Instant) async throws
    /// Returns the runs that ended before `moment`.
    func ended(_ runs: [RunID], before moment: Instant) async throws -> [RunID]
}

/// Sweeps old receipts when a run ends.
///
/// ```
///     place ──last sweep less than a day ago, or none known──▶ nothing
///       │ list: the host names the runs that have old receipts
///       ▼
///     store: those that have ended, and long ago ──none──▶ noted
///       │ sweep: the host removes their finished receipts; list again while there is more
///       ▼
///     noted
/// ```
///
/// Sweeping is best effort. A failed sweep is retried when the next run ends.
extension ReceiptCommandRunner {
    /// The minimum interval between sweeps of a place.
    package static let sweepPause = Milliseconds(86_400_000)
    /// The number of places that are swept concurrently.
    private static let sweepConcurrency = 16
    /// How many batches one sweep of a place may take; the next run that ends continues it.
    private static let sweepRounds = 256
    /// The timeout for one exchange with a host.
    private static let sweepTimeout = Duration.seconds(10)

    /// Sweeps the places that this run has used, within a time limit.
    ///
    /// - Returns: The number of receipts removed.
    @discardableResult
    package func sweep(by book: any SweepRecords, within timeLimit: Duration) async -> Int {
        await withTaskGroup(of: Int?.self) { group in
            group.addTask {
                await self.sweepAll(book)
            }
            group.addTask {
                try? await Task.sleep(for: timeLimit, clock: .continuous)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next().flatMap { $0 } ?? 0
        }
    }

    private func sweepAll(_ book: any SweepRecords) async -> Int {
        await withTaskGroup(of: Int.self) { group in
            var removed = 0
            for (number, opened) in self.openedPlaces.enumerated() {
                if number >= Self.sweepConcurrency {
                    removed += await group.next() ?? 0
                }
                group.addTask {
                    (try? await self.sweep(opened.place, opened.incarnation, book)) ?? 0
                }
            }
            for await count in group {
                removed += count
            }
            return removed
        }
    }

    private func sweep(_ place: Place, _ incarnation: StoreIncarnation, _ book: any SweepRecords) async throws -> Int {
        let now = self.now()
        guard let last = try await book.lastSweep(at: place.name) else {
            // A new place cannot have old receipts.
            try await book.noteSweep(at: place.name, now)
            return 0
        }
        guard now < last || now.elapsed(since: last) >= Self.sweepPause else {
            return 0
        }
        let before = Instant(milliseconds: now.milliseconds - Milliseconds(ReceiptWrapper.minRetention).count)
        var removed = 0
        // Count the runs that the host keeps listing, so that they do not hide later ones.
        var staying = 0
        for _ in 0..<Self.sweepRounds {
            let lister = try self.wrapper(at: place, incarnation: incarnation)
            guard case .stored(let stored) = await self.answer(lister.list(skipping: staying), lister, at: place) else {
                break
            }
            let ended = try await book.ended(stored.map { RunID($0.text) }, before: before)
            var count = 0
            if !ended.isEmpty {
                let wrapper = try self.wrapper(at: place, incarnation: incarnation)
                let runs = try ended.map { run throws(ReceiptError) in try ReceiptID(run.text) }
                guard case .swept(let swept, _) = await self.answer(wrapper.sweep(runs), wrapper, at: place) else {
                    break
                }
                count = swept
            }
            removed += count
            if count < ReceiptWrapper.sweepBatch {
                guard stored.count == ReceiptWrapper.sweepRuns else {
                    try await book.noteSweep(at: place.name, now)
                    break
                }
                staying += stored.count - ended.count
            }
        }
        return removed
    }

    private func answer(_ script: RemoteScript, _ wrapper: ReceiptWrapper, at place: Place) async -> ReceiptAnswer? {
        let spoken = await self.speak(script, wrapper, at: place, timeout: Self.sweepTimeout)
        if case .report(let report) = spoken {
            return report.answer
        }
        return nil
    }
}
