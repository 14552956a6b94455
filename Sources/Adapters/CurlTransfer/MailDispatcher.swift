// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
internal import Synchronization
import SystemIO

/// Sends each mail on its own thread.
///
/// libcurl's SMTP is non-blocking only until the end of the message. It then blocks for the server's reply and for the
/// reply to QUIT, so on a shared thread one slow server would delay all other mail. Removing an unfinished mail from a
/// multi handle also sends the end-of-message marker, which could deliver a cancelled mail truncated. This class aborts
/// a mail only by closing its connection.
final class MailDispatcher: Sendable {
    private struct State {
        var inProgress: [Transfer] = []
        var isStopping = false
        var shutdownWaiters: [CheckedContinuation<Void, Never>] = []
    }

    private let limit: Int
    private let state = Mutex(State())

    init(limit: Int) {
        self.limit = limit
    }

    func start(_ transfer: Transfer) {
        guard !transfer.isSettled else { return }
        let refusal = self.state.withLock { state -> TransferError? in
            guard !state.isStopping else { return .stopped(transfer.target.origin) }
            guard state.inProgress.count < self.limit else {
                return .overloaded(transfer.target.origin, inProgress: state.inProgress.count)
            }
            state.inProgress.append(transfer)
            return nil
        }
        if let refusal { return transfer.settle(.failure(refusal)) }
        let isStarted = BackgroundThread.start(name: "curl.mail") {
            Self.carry(transfer)
            self.leave(transfer)
        }
        if !isStarted {
            transfer.settle(.failure(.overloaded(transfer.target.origin, inProgress: self.limit)))
            self.leave(transfer)
        }
    }

    func stop() {
        let inProgress = self.state.withLock { state in
            state.isStopping = true
            return state.inProgress
        }
        for transfer in inProgress { transfer.stop() }
    }

    func waitUntilStopped() async {
        await withCheckedContinuation { continuation in
            let isEmpty = self.state.withLock { state in
                if !state.inProgress.isEmpty { state.shutdownWaiters.append(continuation) }
                return state.inProgress.isEmpty
            }
            if isEmpty { continuation.resume() }
        }
    }

    private static func carry(_ transfer: Transfer) {
        guard let handle = EasyHandle() else {
            return transfer.settle(.failure(.outOfMemory(transfer.target.origin)))
        }
        guard handle.prepare(transfer) else { return transfer.settle(.failure(handle.setupFailure())) }
        let result = unsafe curl_easy_perform(handle.pointer)
        transfer.settle(handle.outcome(of: result))
    }

    private func leave(_ transfer: Transfer) {
        let shutdownWaiters = self.state.withLock { state -> [CheckedContinuation<Void, Never>] in
            state.inProgress.removeAll { $0 === transfer }
            guard state.inProgress.isEmpty else { return [] }
            defer { state.shutdownWaiters = [] }
            return state.shutdownWaiters
        }
        for farewell in shutdownWaiters { farewell.resume() }
    }
}
