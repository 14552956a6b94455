// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
import RunVocabulary

/// Sends HTTP requests and mail through libcurl.
///
/// Dedicated threads do the work, so no task is ever blocked: one thread for all HTTP, and one for each mail in
/// progress (see ``MailDispatcher``).
///
/// A cancelled call returns immediately, and its connection is closed right after. Call ``shutdown()`` before the
/// process exits.
package final class CurlTransfer: Sendable {
    /// The concurrency and queue limits.
    package struct Limits: Hashable, Sendable {
        /// The maximum number of concurrent requests.
        package var concurrency: Int
        /// The maximum number of queued requests.
        ///
        /// Further ones fail with ``TransferError/Code/overloaded``.
        package var waiting: Int
        /// The maximum number of concurrent mails.
        ///
        /// Further ones fail in the same way.
        package var mails: Int

        package init(concurrency: Int = 256, waiting: Int = 4096, mails: Int = 64) {
            precondition(concurrency > 0 && waiting > 0 && mails > 0)
            self.concurrency = concurrency
            self.waiting = waiting
            self.mails = mails
        }
    }

    private let web: TransferDriver
    private let mail: MailDispatcher

    package init(limits: Limits = Limits()) {
        CurlLibrary.initialize()
        self.web = TransferDriver(limits: limits)
        self.mail = MailDispatcher(limit: limits.mails)
    }

    deinit {
        self.web.stop()
        self.mail.stop()
    }

    /// Cancels every transfer, and returns once no thread uses libcurl any more.
    ///
    /// It may be called more than once. Later transfers are refused.
    package func shutdown() async {
        self.web.stop()
        self.mail.stop()
        await self.web.waitUntilStopped()
        await self.mail.waitUntilStopped()
    }

    /// Sends one request and returns the response, whatever its status.
    ///
    /// A request that is not safe to repeat always gets a new connection, because libcurl silently resends a request if
    /// a reused connection closes without a response.
    ///
    /// Without a server name, the certificate may be valid for the name in the `Host` header or for the URL's host.
    package func perform(_ request: HTTPRequest) async throws(TransferError) -> HTTPResponse {
        guard let name = request.virtualHost else {
            return try await self.performOnce(request)
        }
        let deadline = ContinuousClock.now + request.timeout
        var named = request
        named.tls.serverName = name
        let first: TransferError
        do throws(TransferError) {
            return try await self.performOnce(named)
        } catch {
            guard error.code == .tlsFailed, !error.requestMayHaveArrived else { throw error }
            first = error
        }
        var unnamed = request
        unnamed.timeout = max(.milliseconds(1), deadline - .now)
        do throws(TransferError) {
            return try await self.performOnce(unnamed)
        } catch {
            throw error.code == .tlsFailed && !error.requestMayHaveArrived ? first : error
        }
    }

    private func performOnce(_ request: HTTPRequest) async throws(TransferError) -> HTTPResponse {
        let target = try request.target()
        let transfer = Transfer(.request(request), to: target, timeout: request.timeout)
        let answer = try await self.finish(transfer)
        return HTTPResponse(
            status: answer.status,
            headers: answer.headers,
            body: answer.body,
            duration: transfer.age
        )
    }

    /// Performs a TLS handshake, and reports the server's certificate and whether it is trusted.
    ///
    /// An untrusted certificate needs a second handshake, because the first one fails before the certificate can be
    /// read.
    package func performHandshake(_ handshake: TLSHandshake) async throws(TransferError) -> TLSHandshake.Outcome {
        let end = ContinuousClock.now + handshake.timeout
        let first = try await self.performHandshake(handshake, verifying: true)
        guard case .distrusted(let reason) = first else {
            return first.outcome(distrust: nil)
        }
        var again = handshake
        again.timeout = max(.milliseconds(1), end - .now)
        return try await self.performHandshake(again, verifying: false).outcome(distrust: reason)
    }

    private func performHandshake(
        _ handshake: TLSHandshake,
        verifying isVerifying: Bool
    ) async throws(TransferError) -> TLSHandshake.End {
        let work = Transfer.Work.handshake(handshake, verifying: isVerifying)
        let answer = try await self.finish(Transfer(work, to: handshake.target(), timeout: handshake.timeout))
        return answer.handshake ?? .noTLS("the handshake ended without a response")
    }

    private func finish(_ transfer: Transfer) async throws(TransferError) -> Answer {
        let outcome = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                transfer.attach(continuation)
                self.web.start(transfer)
            }
        } onCancel: {
            transfer.cancel()
            self.web.abandon(transfer)
        }
        return try outcome.get()
    }

    /// Submits one mail and returns the server's acceptance.
    ///
    /// It succeeds if at least one recipient was accepted. The receipt lists the refused ones.
    package func send(_ mail: MailEnvelope) async throws(TransferError) -> MailReceipt {
        let (answer, duration) = try await self.converse(mail)
        return MailReceipt(
            reply: answer.dialogue.verdict ?? MailReceipt.Reply(code: answer.status, text: ""),
            refusedRecipients: answer.dialogue.refused(of: mail.recipients),
            duration: duration
        )
    }

    /// Goes through a mail server's greeting, TLS and login without sending the mail, and returns whether a login took place.
    ///
    /// libcurl skips the login if the server offers none.
    package func logIn(_ mail: MailEnvelope) async throws(TransferError) -> Bool {
        var mail = mail
        mail.isLoginOnly = true
        return try await self.converse(mail).answer.dialogue.replies.contains {
            $0.code == SMTPTranscript.authenticated
        }
    }

    /// Opens the connection of a request, including TLS and a tunnel through its proxy, and sends nothing to the server.
    ///
    /// - Returns: the status with which the proxy refused the tunnel, or `nil` if the server was reached.
    package func connect(for request: HTTPRequest) async throws(TransferError) -> Int? {
        var request = request
        request.isConnectOnly = true
        let status = try await self.perform(request).status
        return status >= 300 ? status : nil
    }

    /// Holds a session with a mail server, and a second one if it offers none of the preferred ways to send a password.
    private func converse(_ mail: MailEnvelope) async throws(TransferError) -> (answer: Answer, duration: Duration) {
        let transfer = Transfer(.mail(mail), to: try mail.target(), timeout: mail.timeout)
        do {
            return (try await self.finishMail(transfer), transfer.age)
        } catch {
            guard error.lacksMechanism, !mail.allowsAnyMechanism, mail.credentials?.isToken == false else {
                throw error
            }
            var mail = mail
            mail.allowsAnyMechanism = true
            return try await self.converse(mail)
        }
    }

    private func finishMail(_ transfer: Transfer) async throws(TransferError) -> Answer {
        let outcome = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                transfer.attach(continuation)
                self.mail.start(transfer)
            }
        } onCancel: {
            transfer.cancel()
        }
        return try outcome.get()
    }
}

/// The process-wide part of libcurl.
enum CurlLibrary {
    private static let code = curl_global_init(Int(CURL_GLOBAL_ALL))

    static func initialize() {
        precondition(self.code == CURLE_OK, "libcurl cannot be initialised (error \(self.code.rawValue))")
    }
}
