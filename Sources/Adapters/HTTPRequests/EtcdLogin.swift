// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
import RunVocabulary
import Synchronization

/// The exchange of a user and a password for a token, which etcd's JSON gateway wants in place of basic authentication.
///
/// The login takes place only after etcd has refused a request, so a proxy with basic authentication in front of etcd
/// works too.
private struct EtcdLogin {
    /// The messages with which etcd refuses a missing, expired or outdated token, before it does anything.
    private static let refusals: Set<String> = [
        "etcdserver: invalid auth token", "etcdserver: user name is empty", "etcdserver: revision of auth store is old",
    ]
    private static let notEnabled = "etcdserver: authentication is not enabled"
    /// The maximum number of cached tokens; at this limit all are dropped.
    private static let cacheLimit = 256
    /// The tokens by server and credentials; an empty one means that the server needs none.
    private static let tokens = Mutex<[ContentDigest: Secret<String>]>([:])

    private let request: HTTPRequest
    private let url: String
    private let credentials: JSON
    private let cacheKey: ContentDigest
    private let deadline: ContinuousClock.Instant

    /// Fails unless the request has basic authentication and may be meant for etcd.
    init?(_ request: HTTPRequest) {
        let scheme = "Basic "
        guard let api = request.url.ranges(of: "/v3/").last,
            let header = request.headers.first(where: \.isAuthorization)?.value, header.hasPrefix(scheme),
            let bytes = Base64.bytes(String(header.dropFirst(scheme.count))),
            let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
        else {
            return nil
        }
        let url = "\(request.url[..<api.upperBound])auth/authenticate"
        self.request = request
        self.url = url
        self.credentials = [
            "name": .string(String(decoding: bytes[..<colon], as: UTF8.self)),
            "password": .string(String(decoding: bytes[(colon + 1)...], as: UTF8.self)),
        ]
        self.cacheKey = ContentDigest(of: "\(url) \(header)".utf8)
        self.deadline = .now + request.timeout
    }

    /// Sends the request, and logs in and repeats it once if etcd refuses its token.
    ///
    /// If etcd refuses the login, that response is the result.
    func perform(over transfer: CurlTransfer) async throws(TransferError) -> HTTPResponse {
        let cached = Self.tokens.withLock { $0[self.cacheKey] }
        let response = try await transfer.perform(cached.map { self.request(with: $0) } ?? self.request)
        guard Self.refusals.contains(response.etcdError ?? "") else {
            // The server may be a proxy by now, which wants the password itself.
            if response.status == 401 { Self.tokens.withLock { $0[self.cacheKey] = nil } }
            return response
        }
        var login = self.request(with: Secret(""))
        (login.method, login.url, login.body) = ("POST", self.url, self.credentials.bytes)
        let answer = try await transfer.perform(login)
        let issued = (try? JSON(parsing: answer.body))?["token"]?.stringValue
        guard issued != nil || answer.etcdError == Self.notEnabled else {
            return answer.status >= 400 ? answer : response
        }
        let token = Secret(issued ?? "")
        Self.tokens.withLock { tokens in
            if tokens.count >= Self.cacheLimit { tokens.removeAll() }
            tokens[self.cacheKey] = token
        }
        return try await transfer.perform(self.request(with: token))
    }

    /// Returns the request with a token in place of the password, and with the time that is left.
    private func request(with token: Secret<String>) -> HTTPRequest {
        var request = self.request
        request.headers.removeAll(where: \.isAuthorization)
        if !token.reveal().isEmpty { request.headers.append(HTTPHeader("Authorization", token.reveal())) }
        request.timeout = max(.milliseconds(1), self.deadline - .now)
        return request
    }
}

extension CurlTransfer {
    /// Sends a request, and logs in with its basic credentials if the server is an etcd that wants a token.
    package func performWithLogin(_ request: HTTPRequest) async throws(TransferError) -> HTTPResponse {
        guard let login = EtcdLogin(request) else {
            return try await self.perform(request)
        }
        return try await login.perform(over: self)
    }
}

extension HTTPHeader {
    fileprivate var isAuthorization: Bool { self.name.lowercased() == "authorization" }
}

extension HTTPResponse {
    private static let etcdErrorLimit = 2_048

    /// The message of an error from etcd's gateway, which nests it for a streaming call.
    var etcdError: String? {
        guard self.body.count <= Self.etcdErrorLimit, let json = try? JSON(parsing: self.body) else {
            return nil
        }
        return json["message"]?.stringValue ?? json["error"]?["message"]?.stringValue
    }
}
