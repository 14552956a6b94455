// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
internal import Glibc
import Outbox
import RunPlan
internal import RunVocabulary

struct MailChannel: Channel {
    private let configuration: ChannelConfiguration.SMTP
    private let sender: MailAddress
    private let transfer: CurlTransfer
    private let tokens: MailTokens?

    /// Checks everything that can be known before the first mail.
    init(
        _ configuration: ChannelConfiguration.SMTP,
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(ChannelProblem) {
        guard let sender = MailAddress(configuration.from) else {
            throw ChannelProblem("its sender is not an address like name@example.org or Name <name@example.org>")
        }
        var recipients: [MailAddress] = []
        for (index, text) in configuration.to.enumerated() {
            guard let recipient = MailAddress(text) else {
                throw ChannelProblem("recipient \(index + 1) is not an address like name@example.org")
            }
            recipients.append(recipient)
        }
        self.configuration = configuration
        self.sender = sender
        self.transfer = transfer
        self.tokens = try configuration.oauth.map { oauth throws(ChannelProblem) in
            try MailTokens(oauth, proxy: configuration.proxy, transfer: transfer, unixMilliseconds: unixMilliseconds)
        }
        do throws(TransferError) {
            try self.envelope(message: [], to: [sender] + recipients, timeout: .seconds(1)).check()
        } catch {
            throw ChannelProblem(error.message)
        }
    }

    func send(_ notice: OutboxMessage, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt
    {
        let recipients = try self.recipients(of: notice)
        let message = MailMessage(notice, from: self.sender, to: recipients)
        let login = try await self.tokens?.credentials(timeout: timeout)
        let refused: [MailReceipt.RefusedRecipient]
        do throws(TransferError) {
            var envelope = self.envelope(message: message.bytes, to: recipients, timeout: timeout)
            envelope.credentials = login?.0 ?? envelope.credentials
            refused = try await self.transfer.send(envelope).refusedRecipients
        } catch {
            var failure = ChannelFailure(error)
            if error.code == .authenticationFailed, let login {
                // A token may have been revoked, or may predate the application's permission.
                self.tokens?.discard()
                failure.isRetriable = login.isReused
            }
            if !notice.recipients.isEmpty {
                let addresses = recipients.map(\.address).joined(separator: ", ")
                failure.message = "\(addresses.shortened(to: 500)): \(failure.message)"
            }
            throw failure
        }
        let (deferred, unknown) = (refused.filter(\.isTemporary), refused.filter { !$0.isTemporary })
        let remark = unknown.isEmpty ? nil : Self.text(of: unknown)
        guard deferred.isEmpty else {
            throw ChannelFailure(
                message: Self.text(of: deferred),
                isRetriable: true,
                remainingRecipients: deferred.map(\.address),
                remark: remark
            )
        }
        return (remark, nil)
    }

    private func recipients(of notice: OutboxMessage) throws(ChannelFailure) -> [MailAddress] {
        try Recipients.of(notice, own: self.configuration.to, key: "to").map { text throws(ChannelFailure) in
            guard let address = MailAddress(text) else {
                let message = "'\(SanitizedText.line(text, limit: 100))' is not an address like name@example.org"
                throw ChannelFailure(message: message, isRetriable: false)
            }
            return address
        }
    }

    func check(timeout: Duration) async -> ChannelCheck {
        let server = self.configuration.server
        var envelope = self.envelope(message: [], to: [self.sender], timeout: timeout)
        do throws(ChannelFailure) {
            envelope.credentials = try await self.tokens?.credentials(timeout: timeout).0 ?? envelope.credentials
        } catch {
            return .failed(error.message)
        }
        do throws(TransferError) {
            let isLoggedIn = try await self.transfer.logIn(envelope)
            guard isLoggedIn || envelope.credentials == nil else {
                return .undetermined("\(server) answers but offers no login, so user and password were not checked")
            }
            return .passed(
                "\(server) \(isLoggedIn ? "accepts the login" : "answers"); sender and recipients not checked"
            )
        } catch {
            return .failed(error.message)
        }
    }

    private static func text(of refused: [MailReceipt.RefusedRecipient]) -> String {
        let list = refused.map { "\($0.address) (\($0.reply.code) \($0.reply.text))" }.joined(separator: ", ")
        return SanitizedText.line("partly delivered: the server refused \(list)", limit: 1000)
    }

    private func envelope(message: [UInt8], to recipients: [MailAddress], timeout: Duration) -> MailEnvelope {
        MailEnvelope(
            // libcurl sends the URL's path with EHLO, and without one cuts the host name at its first dot.
            server: "\(self.configuration.server)/\(self.configuration.hello ?? Self.hostName)",
            requireTLS: MailEnvelope.TLSRequirement(self.configuration.requireTLS),
            credentials: self.tokens?.credentials(with: Secret(""))
                ?? self.configuration.credentials.map { .init(user: $0.user, password: $0.password) },
            from: self.sender.address,
            recipients: recipients.map(\.address),
            message: message,
            timeout: timeout,
            connectTimeout: timeout,
            trustedAuthorities: self.configuration.trustedAuthorities,
            proxy: self.configuration.proxy
        )
    }

    private static let hostName: String = {
        var bytes = [CChar](repeating: 0, count: 256)
        _ = gethostname(&bytes, bytes.count - 1)
        let name = String(decoding: bytes.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return name.filter { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_".contains($0)) }
    }()
}

extension MailReceipt.RefusedRecipient {
    /// Whether the server may accept the recipient later, as with greylisting.
    fileprivate var isTemporary: Bool { self.reply.code < 500 }
}

extension MailEnvelope.TLSRequirement {
    fileprivate init(_ encryption: ChannelConfiguration.Encryption) {
        switch encryption {
        case .required: self = .required
        case .opportunistic: self = .opportunistic
        case .never: self = .never
        }
    }
}
