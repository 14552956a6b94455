// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import Outbox
import RunPlan
import RunVocabulary
import ServerFixtures
import Synchronization
import Testing

@testable import Notifications

/// Tests mail against mocks of Exchange Online and of Microsoft's token endpoint, as Microsoft documents them.
@Suite struct ExchangeTests {
    private final class Log: Sendable {
        let lines = Mutex<[String]>([])
        /// The token that the mail server accepts.
        let token = Mutex("token-1")

        var all: [String] { self.lines.withLock { $0 } }
        func add(_ line: String) { self.lines.withLock { $0.append(line) } }
    }

    private static func decoded(_ text: String?) -> String {
        String(decoding: Base64.bytes(text ?? "") ?? [], as: UTF8.self)
    }

    private static func mailServer(offering mechanisms: String, _ log: Log) throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            func ask(_ challenge: String) -> String {
                connection.send("334 \(challenge)\r\n")
                return Self.decoded(connection.line())
            }
            connection.send("220 mock Microsoft ESMTP MAIL Service ready\r\n")
            while let line = connection.line() {
                var isAccepted: Bool?
                switch line {
                case _ where line.hasPrefix("EHLO"):
                    connection.send("250-mock\r\n250-STARTTLS\r\n250 AUTH \(mechanisms)\r\n")
                case "STARTTLS": connection.send("454 4.7.0 TLS not available due to temporary reason\r\n")
                case "AUTH LOGIN":
                    isAccepted = [ask("VXNlcm5hbWU6"), ask("UGFzc3dvcmQ6")] == ["ada@example.com", "pw"]
                case "AUTH CRAM-MD5": isAccepted = ask("PDEyMzRAbW9jaz4=").hasPrefix("ada@example.com ")
                case "AUTH XOAUTH2":
                    let token = log.token.withLock { $0 }
                    isAccepted = ask("") == "user=ada@example.com\u{1}auth=Bearer \(token)\u{1}\u{1}"
                case "DATA":
                    connection.send("354 go on\r\n")
                    while let line = connection.line(), line != "." {}
                    log.add("mail")
                    connection.send("250 2.0.0 OK\r\n")
                case "QUIT": return connection.send("221 bye\r\n")
                default: connection.send("250 OK\r\n")
                }
                if let isAccepted {
                    log.add(line)
                    connection.send(
                        isAccepted
                            ? "235 2.7.0 Authentication successful\r\n" : "535 5.7.3 Authentication unsuccessful\r\n"
                    )
                }
            }
        }
    }

    private static func tokenServer(_ log: Log) throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            guard let request = connection.request() else { return }
            let fields = Set(request.text.split(separator: "&").map { String($0).removingPercentEncoding })
            let expected: Set<String?> = [
                "grant_type=client_credentials", "client_id=app", "client_secret=s3+cret&=",
                "scope=https://outlook.office365.com/.default",
            ]
            guard fields == expected, request.header("content-type") == "application/x-www-form-urlencoded" else {
                let error =
                    #"{"error":"invalid_client","error_description":"AADSTS7000215: Invalid client secret provided."}"#
                return connection.answer("401 Unauthorized", headers: ["Connection: close"], body: error)
            }
            log.add("token")
            let body = #"{"token_type":"Bearer","expires_in":3599,"access_token":"\#(log.token.withLock { $0 })"}"#
            connection.answer("200 OK", headers: ["Connection: close"], body: body)
        }
    }

    private static func settings(_ server: ScriptedServer) -> ChannelConfiguration.SMTP {
        .init(
            server: "smtp://127.0.0.1:\(server.port)",
            requireTLS: .never,
            from: "ada@example.com",
            to: ["b@example.com"]
        )
    }

    /// Makes attempts through one channel, and returns their outcomes.
    private static func send(
        _ settings: ChannelConfiguration.SMTP,
        times: Int = 1,
        before: (Int) -> Void = { _ in }
    ) async throws -> [DeliveryAttempt.Outcome] {
        let transfer = CurlTransfer()
        let directory = try ChannelDirectory(["mail": .smtp(settings)], transfer: transfer) { 0 }
        let message = OutboxMessage(
            id: "m",
            incident: "i",
            runbook: "r",
            title: "t",
            severity: .critical,
            text: "x",
            at: Instant(milliseconds: 0)
        )
        var outcomes: [DeliveryAttempt.Outcome] = []
        for index in 0..<times {
            before(index)
            outcomes.append(await directory.attempt(message, on: "mail", state: nil, timeout: .seconds(30)).outcome)
        }
        await transfer.shutdown()
        return outcomes
    }

    @Test(arguments: [("GSSAPI NTLM LOGIN", "AUTH LOGIN"), ("CRAM-MD5", "AUTH CRAM-MD5")])
    func `a password is sent with LOGIN if the server offers it`(offer: String, login: String) async throws {
        let log = Log()
        let server = try Self.mailServer(offering: offer, log)
        defer { server.stop() }
        var settings = Self.settings(server)
        settings.credentials = .init(user: "ada@example.com", password: Secret("pw"))
        #expect(try await Self.send(settings) == [.accepted] && log.all == [login, "mail"])
    }

    @Test func `a temporary refusal of STARTTLS is tried again`() async throws {
        let server = try Self.mailServer(offering: "LOGIN", Log())
        defer { server.stop() }
        var settings = Self.settings(server)
        settings.requireTLS = .required
        let outcomes = try await Self.send(settings)
        #expect("\(outcomes)".contains(/failed\(.*454 4\.7\.0/), "\(outcomes)")
    }

    @Test(arguments: ["s3+cret&=", "wrong-secret"])
    func `a token is kept, and replaced when the server rejects it`(secret: String) async throws {
        let log = Log()
        let (server, tokens) = (try Self.mailServer(offering: "LOGIN XOAUTH2", log), try Self.tokenServer(log))
        defer {
            server.stop()
            tokens.stop()
        }
        var settings = Self.settings(server)
        settings.oauth = .init(
            user: "ada@example.com",
            tokenURL: Secret("http://127.0.0.1:\(tokens.port)/tenant/oauth2/v2.0/token"),
            clientID: "app",
            clientSecret: Secret(secret),
            scope: "https://outlook.office365.com/.default"
        )
        let outcomes = try await Self.send(settings, times: 4) { index in
            log.token.withLock { $0 = index < 2 ? "token-1" : "token-2" }
        }
        guard secret != "wrong-secret" else {
            let text = "\(outcomes[0])"
            return #expect(text.contains("rejected") && text.contains("AADSTS7000215") && log.all.isEmpty, "\(text)")
        }
        let login = "AUTH XOAUTH2"
        #expect(log.all == ["token", login, "mail", login, "mail", login, "token", login, "mail"])
        #expect(outcomes.map { $0 == .accepted } == [true, true, false, true] && "\(outcomes[2])".hasPrefix("failed"))
    }
}
