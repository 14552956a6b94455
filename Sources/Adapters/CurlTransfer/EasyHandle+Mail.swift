// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
internal import RunVocabulary

extension EasyHandle {
    /// The timeout for one reply from a mail server.
    ///
    /// Some servers scan a message before accepting it.
    static let mailReplySeconds = 60
    /// The reply code with which a server accepts a message.
    static let mailAccepted = 250

    func prepare(_ mail: MailEnvelope, of transfer: Transfer) {
        self.letTransferOwnSockets(transfer)
        self.set(CURLOPT_URL, mail.server)
        self.set(CURLOPT_PROXY, mail.proxy?.reveal() ?? "")
        self.set(CURLOPT_NOPROXY, "")
        self.set(CURLOPT_HTTPPROXYTUNNEL, 1)
        self.set(CURLOPT_CONNECTTIMEOUT_MS, mail.connectTimeout.wholeMilliseconds)
        self.set(CURLOPT_SERVER_RESPONSE_TIMEOUT, Self.mailReplySeconds)
        // Use a new connection and close it afterwards, because a cached one may be dead when it is needed.
        self.set(CURLOPT_FRESH_CONNECT, 1)
        self.set(CURLOPT_FORBID_REUSE, 1)
        self.set(CURLOPT_USE_SSL, Int(mail.requireTLS.option.rawValue))
        self.trust(mail.trustedAuthorities)
        if let credentials = mail.credentials {
            self.set(CURLOPT_USERNAME, credentials.user)
            self.set(credentials.isToken ? CURLOPT_XOAUTH2_BEARER : CURLOPT_PASSWORD, credentials.password.reveal())
            // Left to itself, libcurl takes Kerberos or NTLM from Exchange's offer, and tries nothing else.
            let mechanisms = credentials.isToken ? ["XOAUTH2"] : mail.allowsAnyMechanism ? ["*"] : ["PLAIN", "LOGIN"]
            self.set(CURLOPT_LOGIN_OPTIONS, mechanisms.map { "AUTH=\($0)" }.joined(separator: ";"))
        }
        guard !mail.isLoginOnly else { return self.set(CURLOPT_CONNECT_ONLY, 1) }
        self.set(CURLOPT_MAIL_FROM, "<\(mail.from)>")
        self.set(CURLOPT_MAIL_RCPT, mail.recipients.map { "<\($0)>" })
        self.set(CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1)
        self.setUpload(mail.message)
    }
}

extension MailEnvelope.TLSRequirement {
    fileprivate var option: curl_usessl {
        switch self {
        case .never: CURLUSESSL_NONE
        case .opportunistic: CURLUSESSL_TRY
        case .required: CURLUSESSL_ALL
        }
    }
}

extension MailEnvelope {
    /// The maximum length of an address in bytes (RFC 5321 section 4.5.3.1.3).
    static let addressLimit = 256
    /// The maximum length of a message line, without its line ending (RFC 5322 section 2.1.1).
    static let lineLimit = 998

    /// Validates the mail without sending it, so that errors are found when the configuration is read.
    package func check() throws(TransferError) {
        _ = try self.target()
    }

    func target() throws(TransferError) -> TransferTarget {
        let target = try TransferTarget(self.server, schemes: ["smtp", "smtps"])
        try self.validate(for: target)
        return target
    }

    func proxyTarget() throws(TransferError) -> TransferTarget? {
        guard let url = self.proxy?.reveal(), !url.isEmpty else { return nil }
        return try HTTPProxy.url(url).target()
    }

    /// Rejects values that a server could misinterpret.
    private func validate(for target: TransferTarget) throws(TransferError) {
        let origin = target.origin
        func refuse(_ problem: String, _ code: TransferError.Code = .badRequest) -> TransferError {
            TransferError(code, "the mail for \(origin) cannot be sent: \(problem)", host: origin)
        }
        guard target.secrets.isEmpty else {
            throw refuse("its URL contains a user or password; configure them as credentials", .badURL)
        }
        guard !self.recipients.isEmpty else { throw refuse("it has no recipient") }
        guard self.recipients.count <= Self.recipientLimit else {
            throw refuse(
                "\(self.recipients.count) recipients exceed \(Self.recipientLimit); use a list on the mail server"
            )
        }
        guard Self.isAddress(self.from) else { throw refuse("its sender is not an address like name@example.org") }
        for (index, recipient) in self.recipients.enumerated() where !Self.isAddress(recipient) {
            throw refuse("recipient \(index + 1) is not an address like name@example.org")
        }
        guard self.message.count <= Self.messageLimit else {
            throw refuse("\(self.message.count) bytes exceed \(Self.messageLimit)", .tooLarge)
        }
        if let problem = Self.lineProblem(in: self.message) { throw refuse(problem) }
        let isLocal = try self.proxyTarget() == nil && target.isLoopback
        if self.credentials != nil, target.scheme == "smtp", self.requireTLS != .required, !isLocal {
            throw refuse("the user and password could be sent unencrypted; require TLS or use smtps://", .tlsFailed)
        }
    }

    private static func isAddress(_ text: String) -> Bool {
        guard text.utf8.count <= Self.addressLimit, let at = text.lastIndex(of: "@") else { return false }
        guard at != text.startIndex, text.index(after: at) != text.endIndex else { return false }
        return text.utf8.allSatisfy { byte in
            // No space or control character, no bracket that would end the address early.
            (0x21...0x7e).contains(byte) && byte != UInt8(ascii: "<") && byte != UInt8(ascii: ">")
        }
    }

    /// Checks the lines of a message.
    ///
    /// Servers disagree on whether a lone CR or LF ends a line, so one can smuggle a second mail.
    private static func lineProblem(in message: [UInt8]) -> String? {
        let (lineFeed, carriageReturn) = (UInt8(ascii: "\n"), UInt8(ascii: "\r"))
        var length = 0
        var previous: UInt8 = 0
        for byte in message {
            if (byte == lineFeed) != (previous == carriageReturn) {
                return "its text contains a CR or LF that is not part of a CRLF"
            }
            if byte == 0 { return "its text contains a NUL byte; encode the body" }
            length = byte == lineFeed ? 0 : length + 1
            // The CR was counted too.
            if length > Self.lineLimit + 1 { return "a line exceeds \(Self.lineLimit) bytes; encode the body" }
            previous = byte
        }
        return previous == carriageReturn ? "its text ends with a CR" : nil
    }
}
