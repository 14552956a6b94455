// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// A real Consul or etcd, whose keys the tests read and write with curl.
final class Coordinator {
    enum Kind: String, Sendable {
        case consul
        case etcd

        /// The kinds that are installed; a test of ``CoordinatorTests`` reports a missing Consul as skipped.
        static let installed: [Kind] = ConsulServer.program == nil ? [.etcd] : [.consul, .etcd]
    }

    let kind: Kind
    private let consul: ConsulServer?
    private let etcd: EtcdServer?

    var url: String { self.consul?.url ?? self.etcd?.url ?? "" }

    init(_ kind: Kind) async throws {
        self.kind = kind
        self.consul = kind == .consul ? try await ConsulServer() : nil
        self.etcd = kind == .etcd ? try await EtcdServer.started() : nil
    }

    func stop() {
        self.consul?.stop()
        self.etcd?.stop()
    }

    /// The keys of `multi_datacenter.coordination` that name this server.
    func keys(prefix: String = "selfheal/failover") -> String {
        "coordination_service: \(self.kind.rawValue), url: '\(self.url)', prefix: \(prefix)"
    }

    func value(_ name: String, prefix: String = "selfheal/failover") async throws -> String? {
        let key = "\(prefix)/\(name)"
        let body =
            self.kind == .consul
            ? try await self.curl(["\(self.url)/v1/kv/\(key)"])
            : try await self.curl(["-d", #"{"key": "\#(Self.encoded(key))"}"#, "\(self.url)/v3/kv/range"])
        return body.firstMatch(of: /"[Vv]alue": ?"([^"]*)"/).flatMap { Data(base64Encoded: String($0.1)) }
            .map { String(decoding: $0, as: UTF8.self) }
    }

    func object(_ name: String, prefix: String = "selfheal/failover") async throws -> [String: Any] {
        let text = try await self.value(name, prefix: prefix) ?? "{}"
        return try #require(JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
    }

    func put(_ name: String, _ value: String, prefix: String = "selfheal/failover") async throws {
        let key = "\(prefix)/\(name)"
        let pair = #"{"key": "\#(Self.encoded(key))", "value": "\#(Self.encoded(value))"}"#
        _ = try await self.curl(
            self.kind == .consul
                ? ["-f", "-X", "PUT", "-d", value, "\(self.url)/v1/kv/\(key)"]
                : ["-f", "-d", pair, "\(self.url)/v3/kv/put"]
        )
    }

    private static func encoded(_ text: String) -> String {
        Data(text.utf8).base64EncodedString()
    }

    private func curl(_ words: [String]) async throws -> String {
        let outcome = try await Running(["-sS", "--noproxy", "*", "-m", "60"] + words, program: "/usr/bin/curl").end()
        try #require(outcome.status == 0, "\(outcome)")
        return outcome.output
    }
}

extension Project {
    /// Runs a built-in runbook with these parameters.
    func runBuiltin(_ name: String, _ parameters: String..., options: [String] = []) async throws -> Selfheal.Outcome {
        let words = ["run", "builtin:\(name)"] + parameters.flatMap { ["--param", $0] } + options
        return try await Selfheal.run(self.arguments(words))
    }

    func text(_ name: String) -> String? {
        try? String(contentsOfFile: "\(self.directory)/\(name)", encoding: .utf8)
    }
}

extension Selfheal.Outcome {
    /// The outcome of the run, which ends its line on standard output.
    var runOutcome: String? {
        self.output.split(whereSeparator: \.isWhitespace).last.map(String.init)
    }

    /// Whether the progress has this text, wherever its lines were wrapped.
    func mentions(_ text: String) -> Bool {
        self.complaint.split(whereSeparator: \.isWhitespace).joined(separator: " ").contains(text)
    }
}
