// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// An HTTP server that records its requests, and validates those with spans against the official definitions.
final class Collector: Sendable {
    private final class Log: Sendable {
        let requests = Mutex([ScriptedConnection.Request]())
    }

    private let log: Log
    private let server: ScriptedServer

    var port: UInt16 { self.server.port }
    var url: String { "http://127.0.0.1:\(self.port)" }
    var requests: [ScriptedConnection.Request] { self.log.requests.withLock { $0 } }
    var exports: [ScriptedConnection.Request] { self.requests.filter { $0.head[0].hasPrefix("POST /v1/traces ") } }

    /// `answers` are given in order, followed by empty successes.
    init(answers: [(status: String, body: String)] = []) throws {
        let log = Log()
        self.log = log
        self.server = try ScriptedServer { connection, _ in
            while let request = connection.request() {
                let number = log.requests.withLock { requests in
                    requests.append(request)
                    return requests.count - 1
                }
                let (status, body) = number < answers.count ? answers[number] : ("200 OK", "")
                connection.answer(status, headers: ["Retry-After: 0"], body: body)
            }
        }
    }

    deinit {
        self.server.stop()
    }

    /// Returns the spans in the form of `scripts/check-otlp`.
    func spans() async throws -> [JSON] {
        let project = try Project(["empty": ""])
        let files = try self.exports.enumerated().map { number, request in
            let path =
                "\(project.directory)/\(number).\(request.header("content-type") == "application/json" ? "json" : "pb")"
            try Data(request.body).write(to: URL(fileURLWithPath: path))
            return path
        }
        let result = try await Running(files, program: "\(Selfheal.repository)/scripts/check-otlp").end()
        withExtendedLifetime(project) {}
        try #require(result.status == 0, "\(result)")
        return try #require(try JSON(parsing: result.output).arrayValue)
    }
}

extension [JSON] {
    /// Returns the names from the root to each span, sorted; a span whose parent is missing starts with `?`.
    var paths: [String] {
        func path(_ span: JSON) -> String {
            let name = span["name"]?.stringValue ?? ""
            guard span["parent"] != .string("") else {
                return name
            }
            return (self.first { $0["id"] == span["parent"] }.map(path) ?? "?") + " > " + name
        }
        return self.map(path).sorted()
    }

    func span(_ name: String, with key: String? = nil) throws -> JSON {
        try #require(
            self.first { span in span["name"] == .string(name) && key.map { span["attributes"]?[$0] != nil } != false }
        )
    }
}

/// Returns the first fenced block of a documentation page that starts with the text.
func example(startingWith start: String, in page: String) throws -> String {
    let text = try String(contentsOfFile: "\(Selfheal.repository)/docs/\(page)", encoding: .utf8)
    let blocks = text.components(separatedBy: "```").map { String($0.drop { $0 != "\n" }.dropFirst()) }
    let block = blocks.first { $0.hasPrefix(start) }
    return try #require(block)
}
