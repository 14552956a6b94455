// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import RunPlan
internal import RunVocabulary

/// The receiver of an HTTP channel: its URL, authentication, TLS settings and proxy.
struct HTTPEndpoint: Sendable {
    /// The content of a request.
    enum Payload {
        case json([UInt8])
        case form([(name: String, value: String)])
        /// The query of a GET request.
        case query([(name: String, value: String)])
    }

    /// Shorter parts of a secret are not masked on their own, because they occur in ordinary text.
    private static let minSecretPartLength = 4

    private let configuration: ChannelConfiguration.Webhook
    private let transfer: CurlTransfer
    private let unixMilliseconds: @Sendable () -> Int64
    private let otherSecrets: [Secret<String>]

    /// `ownHeaders` are the lowercase names of the headers that the channel sets, and `secrets` those that it sends itself.
    init(
        _ configuration: ChannelConfiguration.Webhook,
        ownHeaders: Set<String>,
        secrets: [Secret<String>] = [],
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(ChannelProblem) {
        for header in configuration.headers {
            let name = header.name.lowercased()
            guard name != "content-type", !ownHeaders.contains(name) else {
                throw ChannelProblem("header '\(header.name)' is set automatically; remove it")
            }
            guard name != "authorization" || configuration.credentials == nil else {
                throw ChannelProblem("it has both 'username' and the header '\(header.name)'; remove one of them")
            }
        }
        self.configuration = configuration
        self.otherSecrets = secrets
        self.transfer = transfer
        self.unixMilliseconds = unixMilliseconds
        do throws(TransferError) {
            try self.request(.json([]), timeout: .seconds(1)).check()
        } catch {
            throw ChannelProblem(error.message)
        }
    }

    var unixSeconds: Int64 { self.unixMilliseconds() / 1000 }

    /// Posts JSON, and throws unless the receiver accepts it.
    func post(_ body: [UInt8], headers: [HTTPHeader] = [], timeout: Duration) async throws(ChannelFailure) {
        let response = try await self.perform(.json(body), headers: headers, timeout: timeout)
        if let failure = self.failure(response) {
            throw failure
        }
    }

    /// Sends a request to the URL with `path` appended, and returns the response whatever its status.
    func perform(
        _ payload: Payload,
        path: String = "",
        headers: [HTTPHeader] = [],
        timeout: Duration
    ) async throws(ChannelFailure) -> HTTPResponse {
        do throws(TransferError) {
            return try await self.transfer.perform(
                self.request(payload, path: path, headers: headers, timeout: timeout)
            )
        } catch {
            throw ChannelFailure(error)
        }
    }

    /// Returns the failure that a response reports, with the secrets masked, or `nil` for a success.
    func failure(_ response: HTTPResponse, remedy: String? = nil) -> ChannelFailure? {
        ChannelFailure(response, from: self.origin, secrets: self.secrets, at: self.unixSeconds, remedy: remedy)
    }

    /// The scheme, host and port, which are not secret.
    var origin: String { self.request(.json([]), timeout: .seconds(1)).origin }

    func check(timeout: Duration) async -> ChannelCheck {
        let request = self.request(.json([]), timeout: timeout)
        do throws(TransferError) {
            let isEncrypted = request.origin.hasPrefix("https:")
            if let status = try await self.transfer.connect(for: request) {
                let refusal = "the proxy answered \(status) to a tunnel to \(request.origin)"
                // Plain HTTP needs no tunnel, and many proxies allow one only to port 443.
                return isEncrypted || [407, 502, 503, 504].contains(status)
                    ? .failed("\(refusal); check the proxy's rules, its credentials and the receiver")
                    : .undetermined("\(refusal), so the receiver was not checked")
            }
            let tls = isEncrypted ? " with a trusted certificate" : ""
            return .passed("\(request.origin) is reachable\(tls); URL path and credentials not checked")
        } catch {
            return .failed(error.message)
        }
    }

    private var authenticationHeaders: [ChannelConfiguration.Header] {
        guard let credentials = self.configuration.credentials else { return self.configuration.headers }
        let token = Base64.text(Array("\(credentials.user):\(credentials.password.reveal())".utf8))
        return self.configuration.headers + [.init("Authorization", Secret("Basic \(token)"))]
    }

    private static func encoded(_ fields: [(name: String, value: String)]) -> String {
        fields.map { "\(self.percentEncoded($0.name))=\(self.percentEncoded($0.value))" }.joined(separator: "&")
    }

    private static func percentEncoded(_ text: String) -> String {
        text.utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isASCII && (character.isLetter || character.isNumber || "-_.~".contains(character))
            return isPlain ? String(character) : "%" + String(decoding: MailText.hexadecimal(byte), as: UTF8.self)
        }.joined()
    }

    private func request(
        _ payload: Payload,
        path: String = "",
        headers: [HTTPHeader] = [],
        timeout: Duration
    ) -> HTTPRequest {
        var url = self.configuration.url.reveal()
        url = path.isEmpty ? url : (url.hasSuffix("/") ? url : url + "/") + path
        var (headers, body) = (headers, [UInt8]?.none)
        switch payload {
        case .json(let bytes):
            headers.insert(HTTPHeader("Content-Type", "application/json; charset=utf-8"), at: 0)
            body = bytes
        case .form(let fields):
            headers.insert(HTTPHeader("Content-Type", "application/x-www-form-urlencoded"), at: 0)
            body = Array(Self.encoded(fields).utf8)
        case .query(let fields): url += (url.contains("?") ? "&" : "?") + Self.encoded(fields)
        }
        return HTTPRequest(
            method: body == nil ? "GET" : "POST",
            url: url,
            headers: headers + self.authenticationHeaders.map { HTTPHeader($0.name, $0.value.reveal()) },
            body: body,
            timeout: timeout,
            connectTimeout: timeout,
            tls: self.configuration.tls,
            proxy: self.configuration.proxy.map { $0.reveal().isEmpty ? .direct : .url($0.reveal()) } ?? .environment
        )
    }

    /// The secrets and their parts: an error page often repeats only the path or the token.
    private var secrets: [Secret<String>] {
        let urls = [self.configuration.url, self.configuration.proxy].compactMap { $0?.reveal() }
        let values = self.authenticationHeaders.map { $0.value.reveal() }
        var parts = values.flatMap { $0.split(separator: " ").map(String.init) }
        for url in urls {
            let rest = url.drop { $0 != "/" }.dropFirst(2)
            let authority = rest.prefix { $0 != "/" && $0 != "?" }
            parts += rest.dropFirst(authority.count).split(whereSeparator: "/?&=".contains).map(String.init)
            if let at = authority.lastIndex(of: "@") {
                parts += authority[..<at].split(separator: ":").map(String.init)
                parts.append(Base64.text(Array(authority[..<at].utf8)))
            }
        }
        let password = [self.configuration.credentials?.password.reveal()].compactMap { $0 }
        let others = self.otherSecrets.flatMap { [$0.reveal(), Self.percentEncoded($0.reveal())] }
        parts += others
        return (urls + values + password + parts.filter { $0.count >= Self.minSecretPartLength }).map { Secret($0) }
    }
}
