// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// A configuration with database servers on loopback, named `db1`, `db2` and so on, and the commands that probe them.
struct ProbedDatabase {
    /// It needs quoting in every protocol.
    static let password = #"pl4nted 'pass' \word"#
    /// `$PASSWORD` is right, and `$WRONG` is not.
    static let environment = ["PASSWORD": password, "WRONG": "pl4nted wrong"]

    let kind: String
    let project: Project

    /// `arguments` are those of the nodes' monitor; `files` are more files of the project.
    init(_ kind: String, ports: [UInt16], arguments: String = "", files: [String: String] = [:]) throws {
        let nodes = ports.enumerated().map { "{ name: db\($0 + 1), host: 127.0.0.1, port: \($1), roles: [db] }" }
        let configuration = """
            cluster: { nodes: [\(nodes.joined(separator: ", "))] }
            roles: { db: { monitor: { \(kind): { \(arguments) } } } }
            """
        self.kind = kind
        self.project = try Project(files.merging(["selfheal.yaml": configuration]) { $1 })
    }

    /// Runs a command with the configuration, and checks that it prints no password.
    func run(_ words: [String]) async throws -> Selfheal.Outcome {
        let outcome = try await Selfheal.run(self.project.arguments(words), environment: Self.environment)
        #expect(!"\(outcome)".contains("pl4nted"), "\(outcome)")
        return outcome
    }

    /// The result of `selfheal probe`, with each value as text.
    func probe(_ node: String, _ arguments: String..., timeout: String = "2m") async throws -> [String: String] {
        try await self.result(of: [self.kind, node, "--timeout", timeout] + arguments.flatMap { ["--arg", $0] })
    }

    func monitor(_ node: String) async throws -> [String: String] {
        try await self.result(of: ["monitors", node, "--timeout", "2m"])
    }

    /// Repeats the node's monitor until a field has a value.
    func waitUntil(_ node: String, has field: String, _ value: String) async throws -> [String: String] {
        let end = ContinuousClock.now + Selfheal.timeLimit
        while true {
            let result = try await self.monitor(node)
            if result[field] == value { return result }
            try #require(ContinuousClock.now < end, "\(result)")
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    /// Whether a file of the store contains a password.
    func storeHasPassword() throws -> Bool {
        let store = "\(self.project.directory)/.selfheal"
        let files = try FileManager.default.subpathsOfDirectory(atPath: store).compactMap {
            FileManager.default.contents(atPath: "\(store)/\($0)")
        }
        try #require(files.contains { $0.range(of: Data("${PASSWORD}".utf8)) != nil }, "the run is not in the store")
        return files.contains { $0.range(of: Data("pl4nted".utf8)) != nil }
    }

    private func result(of words: [String]) async throws -> [String: String] {
        struct Value: Decodable {
            let text: String

            init(from decoder: any Decoder) throws {
                let value = try decoder.singleValueContainer()
                let number = (try? value.decode(Int.self))?.description ?? (try? value.decode(Bool.self))?.description
                self.text = number ?? (try? value.decode(String.self)) ?? ""
            }
        }
        let outcome = try await self.run(["probe"] + words + ["--format", "json"])
        let results = try? JSONDecoder().decode([[String: Value]].self, from: Data(outcome.output.utf8))
        return try #require(results?.first, "\(outcome)").mapValues(\.text)
    }

    /// A runbook that succeeds if `db1` is the primary and `db2` its replica, and that escalates otherwise.
    static func runbook(_ probe: String) -> String {
        """
        runbook: replication
        targets: { db: { role: db } }
        steps:
          - { id: look, probe: { targets: db, \(probe) }, timeout: 2m }
          - id: route
            choose:
              - when: steps.look.results.map(r, r.role) == ['primary', 'replica'] && steps.look.results[1].link_up
                next: fine
              - otherwise: broken
              - if_unknown: broken
          - { id: fine, finish: { outcome: succeeded } }
          - { id: broken, finish: { outcome: escalated } }
        """
    }
}
