// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
package import RunVocabulary
import Synchronization

/// A stand-in for a vendor's HTTP API, which enforces its documented limits and errors.
package final class VendorMock: Sendable {
    package static let routingKey = "R0123456789abcdef0123456789abcde"

    private typealias Answer = (status: String, body: JSON)

    private final class Log: Sendable {
        let accepted = Mutex([JSON]())
    }

    private let log: Log
    private let server: ScriptedServer

    package var url: String { "http://127.0.0.1:\(self.server.port)" }
    /// The content of the accepted requests, with forms and queries converted to objects.
    package var accepted: [JSON] { self.log.accepted.withLock { $0 } }

    private init(
        _ answer: @escaping @Sendable (_ request: ScriptedConnection.Request, _ content: JSON) -> Answer
    ) throws {
        let log = Log()
        self.log = log
        self.server = try ScriptedServer { connection, _ in
            while let request = connection.request() {
                let content = Self.content(of: request)
                let (status, body) = answer(request, content)
                if status.hasPrefix("2") {
                    log.accepted.withLock { $0.append(content) }
                }
                connection.answer(status, body: body.text)
            }
        }
    }

    package func stop() {
        self.server.stop()
    }

    private static func content(of request: ScriptedConnection.Request) -> JSON {
        guard request.header("content-type")?.hasPrefix("application/json") != true else {
            return (try? JSON(parsing: request.body)) ?? .null
        }
        let query = request.head[0].split(separator: " ")[1].drop { $0 != "?" }.dropFirst()
        let pairs = (request.head[0].hasPrefix("GET") ? query : request.text[...]).split(separator: "&").map { pair in
            pair.split(separator: "=", omittingEmptySubsequences: false).map {
                $0.replacing("+", with: " ").removingPercentEncoding ?? ""
            }
        }
        return .object(pairs.map { JSONMember($0[0], .string($0.last ?? "")) })
    }

    private static func fits(_ text: JSON?, _ limit: Int) -> Bool {
        (1...limit).contains(text?.stringValue?.utf16.count ?? 0)
    }

    package static func pagerDuty() throws -> VendorMock {
        try VendorMock { request, event in
            guard event["routing_key"]?.stringValue == self.routingKey else {
                return ("400 Bad Request", ["message": "Invalid routing key", "key": event["routing_key"] ?? .null])
            }
            let payload = event["payload"]
            let isTrigger =
                event["event_action"] == "trigger" && self.fits(payload?["summary"], 1_024)
                && self.fits(payload?["source"], 255)
                && ["critical", "error", "warning", "info"].contains(payload?["severity"]?.stringValue ?? "")
            let isValid =
                request.body.count <= 512 << 10 && self.fits(event["dedup_key"], 255)
                && (isTrigger || event["event_action"] == "resolve")
            return isValid ? ("202 Accepted", ["status": "success"]) : ("400 Bad Request", ["status": "invalid event"])
        }
    }

    /// Serves the account `AC1` with the token `t0ken`.
    ///
    /// A number that ends in 400 does not exist, and one that ends in 429 is rate-limited.
    package static func twilio() throws -> VendorMock {
        try VendorMock { request, form in
            guard request.header("authorization") == "Basic \(Base64.text(Array("AC1:t0ken".utf8)))" else {
                return ("401 Unauthorized", ["code": 20003, "message": "Authenticate"])
            }
            guard request.head[0].contains(" /2010-04-01/Accounts/AC1/Messages.json") else {
                return ("404 Not Found", ["code": 20404, "message": "The requested resource was not found"])
            }
            guard request.head[0].hasPrefix("POST") else { return ("200 OK", ["messages": []]) }
            let number = form["To"]?.stringValue ?? ""
            if number.wholeMatch(of: /\+[1-9]\d{6,14}/) == nil || number.hasSuffix("400") {
                return ("400 Bad Request", ["code": 21211, "message": "Invalid 'To' Phone Number"])
            } else if !self.fits(form["Body"], 1_600) || !self.fits(form["From"] ?? form["MessagingServiceSid"], 34) {
                return ("400 Bad Request", ["code": 21617, "message": "Invalid body or sender"])
            }
            return number.hasSuffix("429")
                ? ("429 Too Many Requests", ["code": 20429, "message": "Too Many Requests"])
                : ("201 Created", ["status": "queued"])
        }
    }

    package static func teams() throws -> VendorMock {
        try VendorMock { request, message in
            let attachment = message["attachments"]?[0]
            let isCard =
                message["type"] == "message" && attachment?["contentType"] == "application/vnd.microsoft.card.adaptive"
                && attachment?["content"]?["version"] == "1.2"
            return (
                request.body.count > 28_000 ? "413 Content Too Large" : isCard ? "202 Accepted" : "400 Bad Request",
                .null
            )
        }
    }

    /// Accepts every request.
    package static func gateway() throws -> VendorMock {
        try VendorMock { _, _ in ("200 OK", .null) }
    }
}
