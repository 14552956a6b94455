// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
internal import Glibc

extension EasyHandle {
    func prepareCallbacks() {
        let context = unsafe Unmanaged.passUnretained(self).toOpaque()
        unsafe self.check(clibcurl_set_bytes_callback(self.pointer, CURLOPT_WRITEFUNCTION, receiveBody))
        unsafe self.check(clibcurl_set_pointer(self.pointer, CURLOPT_WRITEDATA, context))
        unsafe self.check(clibcurl_set_bytes_callback(self.pointer, CURLOPT_HEADERFUNCTION, receiveHeader))
        unsafe self.check(clibcurl_set_pointer(self.pointer, CURLOPT_HEADERDATA, context))
        // Always set this callback, because libcurl's default reads our standard input.
        unsafe self.check(clibcurl_set_bytes_callback(self.pointer, CURLOPT_READFUNCTION, provideBody))
        unsafe self.check(clibcurl_set_pointer(self.pointer, CURLOPT_READDATA, context))
        unsafe self.check(clibcurl_set_open_socket_callback(self.pointer, openSocket))
    }

    /// Installs a callback that runs once the connection is established, before each request is sent.
    ///
    /// Before 7.80, libcurl has no such callback, so a cancelled request always may have arrived.
    func installPreRequestCallback() {
        let context = unsafe Unmanaged.passUnretained(self).toOpaque()
        let result = unsafe clibcurl_set_prereq_callback(self.pointer, beforeSending)
        guard result != CURLE_UNKNOWN_OPTION else {
            self.assumesSending = true
            return self.check(self.beginSending() ? CURLE_OK : CURLE_ABORTED_BY_CALLBACK)
        }
        self.check(result)
        unsafe self.check(clibcurl_set_pointer(self.pointer, CURLOPT_PREREQDATA, context))
    }

    /// Makes the transfer own its sockets, and checks at least once a second whether to abort it.
    ///
    /// Use this only if the thread that holds the transfer drives the handle to completion. A cached connection
    /// outlives its transfer, and its socket would be closed through a dangling pointer.
    func letTransferOwnSockets(_ transfer: Transfer) {
        let context = unsafe Unmanaged.passUnretained(transfer).toOpaque()
        unsafe self.check(clibcurl_set_pointer(self.pointer, CURLOPT_OPENSOCKETDATA, context))
        unsafe self.check(clibcurl_set_close_socket_callback(self.pointer, closeSocket))
        unsafe self.check(clibcurl_set_pointer(self.pointer, CURLOPT_CLOSESOCKETDATA, context))
        unsafe self.check(clibcurl_set_progress_callback(self.pointer, reportProgress))
        unsafe self.check(clibcurl_set_pointer(self.pointer, CURLOPT_XFERINFODATA, context))
        self.set(CURLOPT_NOPROGRESS, 0)
    }
}

// Callbacks for the data that is received and sent during a transfer.
extension EasyHandle {
    fileprivate func takeBody(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard self.received.body.count + bytes.count <= self.received.bodyLimit else {
            if self.received.truncatesBody {
                let room = self.received.bodyLimit - self.received.body.count
                unsafe self.received.body.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[..<room]))
            } else {
                self.received.excess = "a response of more than \(self.received.bodyLimit) bytes"
            }
            return false
        }
        unsafe self.received.body.append(contentsOf: bytes)
        return true
    }

    fileprivate func takeHeader(_ bytes: UnsafeRawBufferPointer) -> Bool {
        self.received.headerBytes += bytes.count
        guard self.received.headerBytes <= Self.headerLimit else {
            self.received.excess = "more than \(Self.headerLimit) bytes of headers"
            return false
        }
        let line = unsafe String(decoding: bytes, as: UTF8.self)
        switch self.transfer?.work {
        case .request: self.takeHeader(line)
        case .mail: self.takeReply(line)
        case .handshake, nil: return false
        }
        return true
    }

    fileprivate func give(_ room: UnsafeMutableRawBufferPointer) -> Int {
        let count = min(room.count, self.unsent.count)
        // Once the last bytes are sent, the server may accept the mail even if we get no reply.
        if count == self.unsent.count, self.transfer?.beginSending() != true { return Int(CURL_READFUNC_ABORT) }
        unsafe room.copyBytes(from: self.unsent.prefix(count))
        self.unsent.removeFirst(count)
        return count
    }

    fileprivate func beginSending() -> Bool {
        self.transfer?.beginSending() ?? false
    }

    private func takeHeader(_ line: String) {
        // Keep only the headers of the last response. An interim 100 response may precede it.
        if line.hasPrefix("HTTP/") {
            (self.received.headers, self.received.hasWholeHead) = ([], false)
        } else if self.received.hasWholeHead {
            // The trailers of a chunked body are not headers.
            return
        } else if line.allSatisfy(\.isNewline) {
            self.received.hasWholeHead = true
        } else if line.first?.isWhitespace == true, let last = self.received.headers.indices.last {
            self.received.headers[last].value += " " + line[...].trimmed
        } else if let header = HTTPHeader(line: line) {
            self.received.headers.append(header)
        }
    }

    private func takeReply(_ line: String) {
        guard let reply = self.received.dialogue.take(line) else { return }
        let verdict = self.received.dialogue.verdict
        // Only QUIT follows a refusal or the final acceptance, and one second is enough for it.
        self.set(CURLOPT_SERVER_RESPONSE_TIMEOUT, reply.code >= 400 || verdict != nil ? 1 : Self.mailReplySeconds)
        // The caller does not need to wait for QUIT.
        if verdict?.code == Self.mailAccepted { self.transfer?.settle(.success(self.answer)) }
    }
}

/// Passes a callback's bytes to the handle, and tells libcurl that either all or none were consumed.
private func receiveBody(
    _ bytes: UnsafeMutablePointer<CChar>?,
    _ size: Int,
    _ count: Int,
    _ context: UnsafeMutableRawPointer?
) -> Int {
    guard let context = unsafe context else { return 0 }
    let handle = unsafe Unmanaged<EasyHandle>.fromOpaque(context).takeUnretainedValue()
    return unsafe handle.takeBody(UnsafeRawBufferPointer(start: bytes, count: size * count)) ? size * count : 0
}

private func receiveHeader(
    _ bytes: UnsafeMutablePointer<CChar>?,
    _ size: Int,
    _ count: Int,
    _ context: UnsafeMutableRawPointer?
) -> Int {
    guard let context = unsafe context else { return 0 }
    let handle = unsafe Unmanaged<EasyHandle>.fromOpaque(context).takeUnretainedValue()
    return unsafe handle.takeHeader(UnsafeRawBufferPointer(start: bytes, count: size * count)) ? size * count : 0
}

private func provideBody(
    _ room: UnsafeMutablePointer<CChar>?,
    _ size: Int,
    _ count: Int,
    _ context: UnsafeMutableRawPointer?
) -> Int {
    guard let context = unsafe context else { return Int(CURL_READFUNC_ABORT) }
    let handle = unsafe Unmanaged<EasyHandle>.fromOpaque(context).takeUnretainedValue()
    return unsafe handle.give(UnsafeMutableRawBufferPointer(start: room, count: size * count))
}

private func beforeSending(
    _ context: UnsafeMutableRawPointer?,
    _: UnsafeMutablePointer<CChar>?,
    _: UnsafeMutablePointer<CChar>?,
    _: CInt,
    _: CInt
) -> CInt {
    guard let context = unsafe context else { return CURL_PREREQFUNC_ABORT }
    let handle = unsafe Unmanaged<EasyHandle>.fromOpaque(context).takeUnretainedValue()
    return handle.beginSending() ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT
}

/// Opens a close-on-exec socket.
///
/// For a mail, the socket is registered with the transfer.
private func openSocket(
    _ context: UnsafeMutableRawPointer?,
    _: curlsocktype,
    _ address: UnsafeMutablePointer<curl_sockaddr>?
) -> curl_socket_t {
    guard let address = unsafe address?.pointee else { return CURL_SOCKET_BAD }
    let open = { socket(address.family, address.socktype | CInt(SOCK_CLOEXEC.rawValue), address.protocol) }
    guard let context = unsafe context else { return open() }
    return unsafe Unmanaged<Transfer>.fromOpaque(context).takeUnretainedValue().sockets.add(open)
}

private func closeSocket(_ context: UnsafeMutableRawPointer?, _ socket: curl_socket_t) -> CInt {
    guard let context = unsafe context else { return close(socket) }
    return unsafe Unmanaged<Transfer>.fromOpaque(context).takeUnretainedValue().sockets.close(socket)
}

/// Returns zero to continue the transfer.
private func reportProgress(
    _ context: UnsafeMutableRawPointer?,
    _: curl_off_t,
    _: curl_off_t,
    _: curl_off_t,
    _: curl_off_t
) -> CInt {
    guard let context = unsafe context else { return 1 }
    let transfer = unsafe Unmanaged<Transfer>.fromOpaque(context).takeUnretainedValue()
    guard transfer.isAbandoned || transfer.isOverdue else { return 0 }
    // Otherwise libcurl would send QUIT and wait again for a server that has just timed out.
    transfer.sockets.hangUp()
    return 1
}
