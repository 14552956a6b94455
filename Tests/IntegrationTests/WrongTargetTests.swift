// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests the commands' refusals of a run that would change something other than what was meant.
    @Suite struct WrongTargetTests {
        private static let site = """
            cluster: { name: shop }
            monitoring: { monitors: [] }
            watch: { manual: [job.yaml] }
            environments:
              production: { cluster: { nodes: [{ name: live1, host: 127.0.0.1, roles: [db] }] } }
              staging: { cluster: { nodes: [{ name: stage1, host: 127.0.0.2, roles: [db] }] } }

            """

        @Test func `a daemon does not act for another environment or file`() async throws {
            let listener = try ClosedPort()
            let project = try Project([
                "selfheal.yaml": Self.site + "http: { listen: \"127.0.0.1:\(listener.port)\" }",
                "staging.yaml": "cluster: { name: staging, nodes: [{ name: stage1, host: 127.0.0.2, roles: [db] }] }",
                "job.yaml": "runbook: job\nsteps: [{ run: { local: true, command: [\"false\"], effect: changes } }]",
            ])
            let daemon = try Running(project.arguments(["serve", "--environment", "production"]))
            defer { daemon.signal(SIGKILL) }
            try await daemon.writes("listening on")
            let own = ["--config", "\(project.directory)/./selfheal.yaml", "--environment", "production"]
            let job = "\(project.directory)/job.yaml"
            let failed = try await Selfheal.run(["run", job] + own)
            #expect(failed.output.contains(" failed"), "\(failed)")
            let run = String(failed.output.prefix { $0 != " " })

            let others = [
                (Array(own.dropLast()) + ["staging"], "the environment 'production', and this command names 'staging'"),
                (
                    ["--config", "\(project.directory)/staging.yaml"],
                    "this command uses \(project.directory)/staging.yaml"
                ),
            ]
            for (site, reason) in others {
                let exec = ["exec", "--role", "db", "--effect", "changes"] + site + ["--", "true"]
                for words in [["run", job] + site, ["retry", run, "--yes"] + site, exec] {
                    let refused = try await Selfheal.run(words)
                    #expect(refused.status == 2 && refused.complaint.contains(reason), "\(refused)")
                }
                let preview = try await Selfheal.run(["run", job, "--dry-run"] + site)
                #expect(preview.complaint.contains("a real run would be refused"), "\(preview)")
                let runs = try await Selfheal.run(["runs"] + site)
                #expect(runs.status == 0 && runs.output.ranges(of: " job ").count == 1, "\(runs)")
            }
            let server = "http://127.0.0.1:\(listener.port)"
            for site in [["--environment", "staging"], ["--config", "staging.yaml"], ["--set", "cluster.name=a"]] {
                let remote = try await Selfheal.run(
                    ["run", "job", "--server", server] + site,
                    environment: ["SELFHEAL_TOKEN": "none"]
                )
                #expect(remote.status == 2 && remote.complaint.contains("\(site[0]) does not work"), "\(remote)")
            }
        }

        @Test(arguments: [[], ["--environment", "production"]])
        func `the file's environment counts for a process that is given no other`(options: [String]) async throws {
            let listener = try ClosedPort()
            let project = try Project([
                "selfheal.yaml": Self.site + "environment: staging\nhttp: { listen: \"127.0.0.1:\(listener.port)\" }",
                "job.yaml": "runbook: job\nsteps: [{ run: { local: true, command: [\"true\"], effect: changes } }]",
            ])
            let daemon = try Running(project.arguments(["serve"] + options))
            defer { daemon.signal(SIGKILL) }
            try await daemon.writes("listening on")
            for site in [[], ["--environment", "staging"]] {
                let run = try await Selfheal.run(project.arguments(["run", "job.yaml"] + site))
                let reason = "the environment 'production', and this command names 'staging'"
                #expect(options.isEmpty ? run.status == 0 : run.status == 2 && run.complaint.contains(reason), "\(run)")
            }
        }

        @Test func `a run for staging does not reach the nodes at the top level`() async throws {
            let project = try Project([
                "selfheal.yaml": """
                cluster: { nodes: [{ name: live1, host: 127.0.0.1 }] }
                staging: { cluster: { nodes: [{ name: stage1, host: 127.0.0.2 }] } }
                """,
                "job.yaml": "runbook: job\nsteps: [{ run: { local: true, command: [\"true\"], effect: reads } }]",
            ])
            let refused = try await project.run("run", "job.yaml", "--environment", "staging")
            #expect(refused.status == 1 && refused.complaint.contains("error[RB0597]"), "\(refused)")
            #expect(try await project.run("config", "check").status == 1)
            #expect(try await project.run("run", "job.yaml").status == 0)
        }

        @Test func `a name that is not UTF-8 is not passed on`() async throws {
            let project = try Project([
                "selfheal.yaml": "cluster: { name: shop }",
                "job.yaml": #"""
                runbook: job
                parameters: { bytes: { type: string } }
                steps:
                  - { id: old, run: { local: true, command: [printf, "${{ parameters.bytes }}"], effect: reads } }
                  - run: { local: true, command: [cat], stdin: "${{ steps.old.results[0].stdout }}", effect: changes }
                """#,
            ])
            let latin = try await project.run("run", "job.yaml", "--param", #"bytes=Pr\374fung"#)
            #expect(latin.status == 1 && latin.complaint.contains("is not UTF-8 text"), "\(latin)")
            let replacement = try await project.run("run", "job.yaml", "--param", #"bytes=Pr\357\277\275fung"#)
            #expect(replacement.status == 0, "\(replacement)")
        }

        @Test func `an empty value is refused before the first change, also by a dry run`() async throws {
            let project = try Project([
                "selfheal.yaml": "cluster: { name: shop }",
                "job.yaml": """
                runbook: job
                parameters: { home: { type: string }, release: { type: string, default: "" } }
                steps:
                  - run: { local: true, command: [touch, "${{ parameters.home }}/changed"], effect: changes }
                  - run: { local: true, command: [touch, "${{ parameters.home }}/${{ parameters.release }}"], effect: changes }
                """,
            ])
            for option in ["--quiet", "--dry-run"] {
                let run = try await project.run("run", "job.yaml", "--param", "home=\(project.directory)", option)
                #expect(run.status != 0 && run.complaint.contains("job.yaml:5"), "\(run)")
                #expect(run.complaint.contains("an empty value leaves a segment of the path"), "\(run)")
            }
            #expect(!FileManager.default.fileExists(atPath: "\(project.directory)/changed"))
        }
    }
}
