// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunVocabulary
import Synchronization
import SystemIO

/// Sends spans to a collector in batches, without ever making a run wait.
///
/// One batch is in flight at a time. When the queue is full its oldest spans are dropped, because the newest include
/// the root span and those that a resumed run has not sent before.
package final class SpanExporter: Sendable {
    package struct Status: Hashable, Sendable {
        package var exported = 0
        package var dropped = 0
        /// The spans that are queued or in flight.
        package var pending = 0
        /// The reason that the last export failed, or `nil` if it succeeded.
        package var problem: String?
    }

    private struct State {
        var queue: [Span] = []
        var status = Status()
        var timer: Task<Void, Never>?
        var worker: Task<Void, Never>?
    }

    private enum Result {
        case accepted(rejected: Int)
        case failed(String)
        case retriable(String, after: Duration?)
    }

    /// The pauses before the retries of one batch, after which it is dropped.
    private static let pauses: [Duration] = [1, 2, 4, 8, 16].map { (seconds: Int) in .seconds(seconds) }
    private static let longestPause = Duration.seconds(60)
    /// The longest that closing waits for the collector to accept the next batch.
    private static let closingTimeout = Duration.seconds(1)

    let settings: TraceSettings
    private let report: @Sendable (_ problem: String?) -> Void
    private let transfer = CurlTransfer()
    private let state = Mutex(State())
    private let wakeUps: AsyncStream<Void>.Continuation

    /// Starts an exporter, which must be closed.
    ///
    /// `report` is called with the reason when exports start to fail, and with `nil` when they succeed again.
    package init(_ settings: TraceSettings, report: @escaping @Sendable (_ problem: String?) -> Void) {
        let (stream, wakeUps) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        (self.settings, self.report, self.wakeUps) = (settings, report, wakeUps)
        let worker = Task { [weak self] in
            for await _ in stream {
                await self?.drain()
            }
        }
        self.state.withLock { $0.worker = worker }
    }

    package var status: Status {
        self.state.withLock { $0.status }
    }

    /// Queues spans; `isUrgent` sends them without the usual delay.
    func add(_ spans: [Span], isUrgent: Bool) {
        guard !spans.isEmpty else {
            return
        }
        let isDue = self.state.withLock { state in
            state.queue += spans
            state.status.pending += spans.count
            let limit = self.settings.queueLimit
            if state.queue.count > limit {
                // Make room for many spans at once, because dropping moves the whole queue.
                let count = max(state.queue.count - limit, limit / 8)
                state.queue.removeFirst(count)
                state.status.pending -= count
                state.status.dropped += count
            }
            if state.timer == nil {
                state.timer = Task { [delay = self.settings.delay, wakeUps = self.wakeUps] in
                    if (try? await Task.sleep(for: delay, clock: .continuous)) != nil {
                        wakeUps.yield()
                    }
                }
            }
            return isUrgent || state.queue.count >= self.settings.batchLimit
        }
        if isDue {
            self.wakeUps.yield()
        }
    }

    /// Sends the remaining spans for as long as the collector accepts them promptly, and stops.
    package func close() async {
        self.wakeUps.yield()
        var (status, deadline) = (self.status, ContinuousClock.now + Self.closingTimeout)
        while status.pending > 0, status.problem == nil, ContinuousClock.now < deadline, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(5), clock: .continuous)
            let exported = status.exported
            status = self.status
            if status.exported > exported {
                deadline = ContinuousClock.now + Self.closingTimeout
            }
        }
        self.wakeUps.finish()
        let worker = self.state.withLock { state in
            state.timer?.cancel()
            return state.worker.take()
        }
        worker?.cancel()
        await worker?.value
        await self.transfer.shutdown()
        if self.status.pending > 0 {
            self.note(problem: "\(self.settings.request.origin) did not answer within a second")
        }
    }

    private func drain() async {
        while !Task.isCancelled {
            let batch: [Span] = self.state.withLock { state in
                state.timer.take()?.cancel()
                let batch = Array(state.queue.prefix(self.settings.batchLimit))
                state.queue.removeFirst(batch.count)
                return batch
            }
            guard !batch.isEmpty, let accepted = await self.export(batch) else {
                return
            }
            self.state.withLock { state in
                state.status.pending -= batch.count
                state.status.exported += accepted
                state.status.dropped += batch.count - accepted
            }
        }
    }

    /// Returns the number of spans that the collector accepted, or `nil` if the exporter was closed.
    private func export(_ batch: [Span]) async -> Int? {
        var request = self.settings.request
        let message = OTLPMessage.exportRequest(batch, resource: self.settings.resource)
        request.body = self.settings.usesJSON ? message.json.bytes : message.protobuf
        var pauses = Self.pauses[...]
        while true {
            let result = await self.send(request)
            guard !Task.isCancelled else {
                return nil
            }
            switch result {
            case .accepted(let rejected):
                let rejected = min(max(rejected, 0), batch.count)
                self.note(problem: rejected == 0 ? nil : "\(request.origin) rejected \(rejected.counted("span"))")
                return batch.count - rejected
            case .failed(let problem):
                self.note(problem: problem)
                return 0
            case .retriable(let problem, let requested):
                self.note(problem: problem)
                guard let pause = pauses.popFirst() else {
                    return 0
                }
                try? await Task.sleep(for: min(requested ?? pause, Self.longestPause), clock: .continuous)
            }
        }
    }

    private func send(_ request: HTTPRequest) async -> Result {
        do throws(TransferError) {
            let response = try await self.transfer.perform(request)
            // The body is not quoted, because it may echo the credentials.
            let problem = "\(request.origin) answered with HTTP status \(response.status)"
            switch response.status {
            case 200..<300: return .accepted(rejected: OTLPMessage.rejectedSpans(in: response.body))
            case 429, 502, 503, 504:
                return .retriable(problem, after: response.retryAfter(at: SystemWallClock().now.milliseconds / 1_000))
            default: return .failed(problem)
            }
        } catch {
            return error.isRetriable ? .retriable(error.message, after: nil) : .failed(error.message)
        }
    }

    private func note(problem: String?) {
        let hasChanged = self.state.withLock { state in
            defer { state.status.problem = problem }
            return (state.status.problem == nil) != (problem == nil)
        }
        if hasChanged {
            self.report(problem)
        }
    }
}
