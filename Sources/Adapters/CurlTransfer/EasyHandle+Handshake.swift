// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl

extension EasyHandle {
    func prepare(_ handshake: TLSHandshake, verifying isVerifying: Bool) {
        self.set(CURLOPT_URL, handshake.url)
        if let connectTo = handshake.connectTo { self.set(CURLOPT_CONNECT_TO, [connectTo]) }
        self.set(CURLOPT_PROXY, "")
        self.set(CURLOPT_CONNECT_ONLY, 1)
        self.set(CURLOPT_CONNECTTIMEOUT_MS, handshake.timeout.wholeMilliseconds)
        // A reused connection or TLS session would show an old certificate.
        self.set(CURLOPT_FRESH_CONNECT, 1)
        self.set(CURLOPT_FORBID_REUSE, 1)
        self.set(CURLOPT_SSL_SESSIONID_CACHE, 0)
        // The port may speak anything over TLS.
        self.set(CURLOPT_SSL_ENABLE_ALPN, 0)
        self.set(CURLOPT_CERTINFO, 1)
        self.set(CURLOPT_SSL_VERIFYPEER, isVerifying ? 1 : 0)
        self.set(CURLOPT_SSL_VERIFYHOST, isVerifying ? 2 : 0)
        self.trust(handshake.trustedAuthorities)
        self.listen()
    }

    /// Captures libcurl's debug messages, which are the only source of the negotiated TLS version.
    private func listen() {
        let context = unsafe Unmanaged.passUnretained(self).toOpaque()
        unsafe self.check(clibcurl_set_debug_callback(self.pointer, receiveDebugMessage))
        unsafe self.check(clibcurl_set_pointer(self.pointer, CURLOPT_DEBUGDATA, context))
        self.set(CURLOPT_VERBOSE, 1)
    }

    fileprivate func takeWords(_ words: String) {
        let beginning = "SSL connection using "
        guard words.hasPrefix(beginning) else { return }
        let version = words.dropFirst(beginning.count).prefix { !" /\n".contains($0) }
        self.received.negotiatedProtocol = version.hasPrefix("TLS") ? String(version) : nil
    }

    /// Returns the handshake's result, or `nil` if the transfer failed because of the network.
    func handshakeEnd(of result: CURLcode, verifying isVerifying: Bool, text: String) -> TLSHandshake.End? {
        let text = CertificateText.cleaned(text)
        switch result {
        case CURLE_OK:
            var peer = CertificateText.peer(self.leafLines)
            peer.version = self.received.negotiatedProtocol
            return .met(peer)
        case CURLE_PEER_FAILED_VERIFICATION where isVerifying: return .distrusted(text)
        case CURLE_SSL_CONNECT_ERROR where text.contains(" alert "): return .alerted(text)
        case CURLE_SSL_CONNECT_ERROR where Self.nonTLSMessages.contains { text.contains($0) }: return .noTLS(text)
        default: return nil
        }
    }

    /// OpenSSL's messages for data that is not a TLS record.
    private static let nonTLSMessages = [
        "wrong version number", "packet length too long", "unknown protocol", "http request",
        "record layer failure",
    ]

    /// The fields of the server's leaf certificate, as `Name:value` lines.
    private var leafLines: [String] {
        guard let certificates = unsafe clibcurl_certificates(self.pointer),
            unsafe certificates.pointee.num_of_certs > 0
        else { return [] }
        var lines: [String] = []
        var line = unsafe certificates.pointee.certinfo[0]
        while let current = unsafe line, lines.count < Self.lineLimit {
            unsafe lines.append(String(cString: current.pointee.data))
            unsafe line = unsafe current.pointee.next
        }
        return lines
    }

    /// The maximum number of lines read for a certificate.
    ///
    /// Real ones have about thirty.
    private static let lineLimit = 1000
}

private func receiveDebugMessage(
    _: UnsafeMutableRawPointer?,
    _ kind: curl_infotype,
    _ bytes: UnsafeMutablePointer<CChar>?,
    _ count: Int,
    _ context: UnsafeMutableRawPointer?
) -> CInt {
    guard kind == CURLINFO_TEXT, let context = unsafe context else { return 0 }
    let handle = unsafe Unmanaged<EasyHandle>.fromOpaque(context).takeUnretainedValue()
    let words = unsafe UnsafeRawBufferPointer(start: bytes, count: count)
    unsafe handle.takeWords(String(decoding: words, as: UTF8.self))
    return 0
}
