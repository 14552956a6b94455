// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests the webhooks of Git servers, time zones and imports through the commands and the daemon.
    @Suite struct RequestedWorkTests {
        private static let secret = "It's a Secret to Everybody"

        /// Returns the HMAC of a body, as another implementation computes it.
        private static func code(of body: String) async throws -> String {
            let script =
                "import hmac, sys; print(hmac.new(sys.argv[1].encode(), sys.argv[2].encode(), 'sha256').hexdigest())"
            let python = try Running(["-c", script, self.secret, body], program: "/usr/bin/python3")
            return try await python.end().output.trimmingCharacters(in: .newlines)
        }

        @Test(arguments: [
            ("github", "X-Hub-Signature-256"), ("gitea", "X-Gitea-Signature"), ("gitlab", "X-Gitlab-Token"),
        ])
        func `each push of a Git server runs once, and a wrong signature is refused`(
            sender: String,
            header: String
        ) async throws {
            let listener = try ClosedPort()
            let project = try Project([
                "secret": Self.secret,
                "selfheal.yaml": """
                cluster: { name: shop }
                store: { folder: store }
                http:
                  listen: "127.0.0.1:\(listener.port)"
                  webhooks: { ci: { sender: \(sender), \(sender == "gitlab" ? "token" : "signing_key"): "${file:secret}" } }
                watch: { runbooks: [publish.yaml] }
                """,
                "publish.yaml": """
                runbook: publish
                parameters: { commit: { type: string }, log: { type: string } }
                triggers: [{ webhook: ci, job: true, parameters: { commit: after, log: log } }]
                autonomy: automatic
                locks: [site]
                steps:
                  - run:
                      local: true
                      script: echo "$COMMIT" >>"$LOG"
                      env: { COMMIT: "${{ parameters.commit }}", LOG: "${{ parameters.log }}" }
                      effect: changes
                """,
            ])
            let daemon = try Running(project.arguments(["serve"]))
            defer { daemon.signal(SIGKILL) }
            try await daemon.writes("listening on")
            let log = "\(project.directory)/published"
            func push(_ commit: String, isSigned: Bool = true) async throws -> (status: Int, text: String) {
                let body = #"{"after":"\#(commit)","log":"\#(log)"}"#
                let proof = try await sender == "gitlab" ? Self.secret : Self.code(of: isSigned ? body : "{}")
                let value = (sender == "github" ? "sha256=" : sender == "gitlab" && !isSigned ? "x" : "") + proof
                let headers = [header: value, "Idempotency-Key": UUID().uuidString]
                return try await RawClient.post(port: Int(listener.port), "/webhooks/ci", body, headers: headers)
            }
            #expect(try await push("forged", isSigned: false).status == 401)
            for commit in ["a", "b", "c", "d"] {
                let answer = try await push(commit).text
                #expect(answer.contains(/^accepted 1, .*\npublish: (started|waits: .+)\n$/), "\(answer)")
            }
            #expect(try await push("a").text == "accepted 0, duplicate 1, resolved 0\n")
            try await daemon.writes("ended as succeeded", times: 4)
            #expect(try String(contentsOfFile: log, encoding: .utf8) == "a\nb\nc\nd\n")
        }

        @Test func `an expression knows the zones of schedules, and writes a local date`() async throws {
            let dates = ["2027-01-03T23:30:00Z", "2027-07-03T22:30:00Z", "2027-01-03T22:30:00Z"].map {
                "\"${{ timestamp('\($0)').formatDate('Europe/Berlin') }}\""
            }
            let text =
                "runbook: date\nsteps: [{ run: { local: true, command: [echo, \(dates.joined(separator: ", "))], effect: reads } }]"
            let project = try Project([
                "selfheal.yaml": "cluster: {}\nstore: { folder: store }\nsettings: { zone: Asia/Tokyo }",
                "date.yaml": text.replacing("'Europe/Berlin'", with: "true ? 'Europe/Berlin' : 'Asia/Tokyo'"),
                "site.yaml": text.replacing("'Europe/Berlin'", with: "settings.zone")
                    + "\nsettings: { zone: { type: string, default: UTC } }",
                "wrong.yaml": text.replacing("Berlin", with: "Berlim"),
                "chosen.yaml": text.replacing("'Europe/Berlin'", with: "parameters.zone")
                    + "\nparameters: { zone: { type: enum, values: [Europe/Berlin, America/Denver] } }",
                "free.yaml": text.replacing("'Europe/Berlin'", with: "parameters.zone")
                    + "\nparameters: { zone: { type: string } }",
            ])
            let chosen = try await project.run("run", "chosen.yaml", "--param", "zone=America/Denver")
            #expect(chosen.status == 0 && "\(chosen)".contains("2027-01-03 2027-07-03 2027-01-03"), "\(chosen)")
            #expect("\(try await project.run("check", "free.yaml"))".contains("RB0484"))
            #expect("\(try await project.run("run", "site.yaml"))".contains("2027-01-04 2027-07-04 2027-01-04"))
            let misspelt = try await project.run("run", "site.yaml", "--set", "settings.zone=Asia/Tokio")
            #expect(misspelt.status != 0 && "\(misspelt)".contains("unknown time zone 'Asia/Tokio'"), "\(misspelt)")
            let run = try await project.run("run", "date.yaml")
            #expect(run.status == 0 && "\(run)".contains("2027-01-04 2027-07-04 2027-01-03"), "\(run)")
            #expect("\(try await project.run("check", "wrong.yaml"))".contains("unknown time zone 'Europe/Berlim'"))
        }

        @Test func `an import names the value that hides a route, and keeps the hosts and their labels`() async throws {
            let hosts = "[web]\nweb1 city=Zürich\n[web:vars]\nntp=[1]\nansible_ssh_common_args='{{ options }}'"
            let project = try Project(["hosts.ini": hosts])
            let result = try await Selfheal.run([
                "inventory", "import", "--from", "ansible", "\(project.directory)/hosts.ini",
            ])
            #expect(
                result.status == 0 && result.output.contains("Zürich")
                    && result.output.contains("unknown-route.invalid")
            )
            let first = result.complaint.prefix { $0 != "\n" }
            #expect(first.contains("hosts.ini:5: variable 'ansible_ssh_common_args' cannot be imported"), "\(result)")
        }
    }
}
