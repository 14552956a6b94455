// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunPlan
import RunVocabulary
import ServerFixtures
import Synchronization
import Testing

@testable import Notifications

/// Refused recipients, rate limits, credentials, proxies, and the checks of `doctor`.
@Suite(.timeLimit(.minutes(10))) struct ChannelAccessTests {
    private static func check(_ channel: ChannelConfiguration, _ transfer: CurlTransfer) async throws -> String {
        let checks = await (try ChannelDirectory(["a": channel], transfer: transfer) { 0 }).check(timeout: .seconds(60))
        switch try #require(checks["a"]) {
        case .passed(let text): return "passed: \(text)"
        case .undetermined(let text): return "undetermined: \(text)"
        case .failed(let text): return "failed: \(text)"
        }
    }

    @Test func `a deferred recipient is tried again alone, and the refused ones are reported`() async throws {
        let sink = try await MailSink()
        defer { sink.stop() }
        let recipients = ["grey", "nobody", "ada", "full"].map { "\($0)@example.org" }
        try await withWorld { transfer, _ in
            let report = try await ChannelTests.deliver(
                by: ChannelTests.mail(sink.port, to: recipients),
                with: transfer
            )
            #expect(report.isDelivered && report.attempts == 3)
            let remark = try #require(report.remark)
            #expect(remark.contains("nobody@example.org (550 5.1.1 no such mailbox)"))
            #expect(remark.contains("full@example.org") && !remark.contains("grey"))
        }
        #expect(try await [sink.next().to, sink.next().to] == [["ada@example.org"], ["grey@example.org"]])
    }

    @Test func `the name for EHLO can be set`() async throws {
        let sink = try await MailSink()
        defer { sink.stop() }
        var mail = ChannelConfiguration.SMTP(
            server: "smtp://127.0.0.1:\(sink.port)",
            requireTLS: .never,
            from: "a@b.c",
            to: ["d@e.f"]
        )
        mail.hello = "engine.example.org"
        try await withWorld { [mail] transfer, _ in _ = try await ChannelTests.deliver(by: .smtp(mail), with: transfer)
        }
        #expect(try await sink.next().hello == "engine.example.org")
    }

    @Test(
        arguments: [
            ("30", nil, 30), ("1.5", nil, 1.5), ("Thu, 01 Jan 1970 00:01:50 GMT", nil, 10),
            ("Thu, 01 Jan 1970 00:00:01 GMT", nil, 0),
            ("Sat, 21 Nov 2026 03:15:00 GMT", "Sat, 21 Nov 2026 03:14:15 GMT", 45), ("soon", nil, nil),
            ("-1", nil, nil),
            ("nan", nil, nil),
        ] as [(String, String?, Double?)]
    )
    func `Retry-After is read as seconds or as a date`(value: String, date: String?, seconds: Double?) {
        let headers = [HTTPHeader("retry-after", value)] + (date.map { [HTTPHeader("Date", $0)] } ?? [])
        let failure = ChannelFailure(HTTPResponse(status: 429, headers: headers), from: "h", secrets: [], at: 100)
        #expect(failure?.retryAfter == seconds.map { .seconds($0) })
        #expect(failure?.isRateLimit == true)
    }

    @Test func `Slack goes through the proxy with its credentials, and an echo of them is masked`() async throws {
        let heads = Mutex<[String]>([])
        let proxy = try ScriptedServer { connection, _ in
            guard let request = connection.request() else { return }
            heads.withLock { $0 = $0.isEmpty ? request.head : $0 }
            connection.answer("404 No", body: "Cannot POST /services/T0KEN as YWRhOmh1bnRlcjI= with s3cret")
        }
        defer { proxy.stop() }
        let slack = ChannelConfiguration.Webhook(
            url: Secret("http://127.0.0.1:1/services/T0KEN"),
            headers: [.init("X-Token", Secret("Bearer s3cret"))],
            credentials: .init(user: "ada", password: Secret("hunter2")),
            proxy: Secret("http://127.0.0.1:\(proxy.port)")
        )
        try await withWorld { transfer, _ in
            let report = String(reflecting: try await ChannelTests.deliver(by: .slack(slack), with: transfer))
            #expect(report.contains("Cannot POST /<secret>/<secret> as <secret> with <secret>"), "\(report)")
            let check = try await Self.check(.slack(slack), transfer)
            #expect(check.hasPrefix("undetermined: the proxy answered 404"))
        }
        let head = heads.withLock { $0 }
        #expect(head.first == "POST http://127.0.0.1:1/services/T0KEN HTTP/1.1")
        #expect(head.contains("Authorization: Basic YWRhOmh1bnRlcjI=") && head.contains("X-Token: Bearer s3cret"))
    }

    @Test func `a web channel is checked without a request`() async throws {
        let (requests, saw) = AsyncStream.makeStream(of: Bool.self)
        let server = try ScriptedServer { connection, _ in saw.yield(connection.request() != nil) }
        let hook = ChannelConfiguration.webhook(
            .init(url: Secret("http://127.0.0.1:\(server.port)/T0KEN"), proxy: Secret(""))
        )
        try await withWorld { transfer, _ in
            let check = try await Self.check(hook, transfer)
            #expect(
                check == "passed: http://127.0.0.1:\(server.port) is reachable; URL path and credentials not checked"
            )
        }
        #expect(await requests.first { _ in true } == false)
        server.stop()
        try await withWorld { transfer, _ in
            let check = try await Self.check(hook, transfer)
            #expect(check.hasPrefix("failed: ") && !check.contains("T0KEN"))
        }
    }

    @Test(
        arguments: [("right", "right", "passed: "), ("right", "wrong", "failed: "), (nil, "any", "undetermined: ")]
            as [(String?, String, String)]
    )
    func `a mail channel is checked up to the login`(expected: String?, given: String, result: String) async throws {
        let sink = try await MailSink(password: expected)
        defer { sink.stop() }
        let mail = ChannelConfiguration.SMTP(
            server: "smtp://127.0.0.1:\(sink.port)",
            requireTLS: .never,
            credentials: .init(user: "ada", password: Secret(given)),
            from: "a@b.c",
            to: ["d@e.f"]
        )
        try await withWorld { transfer, _ in
            let check = try await Self.check(.smtp(mail), transfer)
            #expect(check.hasPrefix(result), "\(check)")
        }
    }

    @Test func `a file channel is checked without creating the file`() async throws {
        try await withWorld { transfer, directory in
            for (path, result) in [("/new", "passed: "), ("/absent/new", "failed: "), ("", "failed: ")] {
                let check = try await Self.check(.file(path: directory + path), transfer)
                #expect(check.hasPrefix(result), "\(check)")
            }
            let files = try FileManager.default.contentsOfDirectory(atPath: directory)
            #expect(files == [])
        }
    }
}
