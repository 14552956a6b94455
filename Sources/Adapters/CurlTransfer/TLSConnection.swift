// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
internal import Glibc
internal import Synchronization
import SystemIO

/// A TLS connection for a request-reply protocol that libcurl does not implement.
///
/// Exchanges run one at a time, each on its own thread, because libcurl's raw I/O needs blocking waits that must stay
/// off Swift's cooperative pool. After any failure, including cancellation, the connection is closed, because the
/// amount of data transferred is unknown.
package final class TLSConnection: Sendable {
    /// The PEM files of a client certificate and its key.
    package struct Identity: Hashable, Sendable {
        package var certificate: String
        package var key: String

        package init(certificate: String, key: String) {
            self.certificate = certificate
            self.key = key
        }
    }

    /// An idle handle.
    ///
    /// libcurl allows any one thread at a time to use a handle, so a user takes it out of the connection first.
    private struct Parked: @unchecked Sendable {
        let handle: EasyHandle
    }

    private static let chunkSize = 64 << 10

    private let transfer: Transfer
    private let parked = Mutex<Parked?>(nil)

    /// Connects to the server that the handshake describes.
    ///
    /// Its certificate must be trusted.
    package static func open(
        _ handshake: TLSHandshake,
        as identity: Identity? = nil
    ) async throws(TransferError) -> TLSConnection {
        CurlLibrary.initialize()
        let work = Transfer.Work.handshake(handshake, verifying: true)
        let connection = TLSConnection(Transfer(work, to: try handshake.target(), timeout: handshake.timeout))
        _ = try await connection.perform { connection.connect(as: identity) }
        return connection
    }

    private init(_ transfer: Transfer) {
        self.transfer = transfer
    }

    /// Sends a request and reads an exact number of response bytes.
    ///
    /// The count bounds memory use, so the caller must validate a count that came from the peer.
    package func exchange(
        _ bytes: [UInt8],
        receiving count: Int,
        timeout: Duration
    ) async throws(TransferError) -> [UInt8] {
        try await self.exchange(bytes, receiving: count...count, timeout: timeout)
    }

    /// Sends a request and reads until the number of response bytes is in a range.
    ///
    /// With a range from zero it waits for the first bytes, and returns none if the peer has closed its side.
    package func exchange(
        _ bytes: [UInt8],
        receiving count: ClosedRange<Int>,
        timeout: Duration
    ) async throws(TransferError) -> [UInt8] {
        let deadline = ContinuousClock.now + timeout
        return try await self.perform {
            guard let parked = self.parked.withLock({ $0.take() }) else {
                return .failure(self.lost("it was closed after an earlier failure"))
            }
            let result = self.exchange(bytes, count, over: parked.handle, by: deadline)
            if case .success = result { self.parked.withLock { $0 = parked } }
            return result
        }
    }

    private func perform(
        _ work: @escaping @Sendable () -> Result<[UInt8], TransferError>
    ) async throws(TransferError) -> [UInt8] {
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let isStarted = BackgroundThread.start(name: "curl.tls") { continuation.resume(returning: work()) }
                if !isStarted {
                    continuation.resume(returning: .failure(.outOfMemory(self.transfer.target.origin)))
                }
            }
        } onCancel: {
            self.transfer.cancel()
        }
        // The URL that libcurl needs would suggest that the server speaks HTTP.
        return try result.mapError { error in
            var error = error
            error.message.replace("https://", with: "")
            return error
        }.get()
    }

    // MARK: On the exchange's thread

    private func connect(
        as identity: Identity?,
        trusting fallback: SystemAuthorities? = nil
    ) -> Result<[UInt8], TransferError> {
        guard let handle = EasyHandle() else { return .failure(.outOfMemory(self.transfer.target.origin)) }
        handle.systemAuthorities = fallback ?? .preferred
        guard handle.prepareForOpenConnection(self.transfer, as: identity) else {
            return .failure(handle.setupFailure())
        }
        let result = unsafe curl_easy_perform(handle.pointer)
        if fallback == nil, handle.lacksIssuer(after: result) {
            return self.connect(as: identity, trusting: handle.systemAuthorities?.other)
        }
        if result == CURLE_OK { fallback?.prefer() }
        switch handle.outcome(of: result) {
        case .failure(let error): return .failure(error)
        case .success(let answer):
            switch answer.handshake {
            case .met:
                self.parked.withLock { $0 = Parked(handle: handle) }
                return .success([])
            case .distrusted(let text): return .failure(self.unmet("failed certificate verification (\(text))"))
            case .alerted(let text): return .failure(self.unmet("ended the handshake (\(text))"))
            case .noTLS(let text): return .failure(self.unmet("does not speak TLS (\(text))"))
            case nil: return .failure(self.unmet("closed the connection during the handshake"))
            }
        }
    }

    private func exchange(
        _ bytes: [UInt8],
        _ count: ClosedRange<Int>,
        over handle: EasyHandle,
        by deadline: ContinuousClock.Instant
    ) -> Result<[UInt8], TransferError> {
        var unsent = bytes[...]
        while !unsent.isEmpty {
            var sent = 0
            let code = unsafe unsent.withUnsafeBytes { bytes in
                unsafe curl_easy_send(handle.pointer, bytes.baseAddress, bytes.count, &sent)
            }
            if code == CURLE_OK {
                unsent = unsent.dropFirst(sent)
            } else if let error = self.wait(code, POLLOUT, for: handle, by: deadline) {
                return .failure(error)
            }
        }
        var answer: [UInt8] = []
        while answer.count < max(count.lowerBound, min(1, count.upperBound)) {
            var received = 0
            var code = CURLE_OK
            let room = min(Self.chunkSize, count.upperBound - answer.count)
            let chunk = unsafe [UInt8](unsafeUninitializedCapacity: room) { buffer, filled in
                code = unsafe curl_easy_recv(handle.pointer, buffer.baseAddress, room, &received)
                filled = code == CURLE_OK ? received : 0
            }
            if code == CURLE_OK {
                guard count.lowerBound > 0 else { return .success(chunk) }
                guard received > 0 else { return .failure(self.lost("the peer closed the connection")) }
                answer += chunk
            } else if let error = self.wait(code, POLLIN, for: handle, by: deadline) {
                return .failure(error)
            }
        }
        return .success(answer)
    }

    /// Waits for the socket if the operation would block.
    ///
    /// Otherwise returns the error.
    private func wait(
        _ code: CURLcode,
        _ events: CInt,
        for handle: EasyHandle,
        by deadline: ContinuousClock.Instant
    ) -> TransferError? {
        let origin = self.transfer.target.origin
        guard !self.transfer.isAbandoned else { return .cancelled(origin, requestMayHaveArrived: true) }
        guard code == CURLE_AGAIN else {
            return self.lost(unsafe String(cString: curl_easy_strerror(code)))
        }
        let left = (deadline - .now).wholeMilliseconds
        guard deadline > .now else {
            return TransferError(
                .timedOut,
                "\(origin) did not send a complete response in time",
                host: origin,
                isRetriable: true
            )
        }
        // Renegotiation can make a read wait for a write, so retry after a short time.
        let socket = unsafe clibcurl_active_socket(handle.pointer)
        var place = pollfd(fd: socket, events: Int16(truncatingIfNeeded: events), revents: 0)
        _ = unsafe poll(&place, 1, CInt(clamping: min(left, Self.maxPollInterval)))
        return nil
    }

    private static let maxPollInterval = 500

    private func lost(_ reason: String) -> TransferError {
        let origin = self.transfer.target.origin
        return TransferError(
            .connectionLost,
            "the connection to \(origin) was lost: \(reason)",
            host: origin,
            isRetriable: true,
            requestMayHaveArrived: true
        )
    }

    private func unmet(_ reason: String) -> TransferError {
        let origin = self.transfer.target.origin
        return TransferError(.tlsFailed, "\(origin) \(reason)", host: origin)
    }
}

extension EasyHandle {
    /// Prepares a handshake that leaves the connection open.
    fileprivate func prepareForOpenConnection(_ transfer: Transfer, as identity: TLSConnection.Identity?) -> Bool {
        guard self.prepare(transfer) else { return false }
        self.set(CURLOPT_FORBID_REUSE, 0)
        if let identity {
            self.set(CURLOPT_SSLCERT, identity.certificate)
            self.set(CURLOPT_SSLKEY, identity.key)
        }
        self.letTransferOwnSockets(transfer)
        return self.isPrepared
    }
}
