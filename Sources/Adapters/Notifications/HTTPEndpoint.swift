// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import RunPlan
internal import RunVocabulary

/// The receiver of a webhook or Slack channel: its URL, authentication, CA and proxy.
struct HTTPEndpoint: Sendable {
    /// Shorter parts of a secret are not masked on their own, because they occur in ordinary text.
    private static let minSecretPartLength = 4

    private let configuration: ChannelConfiguration.Webhook
    private let transfer: CurlTransfer
    private let unixMilliseconds: @Sendable () -> Int64

    /// `ownHeaders` are the lowercase names of the headers that the channel sets.
    init(
        _ configuration: ChannelConfiguration.Webhook,
        ownHeaders: Set<String>,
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
        self.transfer = transfer
        self.unixMilliseconds = unixMilliseconds
        do throws(TransferError) {
            try self.request([], headers: [], timeout: .seconds(1)).check()
        } catch {
            throw ChannelProblem(error.message)
        }
    }

    var unixSeconds: Int64 { self.unixMilliseconds() / 1000 }

    /// Posts JSON, and throws unless the receiver accepts it.
    func post(_ body: [UInt8], headers: [HTTPHeader] = [], timeout: Duration) async throws(ChannelFailure) {
        let request = self.request(body, headers: headers, timeout: timeout)
        let response: HTTPResponse
        do throws(TransferError) {
            response = try await self.transfer.perform(request)
        } catch {
            throw ChannelFailure(error)
        }
        if let failure = ChannelFailure(response, from: request.origin, secrets: self.secrets, at: self.unixSeconds) {
            throw failure
        }
    }

    func check(timeout: Duration) async -> ChannelCheck {
        let request = self.request([], headers: [], timeout: timeout)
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

    private func request(_ body: [UInt8], headers: [HTTPHeader], timeout: Duration) -> HTTPRequest {
        HTTPRequest(
            method: "POST",
            url: self.configuration.url.reveal(),
            headers: [HTTPHeader("Content-Type", "application/json; charset=utf-8")] + headers
                + self.authenticationHeaders.map { HTTPHeader($0.name, $0.value.reveal()) },
            body: body,
            timeout: timeout,
            connectTimeout: timeout,
            trustedAuthorities: self.configuration.trustedAuthorities,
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
        return (urls + values + password + parts.filter { $0.count >= Self.minSecretPartLength }).map { Secret($0) }
    }
}
