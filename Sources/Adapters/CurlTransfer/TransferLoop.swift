// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
internal import Glibc

/// The driver thread's loop, which admits transfers, runs libcurl and settles finished transfers.
///
/// It is confined to that thread.
@safe final class TransferLoop {
    /// The maximum poll timeout in milliseconds.
    ///
    /// libcurl's timers shorten it, and no behaviour depends on it.
    private static let maxPollMilliseconds: Int32 = 1000
    /// Pause after a failed poll, in milliseconds, so that a broken descriptor cannot occupy the whole processor.
    private static let pauseAfterFailedPollMilliseconds: Int32 = 20
    /// The maximum delay until a queued transfer's timeout is detected.
    private static let waitingSweepMilliseconds: Int32 = 50

    private let driver: TransferDriver
    private let multi: UnsafeMutableRawPointer?
    private var waiting: [Transfer] = []
    private var live: [UInt: EasyHandle] = [:]
    /// The second source of authorities, for the live handles whose first one has lacked the issuer.
    private var fallbacks: [UInt: SystemAuthorities] = [:]
    /// The idle handles.
    ///
    /// Together with `live` they never exceed the concurrency limit.
    private var idle: [EasyHandle] = []

    init(driver: TransferDriver, multi: UnsafeMutableRawPointer?) {
        self.driver = driver
        unsafe self.multi = unsafe multi
        _ = unsafe clibcurl_multi_set_long(multi, CURLMOPT_MAXCONNECTS, driver.limits.concurrency)
    }

    func run() {
        while true {
            let pendingWork = self.driver.collect()
            for transfer in pendingWork.arrivals { self.admit(transfer) }
            for transfer in pendingWork.departures { self.drop(transfer) }
            if pendingWork.isStopping { return self.end() }
            self.expireWaiting()
            self.startWaiting()
            var running: Int32 = 0
            _ = unsafe curl_multi_perform(self.multi, &running)
            self.settleFinished()
            self.startWaiting()
            self.sleep()
        }
    }

    private func admit(_ transfer: Transfer) {
        guard !transfer.isSettled else { return }
        guard self.waiting.count < self.driver.limits.waiting else {
            return transfer.settle(.failure(.overloaded(transfer.target.origin, waiting: self.waiting.count)))
        }
        self.waiting.append(transfer)
    }

    private func drop(_ transfer: Transfer) {
        if let handle = self.live.values.first(where: { $0.transfer === transfer }) {
            self.release(handle)
        } else {
            self.waiting.removeAll { $0 === transfer }
        }
    }

    private func expireWaiting() {
        guard !self.waiting.isEmpty else { return }
        let now = ContinuousClock.now
        self.waiting.removeAll { transfer in
            guard transfer.deadline <= now else { return false }
            transfer.settle(.failure(.waitedTooLong(transfer.target.origin)))
            return true
        }
    }

    private func startWaiting() {
        let places = self.driver.limits.concurrency - self.live.count
        let starters = self.waiting.prefix(max(0, places))
        self.waiting.removeFirst(starters.count)
        for transfer in starters { self.start(transfer) }
    }

    /// Starts a transfer; with a `fallback`, for the second time.
    private func start(_ transfer: Transfer, trusting fallback: SystemAuthorities? = nil) {
        guard let handle = self.idle.popLast() ?? EasyHandle() else {
            return transfer.settle(.failure(.outOfMemory(transfer.target.origin)))
        }
        handle.systemAuthorities = fallback ?? .preferred
        guard handle.prepare(transfer), unsafe curl_multi_add_handle(self.multi, handle.pointer) == CURLM_OK else {
            transfer.settle(.failure(handle.setupFailure()))
            handle.discard()
            return self.idle.append(handle)
        }
        self.live[handle.id] = handle
        self.fallbacks[handle.id] = fallback
    }

    private func settleFinished() {
        var left: Int32 = 0
        while let message = unsafe curl_multi_info_read(self.multi, &left) {
            guard unsafe message.pointee.msg == CURLMSG_DONE,
                let handle = unsafe self.live[UInt(bitPattern: message.pointee.easy_handle)]
            else { continue }
            let (result, fallback) = (unsafe clibcurl_message_result(message), self.fallbacks[handle.id])
            if fallback == nil, handle.lacksIssuer(after: result), let transfer = handle.transfer {
                let other = handle.systemAuthorities?.other
                self.release(handle)
                self.start(transfer, trusting: other)
                continue
            }
            if result == CURLE_OK { fallback?.prefer() }
            handle.transfer?.settle(handle.outcome(of: result))
            self.release(handle)
        }
    }

    private func release(_ handle: EasyHandle) {
        self.live.removeValue(forKey: handle.id)
        self.fallbacks[handle.id] = nil
        _ = unsafe curl_multi_remove_handle(self.multi, handle.pointer)
        handle.discard()
        self.idle.append(handle)
    }

    private func sleep() {
        let longest = self.waiting.isEmpty ? Self.maxPollMilliseconds : Self.waitingSweepMilliseconds
        if unsafe curl_multi_poll(self.multi, nil, 0, longest, nil) != CURLM_OK {
            _ = poll(nil, 0, Self.pauseAfterFailedPollMilliseconds)
        }
    }

    private func end() {
        for transfer in self.waiting { transfer.stop() }
        self.waiting = []
        for handle in Array(self.live.values) {
            handle.transfer?.stop()
            self.release(handle)
        }
        self.idle = []
    }
}
