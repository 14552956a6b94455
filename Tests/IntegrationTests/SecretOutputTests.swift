// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// Makes secrets with local commands and requests, and searches for them in all that Selfheal prints and stores.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct SecretOutputTests {
    /// A project whose generator appends each secret to the file `made`, and whose last step fails while `broken` exists.
    private final class Rotation {
        let project: Project
        private var printed = ""

        init(generator: String = #"echo "password=$new"; echo "$new" >&2"#) throws {
            self.project = try Project([
                "selfheal.yaml":
                    "cluster: { name: shop, nodes: [{ name: db1, host: 127.0.0.1 }] }\nstore: { folder: store }"
            ])
            let directory = self.project.directory
            try self.write(
                "rotate.yaml",
                """
                runbook: rotate
                steps:
                  - id: new
                    run:
                      local: true
                      directory: \(directory)
                      effect: reads
                      script: |
                        new=$(openssl rand -hex 16)
                        echo "$new" >>made
                        \(generator)
                    outputs: { password: { type: secret } }
                  - id: write
                    file: { local: true, path: \(directory)/installed, content: "${{ steps.new.outputs.password }}\\n" }
                  - id: use
                    run:
                      local: true
                      directory: \(directory)
                      effect: changes
                      script: |
                        cat installed
                        test ! -e broken
                        echo "$NEW" >used
                      env: { NEW: "${{ steps.new.outputs.password }}" }
                """
            )
        }

        func write(_ name: String, _ text: String = "") throws {
            _ = try Selfheal.write(text, name, in: self.project.directory)
        }

        func remove(_ name: String) throws {
            try FileManager.default.removeItem(atPath: "\(self.project.directory)/\(name)")
        }

        func lines(_ name: String) -> [String] {
            let text = try? String(contentsOfFile: "\(self.project.directory)/\(name)", encoding: .utf8)
            return (text ?? "").split(separator: "\n").map(String.init)
        }

        @discardableResult
        func run(_ words: String..., environment: [String: String] = [:]) async throws -> Selfheal.Outcome {
            let home = ["HOME": self.project.directory].merging(environment) { $1 }
            let outcome = try await Selfheal.run(self.project.arguments(words), environment: home)
            self.printed += outcome.output + outcome.complaint
            return outcome
        }

        func lastRun() async throws -> String {
            let text = try await self.run("runs", "--format", "json").output
            return String(try #require(text.firstMatch(of: /"run": ?"([^"]+)"/)).1)
        }

        /// Returns the places that have one of the secrets.
        func leaks() async throws -> [String] {
            try await self.run("show")
            try await self.run("audit", "export")
            let (store, secrets) = ("\(self.project.directory)/store", self.lines("made"))
            try #require(!secrets.isEmpty)
            let files = ((try? FileManager.default.subpathsOfDirectory(atPath: store)) ?? []).filter { name in
                let bytes = FileManager.default.contents(atPath: "\(store)/\(name)") ?? Data()
                return secrets.contains { bytes.range(of: Data($0.utf8)) != nil }
            }
            return files + (secrets.contains { self.printed.contains($0) } ? [self.printed] : [])
        }
    }

    @Test func `a run that is killed at every step installs its one secret`() async throws {
        let rotation = try Rotation()
        let crashes = ["SELFHEAL_CRASH_AT_EVERY_STEP": rotation.project.directory]
        try await rotation.run("run", "rotate.yaml", environment: crashes)
        var deaths = 0
        while try await !rotation.run("runs", "--format", "json").output.contains("succeeded") {
            deaths += 1
            try #require(deaths < 10)
            try await rotation.run("resume", environment: crashes)
        }
        #expect(deaths >= 3)
        #expect(rotation.lines("made").count == 1 && rotation.lines("used") == rotation.lines("made"))
        #expect(try await rotation.leaks() == [])
    }

    @Test(arguments: [
        #"echo "password=$new"; echo "error: $new" >&2; exit 1"#, #"echo "$new""#, #"printf 'password=%s\377' "$new""#,
    ])
    func `a generator that fails or prints something else stops the run and shows nothing`(
        generator: String
    ) async throws {
        let rotation = try Rotation(generator: generator)
        #expect(try await rotation.run("run", "rotate.yaml").status == 1)
        #expect(rotation.lines("installed").isEmpty)
        #expect(try await rotation.leaks() == [])
    }

    @Test func `a retry fails while the key is lost, and then sends the first secret`() async throws {
        let rotation = try Rotation()
        try rotation.write("broken")
        #expect(try await rotation.run("run", "rotate.yaml").status == 1)
        try rotation.remove("broken")

        let key = try #require(rotation.lines("store/audit-signing.key").first)
        try rotation.remove("store/audit-signing.key")
        let lost = try await rotation.run("retry", try await rotation.lastRun(), "--yes")
        #expect(lost.status == 1 && lost.complaint.contains("audit-signing.key"), "\(lost)")
        #expect(rotation.lines("used").isEmpty)

        try rotation.write("store/audit-signing.key", key + "\n")
        let retry = try await rotation.run("retry", try await rotation.lastRun(), "--yes")
        #expect(retry.status == 0, "\(retry)")
        #expect(rotation.lines("made").count == 1 && rotation.lines("used") == rotation.lines("made"))
        #expect(try await rotation.leaks() == [])
    }

    @Test func `a dry run that runs the generator shows nothing`() async throws {
        let rotation = try Rotation(generator: #"echo "$new"; exit 1"#)
        try await rotation.run("run", "rotate.yaml", "--dry-run", "--run-reads")
        #expect(try await rotation.leaks() == [])
    }

    @Test func `a secret from a response reaches the next request, and the other outputs stay readable`() async throws {
        let (secret, received) = (UUID().uuidString, Received())
        let server = try ScriptedServer { connection, _ in
            guard let request = connection.request() else { return }
            received.texts.withLock { $0.append(request.text) }
            connection.answer("200 OK", headers: ["X-Token: \(secret)"], body: #"{"token": "\#(secret)", "serial": 7}"#)
        }
        defer { server.stop() }
        let rotation = try Rotation()
        try rotation.write("made", secret)
        try rotation.write(
            "rotate.yaml",
            """
            runbook: rotate
            steps:
              - id: new
                request: { method: POST, url: "http://127.0.0.1:\(server.port)/", effect: changes }
                outputs: { token: { type: secret }, serial: { type: int } }
              - id: use
                request:
                  method: POST
                  url: "http://127.0.0.1:\(server.port)/"
                  body: "${{ steps.new.outputs.serial }} ${{ steps.new.outputs.token }}"
                  effect: changes
            """
        )
        let outcome = try await rotation.run("run", "rotate.yaml")
        #expect(outcome.status == 0, "\(outcome)")
        #expect(received.texts.withLock { $0 } == ["", "7 \(secret)"])
        #expect(try await rotation.leaks() == [])
    }

    private final class Received: Sendable {
        let texts = Mutex<[String]>([])
    }

    @Test func `the example passes its tests and the verifier`() async throws {
        let example = "\(Selfheal.repository)/examples/rotate_password"
        for words in [
            ["check", "--strict", "\(example).yaml"], ["test", "\(example).test.yaml"], ["verify", "\(example).yaml"],
        ] {
            let outcome = try await Selfheal.run(words)
            #expect(outcome.status == 0, "\(outcome)")
        }
    }
}
