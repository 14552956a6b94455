// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
import RunVocabulary

extension EasyHandle {
    func prepare(_ request: HTTPRequest) {
        let route = request.namedRoute
        self.set(CURLOPT_URL, route?.url ?? request.url)
        if let route { self.set(CURLOPT_CONNECT_TO, [route.connectTo]) }
        self.set(CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1)
        self.set(CURLOPT_CONNECTTIMEOUT_MS, request.connectTimeout.wholeMilliseconds)
        self.set(CURLOPT_USERAGENT, "selfheal")
        switch request.proxy {
        case .direct: self.set(CURLOPT_PROXY, "")
        case .environment: break
        case .url(let url):
            self.set(CURLOPT_PROXY, url)
            // Without this, `no_proxy` in the environment would override the explicit proxy.
            self.set(CURLOPT_NOPROXY, "")
        }
        if let path = request.unixSocket { self.set(CURLOPT_UNIX_SOCKET_PATH, path) }
        self.trust(request.tls.authorities)
        if let certificate = request.tls.certificate {
            self.setPEM(certificate, file: CURLOPT_SSLCERT, text: CURLOPT_SSLCERT_BLOB)
            self.setPEM(request.tls.key ?? certificate, file: CURLOPT_SSLKEY, text: CURLOPT_SSLKEY_BLOB)
        }
        self.received.bodyLimit = request.responseLimit
        self.received.truncatesBody = request.truncatesResponse
        self.installPreRequestCallback()
        if !request.isSafe || request.isChange {
            // If a reused connection dies silently, libcurl repeats the request regardless of its method.
            self.set(CURLOPT_FRESH_CONNECT, 1)
            // A cached address may no longer belong to the name.
            self.set(CURLOPT_DNS_CACHE_TIMEOUT, 0)
        }
        if request.isConnectOnly {
            for option in [CURLOPT_CONNECT_ONLY, CURLOPT_HTTPPROXYTUNNEL, CURLOPT_FORBID_REUSE] { self.set(option, 1) }
        }

        switch (request.method, request.body) {
        case ("HEAD", _):
            self.set(CURLOPT_NOBODY, 1)
        case (_, let body?):
            self.setBody(body)
        case ("POST", nil), ("PUT", nil), ("PATCH", nil):
            // Servers expect `Content-Length: 0` for these methods.
            self.setBody([])
        case (_, nil):
            self.set(CURLOPT_HTTPGET, 1)
        }
        if request.method != "HEAD" { self.set(CURLOPT_CUSTOMREQUEST, request.method) }
        self.set(CURLOPT_HTTPHEADER, request.headerLines)
    }
}

extension HTTPRequest {
    /// The maximum number of request headers.
    static let headerCountLimit = 100

    /// Validates the request without sending it, so that errors are found when the configuration is read.
    package func check() throws(TransferError) {
        _ = try self.target()
    }

    /// The scheme, host and port, which are safe to display.
    ///
    /// Empty if the URL is invalid.
    package var origin: String {
        (try? self.target())?.origin ?? ""
    }

    func target() throws(TransferError) -> TransferTarget {
        let target = try TransferTarget(self.url, schemes: ["http", "https"])
        try self.validate(for: target)
        _ = try self.proxy.target()
        return target
    }

    /// Rejects values that would change meaning on the wire.
    private func validate(for target: TransferTarget) throws(TransferError) {
        func refuse(_ problem: String) -> TransferError {
            TransferError(
                .badRequest,
                "the request to \(target.origin) cannot be sent: \(problem)",
                host: target.origin
            )
        }
        guard Self.isToken(self.method) else { throw refuse("its method must contain only letters") }
        guard self.tls.serverName.map(Self.isServerName) ?? true else {
            throw refuse("its TLS server name must be a DNS name or an IPv4 address")
        }
        guard self.headers.count <= Self.headerCountLimit else {
            throw refuse("\(self.headers.count) headers exceed \(Self.headerCountLimit)")
        }
        for header in self.headers {
            guard Self.isToken(header.name) else {
                throw refuse("a header name is empty or contains a forbidden character")
            }
            guard !header.value.utf8.contains(where: { ($0 < 0x20 && $0 != 0x09) || $0 == 0x7f }) else {
                throw refuse("the value of header '\(header.name)' contains a line break or control character")
            }
            if ["content-length", "transfer-encoding"].contains(header.name.lowercased()) {
                throw refuse("header '\(header.name)' is set automatically; remove it")
            }
        }
    }

    /// The header lines in libcurl's format: `Name:` suppresses a default header, and `Name;` sends an empty one.
    var headerLines: [String] {
        var lines = self.headers.map { $0.value.isEmpty ? "\($0.name);" : "\($0.name): \($0.value)" }
        let names = Set(self.headers.map { $0.name.lowercased() })
        // Disable `Expect: 100-continue`, which can delay the body by a second.
        if !names.contains("expect") { lines.append("Expect:") }
        if !names.contains("content-type") { lines.append("Content-Type:") }
        if !names.contains("host"), let route = self.namedRoute { lines.append("Host: \(route.authority)") }
        return lines
    }

    /// RFC 9110 section 5.6.2.
    private static func isToken(_ text: String) -> Bool {
        !text.isEmpty
            && text.utf8.allSatisfy { byte in
                switch byte {
                case 0x30...0x39, 0x41...0x5a, 0x61...0x7a: true
                default: "!#$%&'*+-.^_`|~".utf8.contains(byte)
                }
            }
    }
}

extension HTTPHeader {
    /// Parses one response header line.
    ///
    /// Fails for the final empty line and for any line that is not a header.
    init?(line: String) {
        guard let colon = line.firstIndex(of: ":") else { return nil }
        self.name = String(line[..<colon])
        self.value = line[line.index(after: colon)...].trimmed
    }
}

extension Substring {
    var trimmed: String {
        var text = self
        while let first = text.first, first.isWhitespace { text.removeFirst() }
        while let last = text.last, last.isWhitespace { text.removeLast() }
        return String(text)
    }
}

extension Duration {
    /// The duration in milliseconds for libcurl, rounded up.
    ///
    /// It is never zero, which would mean no timeout.
    var wholeMilliseconds: Int {
        let longest: Int64 = 86_400_000
        let (seconds, attoseconds) = self.components
        guard seconds >= 0, seconds < longest / 1000 else { return seconds < 0 ? 1 : Int(longest) }
        return max(1, Int(seconds * 1000 + (attoseconds + 999_999_999_999_999) / 1_000_000_000_000_000))
    }
}
