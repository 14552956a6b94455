// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// The raw result of a transfer, before it becomes a response or a receipt.
struct Answer: Sendable {
    var status: Int
    var headers: [HTTPHeader] = []
    var body: [UInt8] = []
    var dialogue = SMTPTranscript()
    var handshake: TLSHandshake.End?
}

/// One request or mail, from submission to its single outcome.
///
/// ```
///     waiting ──beginSending──▶ sent
///        │                       │
///        └───────settle──────────┴──────▶ settled
/// ```
///
/// Two threads race here: the one that cancels and the one that drives libcurl. The first to settle decides the
/// outcome. Nothing that could have an effect is sent afterwards, so an error that says "did not arrive" stays true.
final class Transfer: Sendable {
    enum Work: Sendable {
        case request(HTTPRequest)
        case mail(MailEnvelope)
        case handshake(TLSHandshake, verifying: Bool)
    }

    typealias Outcome = Result<Answer, TransferError>

    private struct State {
        var continuation: CheckedContinuation<Outcome, Never>?
        var outcome: Outcome?
        var isSent = false
    }

    let work: Work
    let target: TransferTarget
    let deadline: ContinuousClock.Instant
    /// The connections of a mail; a request's belong to libcurl, which keeps them for the next one.
    let sockets = SocketSet()
    private let submitted: ContinuousClock.Instant
    private let state = Mutex(State())

    init(_ work: Work, to target: TransferTarget, timeout: Duration) {
        self.work = work
        self.target = target
        self.submitted = .now
        self.deadline = self.submitted + timeout
    }

    /// The time since the transfer was submitted.
    var age: Duration { .now - self.submitted }

    var isSettled: Bool {
        self.state.withLock { $0.outcome != nil }
    }

    /// Whether the transfer was abandoned before it had an outcome.
    var isAbandoned: Bool {
        self.state.withLock { state in
            if case .failure = state.outcome { true } else { false }
        }
    }

    var isOverdue: Bool { .now >= self.deadline }

    var isSent: Bool {
        self.state.withLock { $0.isSent }
    }

    /// Takes the caller's continuation, or resumes it at once if the caller was cancelled before it began to wait.
    func attach(_ continuation: CheckedContinuation<Outcome, Never>) {
        let outcome = self.state.withLock { state in
            if state.outcome == nil { state.continuation = continuation }
            return state.outcome
        }
        if let outcome { continuation.resume(returning: outcome) }
    }

    /// Records that the peer may act from now on, or returns `false` if it is too late to send.
    func beginSending() -> Bool {
        self.state.withLock { state in
            guard state.outcome == nil else { return false }
            state.isSent = true
            return true
        }
    }

    /// Records that a finished transfer has sent nothing, although ``beginSending()`` was called.
    func markUnsent() {
        self.state.withLock { $0.isSent = false }
    }

    func settle(_ outcome: Outcome) {
        self.settle { _ in outcome }
    }

    func cancel() {
        self.settle { .failure(.cancelled(self.target.origin, requestMayHaveArrived: $0)) }
        if self.isAbandoned { self.sockets.hangUp() }
    }

    /// Like ``cancel()``, but reports that Selfheal is shutting down.
    func stop() {
        self.settle { .failure(.stopped(self.target.origin, requestMayHaveArrived: $0)) }
        if self.isAbandoned { self.sockets.hangUp() }
    }

    private func settle(_ decide: (_ isSent: Bool) -> Outcome) {
        let (continuation, outcome) = self.state.withLock { state -> (CheckedContinuation<Outcome, Never>?, Outcome) in
            if let earlier = state.outcome { return (nil, earlier) }
            let outcome = decide(state.isSent)
            state.outcome = outcome
            defer { state.continuation = nil }
            return (state.continuation, outcome)
        }
        // Resume outside the lock, because the resumed task may call back immediately.
        continuation?.resume(returning: outcome)
    }
}
