// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
import RunVocabulary
import Synchronization
import SystemIO

/// Keeps the token of a request in memory until shortly before it expires.
///
/// All probes of the process share it, and wait for the same request while there is none.
struct BearerTokens: KafkaTokenSource {
    private typealias Outcome = Result<Secret<String>, KafkaTokenFailure>

    private enum Entry {
        case requested(waiters: [AsyncStream<Outcome>.Continuation])
        case answered(Outcome, at: ContinuousClock.Instant, until: ContinuousClock.Instant)
    }

    /// The least time between a failed request, or one whose token a broker refused, and the next.
    private static let pause = Duration.seconds(5)
    private static let entries = Mutex<[TokenRequest: Entry]>([:])

    private let request: TokenRequest

    init(_ request: TokenRequest) {
        self.request = request
    }

    func token(by deadline: ContinuousClock.Instant) async throws(KafkaTokenFailure) -> Secret<String> {
        let (outcomes, waiter) = AsyncStream.makeStream(of: Outcome.self)
        if self.register(waiter) {
            // The request outlives a probe that times out, so that a slow source still serves the next probe.
            Task(executorPreference: QueueExecutor.shared) { await self.fetch() }
        }
        let alarm = Task {
            try? await Task.sleep(until: deadline)
            waiter.finish()
        }
        defer { alarm.cancel() }
        for await outcome in outcomes {
            return try outcome.get()
        }
        throw KafkaTokenFailure("its source did not answer within the probe's timeout")
    }

    func noteRefusal(of token: Secret<String>) {
        Self.entries.withLock { entries in
            if case .answered(.success(token), let time, let end) = entries[self.request] {
                entries[self.request] = .answered(.success(token), at: time, until: min(end, time + Self.pause))
            }
        }
    }

    /// Answers the waiter from the cache or queues it, and returns whether a request must be sent.
    private func register(_ waiter: AsyncStream<Outcome>.Continuation) -> Bool {
        Self.entries.withLock { entries in
            // This also forgets the tokens of rotated secrets.
            entries = entries.filter { if case .answered(_, _, let end) = $0.value { .now < end } else { true } }
            switch entries[self.request] {
            case .answered(let outcome, _, _):
                waiter.yield(outcome)
                return false
            case .requested(let waiters):
                entries[self.request] = .requested(waiters: waiters + [waiter])
                return false
            case nil:
                entries[self.request] = .requested(waiters: [waiter])
                return true
            }
        }
    }

    private func fetch() async {
        let outcome: Outcome
        let usableFor: Duration
        do throws(KafkaTokenFailure) {
            let issued = try await self.request.send()
            (outcome, usableFor) = (.success(issued.token), max(issued.usableFor, .seconds(1)))
        } catch {
            (outcome, usableFor) = (.failure(error), Self.pause)
        }
        let entry = Entry.answered(outcome, at: .now, until: .now + usableFor)
        guard case .requested(let waiters) = Self.entries.withLock({ $0.updateValue(entry, forKey: self.request) })
        else {
            return
        }
        for waiter in waiters {
            waiter.yield(outcome)
        }
    }
}
