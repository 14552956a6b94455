// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary
import SecretSources
import SelfhealConfiguration
import Synchronization
import SystemIO

/// The keys for S3, which are given or come from STS in exchange for a web identity.
final class S3Credentials: Sendable {
    struct Keys: Sendable {
        let accessKey: Secret<String>
        let secretKey: Secret<String>
        var sessionToken: Secret<String>?
        /// `nil` for keys that were given.
        var expiry: Instant?
    }

    struct Failure: Error {
        let message: String
        let isTemporary: Bool
    }

    private struct WebIdentity: Sendable {
        let role: String
        let tokenFile: String
        let session: String
        /// A request to STS without its body.
        let request: HTTPRequest
    }

    private enum Source: Sendable {
        case given(Keys)
        case web(WebIdentity)
    }

    /// Keys are renewed this long before they expire, which covers the longest request.
    private static let margin = Milliseconds.minutes(5)
    private static let longestExchange = Duration.seconds(30)
    private static let responseLimit = 64 << 10

    private let source: Source
    private let issued = Mutex<Keys?>(nil)

    /// Fails if neither the configuration nor AWS's environment variables name any credentials.
    init?(storage: BackupSettings.Bucket?, variables: [String: String], region: String) {
        if let accessKey = storage?.accessKey ?? variables["AWS_ACCESS_KEY_ID"].map({ Secret($0) }) {
            guard let secretKey = storage?.secretKey ?? variables["AWS_SECRET_ACCESS_KEY"].map({ Secret($0) }) else {
                return nil
            }
            let token = storage?.accessKey == nil ? variables["AWS_SESSION_TOKEN"].map { Secret($0) } : nil
            self.source = .given(Keys(accessKey: accessKey, secretKey: secretKey, sessionToken: token))
            return
        }
        guard let role = variables["AWS_ROLE_ARN"], let file = variables["AWS_WEB_IDENTITY_TOKEN_FILE"] else {
            return nil
        }
        let regional = "https://sts.\(region).amazonaws.com"
        var request = HTTPRequest(
            method: "POST",
            url: variables["AWS_ENDPOINT_URL_STS"] ?? variables["AWS_ENDPOINT_URL"] ?? regional,
            headers: [HTTPHeader("Content-Type", "application/x-www-form-urlencoded")],
            responseLimit: Self.responseLimit,
            proxy: .environment
        )
        // Some servers, such as MinIO, offer S3 and STS at one address.
        if let storage, let endpoint = storage.endpoint, HTTPRequest(url: endpoint).origin == request.origin {
            request.tls = storage.tls
        }
        request.tls.authorities = request.tls.authorities ?? variables["AWS_CA_BUNDLE"]
        let session = variables["AWS_ROLE_SESSION_NAME"] ?? "selfheal"
        self.source = .web(WebIdentity(role: role, tokenFile: file, session: session, request: request))
    }

    /// Returns keys that are valid for the next request.
    func keys(over transfer: CurlTransfer, timeout: Duration) async throws(Failure) -> Keys {
        switch self.source {
        case .given(let keys): return keys
        case .web(let identity):
            let needed = SystemWallClock().now + Self.margin
            if let keys = self.issued.withLock({ $0 }), let expiry = keys.expiry, needed < expiry {
                return keys
            }
            let keys = try await Self.exchange(identity, over: transfer, timeout: min(timeout, Self.longestExchange))
            self.issued.withLock { $0 = keys }
            return keys
        }
    }

    /// Forgets the keys from STS, and returns whether there were any.
    func discard() -> Bool {
        self.issued.withLock { $0.take() != nil }
    }

    /// Calls `AssumeRoleWithWebIdentity` with the file's current token, which the platform rotates.
    private static func exchange(
        _ identity: WebIdentity,
        over transfer: CurlTransfer,
        timeout: Duration
    ) async throws(Failure) -> Keys {
        let token: String
        do throws(SecretReading.Problem) {
            // Inside a pod, the token's file is readable by all users.
            token = try SecretReading.read(.file(identity.tokenFile), evenIfExposed: true).reveal()
        } catch {
            throw Failure(message: "\(error.message); check AWS_WEB_IDENTITY_TOKEN_FILE", isTemporary: false)
        }
        let fields = [
            "Action=AssumeRoleWithWebIdentity", "Version=2011-06-15", "RoleArn=\(WebURL.escaped(identity.role))",
            "RoleSessionName=\(WebURL.escaped(identity.session))", "WebIdentityToken=\(WebURL.escaped(token))",
        ]
        var request = identity.request
        (request.body, request.timeout) = (Array(fields.joined(separator: "&").utf8), timeout)
        let response: HTTPResponse
        do throws(TransferError) {
            response = try await transfer.perform(request)
        } catch {
            throw Failure(message: "STS is unavailable: \(error.message)", isTemporary: error.isRetriable)
        }
        guard response.status == 200, let accessKey = response.element("AccessKeyId"),
            let secretKey = response.element("SecretAccessKey"), let sessionToken = response.element("SessionToken")
        else {
            throw Failure(
                message: "STS at \(request.origin) issued no keys for the role '\(identity.role.printable)': "
                    + "\(response.problem(masking: token)); check AWS_ROLE_ARN and the role's trust policy",
                isTemporary: response.isTemporaryFailure
            )
        }
        return Keys(
            accessKey: Secret(accessKey),
            secretKey: Secret(secretKey),
            sessionToken: Secret(sessionToken),
            expiry: response.element("Expiration").flatMap { WrittenTime($0) }.map {
                Instant(milliseconds: $0.span.lowerBound)
            }
        )
    }
}
