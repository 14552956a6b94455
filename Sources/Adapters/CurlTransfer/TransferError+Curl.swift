// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
internal import Glibc
internal import RunVocabulary

/// The details of a transfer that failed in libcurl.
struct CurlFailure {
    var result: CURLcode
    /// The error text from libcurl, which may include text from the peer.
    var text: String
    var systemError: CInt
    var excess: String?
    /// The last reply of a mail server.
    var reply: MailReceipt.Reply?
    var transfer: Transfer
    /// Whether a TCP connection was established.
    var isConnected = false
    /// Whether the transfer had less than half of its time left when it began.
    var isLate = false
}

extension TransferError {
    init(_ failure: CurlFailure) {
        let origin = failure.transfer.target.origin
        let place = failure.place
        let words = failure.shownText
        let code: Code
        let message: String
        var isRetriable = false

        if let refusal = failure.refusal {
            (code, message, isRetriable) = Self.rejection(refusal, of: failure)
            self.init(code, message, host: origin, isRetriable: isRetriable)
            return
        }
        switch failure.result {
        // A proxy that refuses the connection says nothing about the server behind it.
        case CURLE_COULDNT_CONNECT where failure.proxy != nil, CURLE_COULDNT_RESOLVE_PROXY, CURLE_PROXY:
            (code, isRetriable) = (.unreachable, true)
            let proxy = failure.proxy.map { "the proxy \($0.origin)" } ?? "the proxy"
            message = "cannot reach \(place) through \(proxy) (\(words)); check the proxy"
        case CURLE_COULDNT_CONNECT where failure.systemError == ECONNREFUSED && failure.mayUseProxy:
            (code, isRetriable) = (.unreachable, true)
            message = "\(place) or its proxy refused the connection (\(words)); check that something listens there"
        case CURLE_COULDNT_CONNECT where failure.systemError == ECONNREFUSED:
            (code, isRetriable) = (.refused, true)
            message = "\(place) refused the connection; check that something listens there"
        case CURLE_COULDNT_CONNECT where [EHOSTUNREACH, ENETUNREACH, ETIMEDOUT, ENETDOWN].contains(failure.systemError):
            (code, isRetriable) = (.unreachable, true)
            message = "\(place) is unreachable (\(words)); check the network route"
        case CURLE_COULDNT_CONNECT where failure.systemError == ENOENT:
            (code, isRetriable) = (.refused, true)
            message = "cannot connect to \(place) (\(words)); check that the socket exists"
        // libcurl also reports local failures this way, such as no free port or no file descriptor.
        case CURLE_COULDNT_CONNECT:
            (code, isRetriable) = (.unreachable, true)
            message = "cannot connect to \(place) (\(words)); check the address and the network route"
        case CURLE_COULDNT_RESOLVE_HOST:
            (code, isRetriable) = (.nameNotFound, true)
            message = "the name in \(origin) cannot be resolved; check its spelling and the resolver"
        case CURLE_OPERATION_TIMEDOUT where failure.transfer.isSent:
            (code, isRetriable) = (.timedOut, true)
            message = "\(place) accepted the request but did not send a complete response in time (\(words))"
        case CURLE_OPERATION_TIMEDOUT where failure.hasReachedServer:
            (code, isRetriable) = (.timedOut, true)
            message = "\(place) accepted the connection, but the handshake timed out (\(words))"
        case CURLE_OPERATION_TIMEDOUT:
            (code, isRetriable) = (.timedOut, true)
            message =
                "the connection to \(place) timed out (\(words)); check the address, firewalls and the server's load"
        case CURLE_USE_SSL_FAILED:
            code = .tlsFailed
            message =
                "\(place) does not offer the required encryption; enable STARTTLS on the server, use "
                + "smtps://, or allow plain text"
        case CURLE_SSL_CACERT_BADFILE:
            code = .tlsFailed
            message = "the CA file for \(origin) cannot be read (\(words)); check its path and format"
        case CURLE_PEER_FAILED_VERIFICATION where words.firstRange(of: "subject name") != nil:
            code = .tlsFailed
            message = "\(place) failed certificate verification (\(words)); check its certificate, or set 'server_name'"
        case CURLE_PEER_FAILED_VERIFICATION:
            code = .tlsFailed
            message = "\(place) failed certificate verification (\(words)); check its certificate and the trusted CAs"
        case CURLE_SSL_CERTPROBLEM:
            code = .tlsFailed
            message = "the client certificate for \(origin) cannot be used (\(words)); check 'certificate' and 'key'"
        case CURLE_SSL_CONNECT_ERROR:
            // This includes a connection that is cut during the handshake, so a retry may succeed.
            (code, isRetriable) = (.tlsFailed, true)
            message = "the TLS connection to \(place) failed (\(words)); check that this port uses TLS"
        case CURLE_LOGIN_DENIED:
            code = .authenticationFailed
            message = "\(place) offers no login that fits the credentials\(failure.replyText); check its settings"
        case CURLE_SEND_ERROR, CURLE_RECV_ERROR, CURLE_GOT_NOTHING, CURLE_PARTIAL_FILE:
            (code, isRetriable) = (.connectionLost, true)
            message = "\(place) closed the connection before it responded (\(words)); check its log"
        case CURLE_WRITE_ERROR where failure.excess != nil:
            code = .tooLarge
            message = "\(place) sent \(failure.excess ?? "too much"); request less data or raise the limit"
        case CURLE_URL_MALFORMAT:
            code = .badURL
            message = "the URL for \(origin) cannot be used (\(words))"
        case CURLE_UNSUPPORTED_PROTOCOL where words.lowercased().firstRange(of: "protocol \"smtp") != nil:
            code = .other
            message = "this libcurl was built without SMTP; on RHEL, replace libcurl-minimal with libcurl"
        case CURLE_WEIRD_SERVER_REPLY, CURLE_UNSUPPORTED_PROTOCOL, CURLE_BAD_CONTENT_ENCODING:
            code = .malformedReply
            message = "\(place) does not speak the expected protocol (\(words)); check the port"
        default:
            code = .other
            isRetriable = if case .mail = failure.transfer.work { true } else { false }
            message = "the transfer to \(place) failed (\(words), libcurl error \(failure.result.rawValue))"
        }
        self.init(
            code,
            message,
            host: origin,
            isRetriable: isRetriable,
            requestMayHaveArrived: failure.transfer.isSent
        )
        self.lacksMechanism = failure.result == CURLE_LOGIN_DENIED
        self.delay = failure.isLate ? .queue : failure.hasReachedServer ? .server : .network
        self.isResponseBroken =
            [CURLE_GOT_NOTHING, CURLE_PARTIAL_FILE].contains(failure.result)
            || failure.result == CURLE_RECV_ERROR && failure.text.contains("chunk")
    }

    /// Classifies a mail server's refusal.
    ///
    /// A refused mail was not delivered.
    private static func rejection(_ reply: MailReceipt.Reply, of failure: CurlFailure) -> (Code, String, Bool) {
        let text = failure.replyText
        if failure.result == CURLE_LOGIN_DENIED, reply.code >= 500 {
            let isToken =
                if case .mail(let mail) = failure.transfer.work { mail.credentials?.isToken == true } else { false }
            let message =
                isToken
                ? "\(failure.place) rejected the user and token\(text); check the application's right to send as that user"
                : "\(failure.place) rejected the user and password\(text); check the credentials"
            return (.authenticationFailed, message, false)
        }
        let isTemporary = reply.code < 500
        let message =
            "\(failure.place) refused the mail\(text); "
            + (isTemporary ? "it may accept it later" : "check the addresses and what the server allows")
        return (.rejected(status: reply.code), message, isTemporary)
    }
}

extension CurlFailure {
    /// The maximum number of characters of libcurl's or a server's text in a message.
    private static let textLimit = 200

    /// The destination for messages: the Unix socket if there is one, or else the URL's origin.
    var place: String {
        if case .request(let request) = self.transfer.work, let path = request.unixSocket {
            return "\(path) (\(self.transfer.target.origin))"
        }
        return self.transfer.target.origin
    }

    /// The request's explicit proxy, if it has one.
    var proxy: TransferTarget? {
        if case .mail(let mail) = self.transfer.work { return try? mail.proxyTarget() }
        guard case .request(let request) = self.transfer.work else { return nil }
        return try? request.proxy.target()
    }

    /// Whether the request follows an environment that names a proxy.
    var mayUseProxy: Bool {
        guard case .request(let request) = self.transfer.work, request.proxy == .environment else { return false }
        let names = ["http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"]
        return names.contains { unsafe getenv($0) != nil }
    }

    /// Whether the server itself, and not only a proxy, has accepted the connection.
    var hasReachedServer: Bool {
        (self.isConnected || self.transfer.isSent) && self.proxy == nil && !self.mayUseProxy
    }

    /// The reply that ended a mail, if a reply did and not the network.
    var refusal: MailReceipt.Reply? {
        guard case .mail = self.transfer.work, let reply = self.reply, reply.code >= 400 else { return nil }
        switch self.result {
        case CURLE_SEND_ERROR, CURLE_WEIRD_SERVER_REPLY, CURLE_REMOTE_ACCESS_DENIED, CURLE_LOGIN_DENIED: return reply
        default: return reply.code < 500 ? reply : nil
        }
    }

    var shownText: String { self.shown(self.text) }

    var replyText: String {
        self.reply.map { " (\($0.code) \(self.shown($0.text)))" } ?? ""
    }

    /// Sanitizes the peer's text for operators: removes control characters and our secrets, and limits its length.
    private func shown(_ text: String) -> String {
        var text = String(
            String.UnicodeScalarView(
                text.plainOutput.unicodeScalars.filter { $0.properties.generalCategory != .control }
            )
        )
        for secret in self.secrets where text.contains(secret) {
            text = text.split(separator: secret, omittingEmptySubsequences: false).joined(separator: "<secret>")
        }
        return text.count > Self.textLimit ? "\(text.prefix(Self.textLimit))…" : text
    }

    private var secrets: [String] {
        guard case .mail(let mail) = self.transfer.work, let credentials = mail.credentials else {
            return self.transfer.target.secrets + (self.proxy?.secrets ?? [])
        }
        return [credentials.password.reveal()].filter { !$0.isEmpty } + (self.proxy?.secrets ?? [])
    }
}
