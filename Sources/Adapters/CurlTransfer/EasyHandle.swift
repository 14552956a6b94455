// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl

/// A libcurl easy handle, with the data that its transfer borrows and has received.
///
/// It is confined to the thread that drives it, which is also where libcurl calls back. Handles are reused to save
/// their setup. Connections belong to the multi handle and are not affected.
@safe final class EasyHandle {
    /// The maximum size in bytes of one transfer's headers or mail server replies.
    static let headerLimit = 64 << 10

    let pointer: UnsafeMutableRawPointer
    /// The pointer as an integer, used to look up the handle that libcurl reports.
    let id: UInt
    private let errorText: UnsafeMutablePointer<CChar>
    private var lists: [CurlList] = []
    /// The first option that libcurl refused.
    ///
    /// Checked before anything is sent: an ignored option could be the one that demands encryption.
    private var setup = CURLE_OK

    /// Whether the request counts as sent from the start, because this libcurl does not announce it.
    var assumesSending = false

    /// The one source of the system's authorities that the next transfer uses, or `nil` for libcurl's default.
    var systemAuthorities: SystemAuthorities?
    /// Whether the transfer uses that source, and not its own authorities.
    private var usesSystemAuthorities = false
    /// Whether the transfer had less than half of its time left when it began.
    private var isLate = false

    private(set) var transfer: Transfer?
    var received = Reception()
    /// The part of a mail that has not been passed to libcurl yet.
    var unsent: ArraySlice<UInt8> = []

    /// The data received from the peer.
    struct Reception {
        var headers: [HTTPHeader] = []
        var headerBytes = 0
        /// Whether the empty line after the headers has arrived.
        var hasWholeHead = false
        var body: [UInt8] = []
        var bodyLimit = 0
        /// Whether a body over the limit ends the transfer successfully, with its first bytes.
        var truncatesBody = false
        var dialogue = SMTPTranscript()
        /// The negotiated TLS version.
        var negotiatedProtocol: String?
        /// The limit that was exceeded, if any.
        ///
        /// libcurl only knows that a callback failed.
        var excess: String?
    }

    init?() {
        guard let pointer = unsafe curl_easy_init() else { return nil }
        unsafe self.pointer = unsafe pointer
        self.id = UInt(bitPattern: pointer)
        unsafe self.errorText = .allocate(capacity: Int(CURL_ERROR_SIZE))
        unsafe self.errorText.initialize(repeating: 0, count: Int(CURL_ERROR_SIZE))
    }

    deinit {
        unsafe curl_easy_cleanup(self.pointer)
        unsafe self.errorText.deallocate()
    }

    /// Sets every option of one transfer, or returns `false` if libcurl refuses one of them.
    func prepare(_ transfer: Transfer) -> Bool {
        self.discard()
        self.transfer = transfer
        self.isLate = transfer.deadline - .now < transfer.age
        self.prepareAny(transfer)
        switch transfer.work {
        case .request(let request): self.prepare(request)
        case .mail(let mail): self.prepare(mail, of: transfer)
        case .handshake(let handshake, let isVerifying): self.prepare(handshake, verifying: isVerifying)
        }
        return self.isPrepared
    }

    /// Whether libcurl took every option.
    var isPrepared: Bool { self.setup == CURLE_OK }

    /// Resets the handle and releases its transfer's data.
    ///
    /// The transfer must not be in progress.
    func discard() {
        unsafe curl_easy_reset(self.pointer)
        self.lists = []
        unsafe self.errorText[0] = 0
        self.setup = CURLE_OK
        (self.assumesSending, self.usesSystemAuthorities) = (false, false)
        self.transfer = nil
        self.received = Reception()
        self.unsent = []
    }

    private func prepareAny(_ transfer: Transfer) {
        unsafe self.check(clibcurl_set_pointer(self.pointer, CURLOPT_ERRORBUFFER, self.errorText))
        unsafe self.check(clibcurl_limit_protocols(self.pointer))
        self.set(CURLOPT_NOSIGNAL, 1)
        // Otherwise releasing a transfer during name resolution would wait for the resolver, as it does before 7.87.
        _ = unsafe clibcurl_set_long(self.pointer, CURLOPT_QUICK_EXIT, 1)
        self.set(CURLOPT_SSLVERSION, CURL_SSLVERSION_TLSv1_2)
        self.set(CURLOPT_TIMEOUT_MS, (transfer.deadline - .now).wholeMilliseconds)
        self.prepareCallbacks()
    }
}

// Option setters shared by HTTP and SMTP.
extension EasyHandle {
    func set(_ option: CURLoption, _ value: Int) {
        unsafe self.check(clibcurl_set_long(self.pointer, option, value))
    }

    func set(_ option: CURLoption, _ value: String) {
        unsafe self.check(clibcurl_set_string(self.pointer, option, value))
    }

    func setOffset(_ option: CURLoption, _ value: Int) {
        unsafe self.check(clibcurl_set_offset(self.pointer, option, curl_off_t(value)))
    }

    /// Sets a list that lives until the transfer is over.
    func set(_ option: CURLoption, _ lines: [String]) {
        guard let list = CurlList(lines) else { return self.check(CURLE_OUT_OF_MEMORY) }
        self.lists.append(list)
        unsafe self.check(clibcurl_set_list(self.pointer, option, list.pointer))
    }

    /// Sets the option that fits a value, which is the path of a PEM file or, if it has several lines, its text.
    func setPEM(_ value: String, file: CURLoption, text: CURLoption) {
        guard value.utf8.contains(UInt8(ascii: "\n")) else { return self.set(file, value) }
        unsafe self.check(clibcurl_set_blob(self.pointer, text, value, value.utf8.count))
    }

    /// Trusts only the certificate authorities in one file, or without one those of the system.
    ///
    /// Debian's libcurl would also trust the system directory.
    func trust(_ authorities: String?) {
        if let authorities {
            self.setPEM(authorities, file: CURLOPT_CAINFO, text: CURLOPT_CAINFO_BLOB)
            unsafe self.check(clibcurl_set_string(self.pointer, CURLOPT_CAPATH, nil))
        } else if let source = self.systemAuthorities {
            self.usesSystemAuthorities = true
            unsafe self.check(
                clibcurl_set_string(self.pointer, source == .directory ? CURLOPT_CAINFO : CURLOPT_CAPATH, nil)
            )
        }
    }

    /// Sends a copy of these bytes as the body.
    func setBody(_ bytes: [UInt8]) {
        self.setOffset(CURLOPT_POSTFIELDSIZE_LARGE, bytes.count)
        // An empty body has no address, and a null pointer would make libcurl use the read callback.
        guard !bytes.isEmpty else { return self.set(CURLOPT_COPYPOSTFIELDS, "") }
        unsafe bytes.withUnsafeBytes { bytes in
            unsafe self.check(clibcurl_set_pointer(self.pointer, CURLOPT_COPYPOSTFIELDS, bytes.baseAddress))
        }
    }

    /// Offers these bytes through the read callback.
    func setUpload(_ bytes: [UInt8]) {
        self.unsent = bytes[...]
        self.set(CURLOPT_UPLOAD, 1)
        self.setOffset(CURLOPT_INFILESIZE_LARGE, bytes.count)
    }

    func check(_ code: CURLcode) {
        if self.setup == CURLE_OK { self.setup = code }
    }
}

/// Owns one of libcurl's lists of strings.
@safe private final class CurlList {
    let pointer: UnsafeMutablePointer<curl_slist>?

    init?(_ lines: [String]) {
        var list: UnsafeMutablePointer<curl_slist>?
        for line in lines {
            guard let longer = unsafe curl_slist_append(list, line) else {
                unsafe curl_slist_free_all(list)
                return nil
            }
            unsafe list = unsafe longer
        }
        unsafe self.pointer = unsafe list
    }

    deinit {
        unsafe curl_slist_free_all(self.pointer)
    }
}

// Determines the outcome of a finished transfer.
extension EasyHandle {
    func outcome(of result: CURLcode) -> Transfer.Outcome {
        guard let transfer else { preconditionFailure("a handle under way has a transfer") }
        if case .handshake(_, let isVerifying) = transfer.work,
            let end = self.handshakeEnd(of: result, verifying: isVerifying, text: self.text(for: result))
        {
            return .success(Answer(status: 0, handshake: end))
        }
        if case .request(let request) = transfer.work, request.isConnectOnly,
            case let status = self.number(CURLINFO_HTTP_CONNECTCODE), status >= 300
        {
            return .success(Answer(status: status))
        }
        var result = result
        // libcurl accepts a response that ends in the middle of its headers.
        if case .request(let request) = transfer.work, result == CURLE_OK, !request.isConnectOnly,
            !self.received.hasWholeHead
        {
            result = CURLE_PARTIAL_FILE
        }
        let isTruncated = result == CURLE_WRITE_ERROR && self.received.truncatesBody && self.received.excess == nil
        if result == CURLE_OK || isTruncated { return .success(self.answer) }
        if self.assumesSending, result != CURLE_SEND_ERROR, self.number(CURLINFO_REQUEST_SIZE) == 0 {
            transfer.markUnsent()
        }
        // We abort overdue transfers in cases where libcurl would keep waiting.
        let isOverdue = result == CURLE_ABORTED_BY_CALLBACK && transfer.isOverdue
        let failure = CurlFailure(
            result: isOverdue ? CURLE_OPERATION_TIMEDOUT : result,
            text: self.text(for: result),
            systemError: CInt(truncatingIfNeeded: self.number(CURLINFO_OS_ERRNO)),
            excess: self.received.excess,
            reply: self.received.dialogue.latest,
            transfer: transfer,
            isConnected: unsafe clibcurl_is_connected(self.pointer),
            isLate: self.isLate
        )
        return .failure(TransferError(failure))
    }

    /// Whether a transfer has failed because its source of the system's authorities lacks the server's issuer.
    func lacksIssuer(after result: CURLcode) -> Bool {
        result == CURLE_PEER_FAILED_VERIFICATION && self.usesSystemAuthorities
            && SystemAuthorities.unknownIssuerResults.contains(self.number(CURLINFO_SSL_VERIFYRESULT))
    }

    var answer: Answer {
        Answer(
            status: self.number(CURLINFO_RESPONSE_CODE),
            headers: self.received.headers,
            body: self.received.body,
            dialogue: self.received.dialogue
        )
    }

    func setupFailure() -> TransferError {
        let reason =
            self.setup == CURLE_UNKNOWN_OPTION
            ? "version \(CurlTransfer.libraryVersion?.version ?? "unknown") is too old; Selfheal needs 7.76, and 7.77 "
                + "for a certificate authority that is not given as a file"
            : unsafe String(cString: curl_easy_strerror(self.setup))
        return TransferError(
            .other,
            "libcurl cannot prepare the transfer: \(reason)",
            host: self.transfer?.target.origin ?? ""
        )
    }

    private func text(for result: CURLcode) -> String {
        unsafe String(cString: self.errorText[0] != 0 ? UnsafePointer(self.errorText) : curl_easy_strerror(result))
    }

    private func number(_ name: CURLINFO) -> Int {
        var value = 0
        _ = unsafe clibcurl_get_long(self.pointer, name, &value)
        return value
    }
}
