// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Dispatch
import RunVocabulary
import SelfhealConfiguration
import Synchronization
import SystemIO

/// Keeps the values of one server in memory, and reads them again in the background.
///
/// One task makes all requests. It runs on a queue of its own, so that it makes progress whichever thread waits for it.
final class ValueCache: Sendable {
    /// The way in which a value is used.
    enum Use {
        case onDemand
        /// A load inserts it into the configuration.
        case expanded
    }

    private struct State {
        var entries: [Resource: CacheEntry] = [:]
        /// The values that the configuration in effect needs, which stay cached and whose failures are reported.
        var pinned: Set<Item> = []
        /// The last failure of the whole server, which answers other requests until the next retry.
        var outage: (failure: SourceFailure, until: Instant)?
    }

    private static let entryLimit = 1_000
    private static let retryPause = Milliseconds.seconds(5)

    private let name: String
    private let client: any SourceClient
    private let settings: CacheSettings
    /// Called when the configuration must be loaded again.
    private let changed: @Sendable () -> Void
    private let state = Mutex(State())
    private let wakeUps: AsyncStream<Void>.Continuation
    private let timer: Mutex<any DispatchSourceTimer>
    private let clock = SystemWallClock()

    init(_ name: String, _ client: any SourceClient, _ settings: CacheSettings, changed: @escaping @Sendable () -> Void)
    {
        self.name = name
        self.client = client
        self.settings = settings
        self.changed = changed
        let executor = QueueExecutor(label: "selfheal.\(name)")
        let (stream, wakeUps) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        self.wakeUps = wakeUps
        self.timer = Mutex(DispatchSource.makeTimerSource(queue: executor.queue))
        self.timer.withLock { timer in
            timer.schedule(deadline: .now(), repeating: .milliseconds(500))
            timer.setEventHandler { @Sendable in wakeUps.yield() }
            timer.resume()
        }
        Task.detached(executorPreference: executor) { [weak self] in
            for await _ in stream {
                while await self?.readNext() == true {}
            }
        }
    }

    deinit {
        self.timer.withLock { $0.cancel() }
        self.wakeUps.finish()
    }

    // MARK: Values

    /// Returns a value without waiting, or `nil` if its first request has not ended yet.
    ///
    /// With `postponingLoad`, the end of that request counts as a change.
    @discardableResult
    func value(
        of item: Item,
        _ use: Use = .onDemand,
        postponingLoad: Bool = false
    ) -> Result<Secret<String>, SourceFailure>? {
        let now = self.clock.now
        return self.state.withLock { state in
            guard var entry = self.entry(for: item, in: state) else {
                return .failure(
                    SourceFailure(.refused, "more than \(Self.entryLimit) paths of \(self.name) are in use")
                )
            }
            entry.lastUse = now
            entry.isExpanded = entry.isExpanded || use == .expanded
            if !entry.wasRequested {
                entry.postponesLoad = entry.postponesLoad || postponingLoad
                self.wakeUps.yield()
            }
            state.entries[item.resource] = entry
            return entry.value(of: item, at: now)
        }
    }

    /// Waits until the first request for a value has ended; with `retrying`, a failed one is repeated.
    func fetch(_ item: Item, retrying: Bool = false) async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            self.request(item, retrying: retrying) { continuation.resume() }
        }
    }

    /// Blocks the thread until the first request for a value has ended.
    func wait(for item: Item) {
        let done = DispatchSemaphore(value: 0)
        self.request(item, retrying: false) { done.signal() }
        done.wait()
    }

    /// Reads the values in the configuration again soon, without waiting for their refresh interval.
    func refreshExpanded() {
        self.state.withLock { state in
            for (resource, entry) in state.entries where entry.isExpanded {
                state.entries[resource]?.due = Instant(milliseconds: 0)
            }
        }
    }

    func pin(_ items: Set<Item>) {
        self.state.withLock { $0.pinned = items }
        for item in items {
            self.value(of: item)
        }
    }

    var status: SourceStatus {
        let now = self.clock.now
        return self.state.withLock { state in
            var status = SourceStatus(name: self.name)
            for item in state.pinned {
                status.add(item, state.entries[item.resource], at: now)
            }
            return status
        }
    }

    /// Returns the entry or a new one, or `nil` if the cache is full.
    private func entry(for item: Item, in state: State) -> CacheEntry? {
        state.entries[item.resource]
            ?? (state.entries.count < Self.entryLimit ? CacheEntry(lastUse: self.clock.now) : nil)
    }

    private func request(_ item: Item, retrying: Bool, then done: @escaping @Sendable () -> Void) {
        let now = self.clock.now
        let isWaiting = self.state.withLock { state in
            guard var entry = self.entry(for: item, in: state) else {
                return false
            }
            switch entry.value(of: item, at: now) {
            case .success: return false
            case .failure where !retrying: return false
            case .failure, nil: break
            }
            entry.due = Instant(milliseconds: 0)
            entry.lastUse = now
            entry.waiters.append(done)
            state.entries[item.resource] = entry
            return true
        }
        if isWaiting {
            self.wakeUps.yield()
        } else {
            done()
        }
    }

    // MARK: Requests

    /// Reads the resource that has been due for longest, and returns whether there was one.
    private func readNext() async -> Bool {
        let start = self.clock.now
        let (next, outage) = self.state.withLock { state in
            self.prune(&state, at: start)
            let next = state.entries.filter { $0.value.due <= start }.min { $0.value.due < $1.value.due }?.key
            return (next, state.outage.flatMap { start < $0.until ? $0 : nil })
        }
        guard let resource = next else {
            return false
        }
        if let outage {
            self.finish(resource) { $0.fail(outage.failure, retryAt: outage.until) }
            return true
        }
        do {
            let reading = try await self.client.read(resource)
            self.finish(resource) { $0.accept(reading, at: start, self.settings) }
        } catch {
            let (failure, retry) = (error, self.clock.now + min(Self.retryPause, self.settings.refresh))
            let isUrgent = self.state.withLock { state in
                state.outage = failure.kind == .outage ? (failure, retry) : nil
                return failure.kind == .outage || state.pinned.contains { $0.resource == resource }
            }
            // The others go first next time, in case only this request times out.
            let due = isUrgent ? retry + Milliseconds(1) : self.clock.now + self.settings.refresh
            self.finish(resource) { $0.fail(failure, retryAt: due) }
        }
        return true
    }

    private func finish(_ resource: Resource, _ change: (inout CacheEntry) -> Void) {
        let (waiters, needsReload): ([@Sendable () -> Void], Bool) = self.state.withLock { state in
            guard let old = state.entries[resource] else {
                return ([], false)
            }
            var entry = old
            change(&entry)
            entry.wasRequested = true
            entry.postponesLoad = false
            entry.waiters = []
            state.entries[resource] = entry
            return (old.waiters, old.postponesLoad || old.isExpanded && old.fields != entry.fields)
        }
        if needsReload {
            self.changed()
        }
        for waiter in waiters {
            waiter()
        }
    }

    /// Erases expired values, and removes the entries that have not been used for the lifetime of the cache.
    private func prune(_ state: inout State, at now: Instant) {
        let pinned = Set(state.pinned.map(\.resource))
        for (resource, entry) in state.entries where entry.wasRequested && entry.waiters.isEmpty {
            if !pinned.contains(resource), entry.lastUse + self.settings.lifetime < now {
                state.entries[resource] = nil
            } else if entry.fields != nil, entry.expiry <= now {
                state.entries[resource]?.fields = nil
            }
        }
    }
}

private final class QueueExecutor: TaskExecutor {
    let queue: DispatchQueue

    init(label: String) {
        self.queue = DispatchQueue(label: label)
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        self.queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}
