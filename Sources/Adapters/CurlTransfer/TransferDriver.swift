// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
internal import Glibc
internal import Synchronization
import SystemIO

/// The thread that drives a libcurl multi handle, and its interface to other threads.
///
/// Transfers go into an inbox that ``TransferLoop`` drains. The multi handle is also kept under the inbox's lock,
/// because waking the thread must not overlap with destroying the handle.
final class TransferDriver: Sendable {
    /// The pending requests from other threads to the loop.
    struct PendingWork {
        var arrivals: [Transfer] = []
        var departures: [Transfer] = []
        var isStopping = false
    }

    @safe private struct Inbox {
        var pendingWork = PendingWork()
        /// Whether the thread was already woken.
        ///
        /// One wake-up covers any number of requests.
        var isWoken = false
        /// The multi handle, until the thread is done with it.
        var multi: UnsafeMutableRawPointer?
        var shutdownWaiters: [CheckedContinuation<Void, Never>] = []
    }

    let limits: CurlTransfer.Limits
    private let inbox: Mutex<Inbox>

    init(limits: CurlTransfer.Limits) {
        guard let multi = unsafe curl_multi_init() else {
            preconditionFailure("libcurl has no memory for a multi handle")
        }
        self.limits = limits
        self.inbox = unsafe Mutex(Inbox(multi: multi))
        let isStarted = BackgroundThread.start(name: "curl.driver") {
            unsafe TransferLoop(driver: self, multi: self.inbox.withLock { unsafe $0.multi }).run()
            self.farewell()
        }
        precondition(isStarted, "the system gives no thread for transfers")
    }

    /// Passes a transfer to the thread, or fails it immediately if the queue is full or the thread has stopped.
    func start(_ transfer: Transfer) {
        let refusal = self.inbox.withLock { inbox -> TransferError? in
            guard !inbox.pendingWork.isStopping else { return .stopped(transfer.target.origin) }
            guard inbox.pendingWork.arrivals.count < self.limits.waiting else {
                return .overloaded(transfer.target.origin, waiting: inbox.pendingWork.arrivals.count)
            }
            inbox.pendingWork.arrivals.append(transfer)
            Self.wake(&inbox)
            return nil
        }
        if let refusal { transfer.settle(.failure(refusal)) }
    }

    /// Asks the thread to close a settled transfer's connection.
    func abandon(_ transfer: Transfer) {
        self.inbox.withLock { inbox in
            guard unsafe inbox.multi != nil else { return }
            inbox.pendingWork.departures.append(transfer)
            Self.wake(&inbox)
        }
    }

    func stop() {
        self.inbox.withLock { inbox in
            inbox.pendingWork.isStopping = true
            Self.wake(&inbox)
        }
    }

    func waitUntilStopped() async {
        await withCheckedContinuation { continuation in
            let isGone = self.inbox.withLock { inbox in
                let isGone = unsafe inbox.multi == nil
                if !isGone { inbox.shutdownWaiters.append(continuation) }
                return isGone
            }
            if isGone { continuation.resume() }
        }
    }

    /// Drains the inbox.
    ///
    /// Only the loop may call this.
    func collect() -> PendingWork {
        self.inbox.withLock { inbox in
            let pendingWork = inbox.pendingWork
            inbox.pendingWork.arrivals = []
            inbox.pendingWork.departures = []
            inbox.isWoken = false
            return pendingWork
        }
    }

    private func farewell() {
        let shutdownWaiters = self.inbox.withLock { inbox in
            if let multi = unsafe inbox.multi { unsafe curl_multi_cleanup(multi) }
            unsafe inbox.multi = nil
            defer { inbox.shutdownWaiters = [] }
            return inbox.shutdownWaiters
        }
        for farewell in shutdownWaiters { farewell.resume() }
    }

    /// Writes to the multi handle's own wake-up socket, which libcurl allows from any thread.
    private static func wake(_ inbox: inout Inbox) {
        guard !inbox.isWoken, let multi = unsafe inbox.multi else { return }
        inbox.isWoken = unsafe curl_multi_wakeup(multi) == CURLM_OK
    }
}
