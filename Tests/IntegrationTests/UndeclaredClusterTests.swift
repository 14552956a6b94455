// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Tests a project whose nodes are all under `clusters`.
@Suite struct UndeclaredClusterTests {
    private let project: Project

    init() async throws {
        let project = try Project([
            "selfheal.yaml": "include: [east.yaml, west.yaml]\nwatch: { manual: [job.yaml] }",
            "east.ini": "[web]\neast1 ansible_host=127.0.0.1", "west.ini": "[web]\nwest1 ansible_host=127.0.0.2",
            "known_hosts": "",
        ])
        for name in ["east", "west"] {
            let path = "\(project.directory)/\(name)"
            let imported = try await Selfheal.run(
                "inventory",
                "import",
                "\(path).ini",
                "--cluster",
                name,
                "--output",
                "\(path).yaml",
                "--identity-file",
                "key"
            )
            try #require(imported.status == 0, "\(imported)")
        }
        func step(_ name: String) -> String {
            "{ run: { local: true, command: [touch, '\(project.directory)/ran-\(name)'], effect: changes } }"
        }
        let loop = "{ for_each: { as: server, in: web }, steps: [\(step("${{ server.name }}"))] }"
        _ = try Selfheal.write("runbook: job\nsteps: [\(step("job"))]", "job.yaml", in: project.directory)
        _ = try Selfheal.write(
            "runbook: deploy\ntargets: { web: { role: web } }\nsteps: [\(loop)]",
            "deploy.yaml",
            in: project.directory
        )
        self.project = project
    }

    private func marks() throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: self.project.directory).filter { $0.hasPrefix("ran-") }
    }

    @Test func `a run with targets needs its cluster`() async throws {
        for words in [["run"], ["run", "--dry-run"], ["run", "--cluster", "default"], ["plan"]] {
            let refused = try await Running(self.project.arguments(words + ["deploy.yaml"])).end()
            #expect(refused.status == 2 && refused.complaint.contains("one of east, west"), "\(refused)")
        }
        let run = try await self.project.run("run", "deploy.yaml", "--cluster", "west")
        #expect(try self.marks() == ["ran-west1"], "\(run)")
    }

    @Test func `a job without targets belongs to the only cluster that lists it`() async throws {
        let text = "include: [east.yaml, west.yaml]\nclusters: { east: { watch: { manual: [job.yaml] } } }"
        _ = try Selfheal.write(text, "selfheal.yaml", in: self.project.directory)
        #expect(try await self.project.run("freeze", "--cluster", "west", "--reason", "audit").status == 0)
        let run = try await self.project.run("run", "job")
        #expect(try self.marks() == ["ran-job"], "\(run)")
    }

    @Test func `a job without targets runs unless a declared cluster is frozen`() async throws {
        #expect(try await self.project.run("freeze", "--cluster", "west", "--reason", "audit").status == 0)
        let preview = try await self.project.run("run", "job.yaml", "--dry-run")
        #expect(preview.status == 0 && preview.output.contains("'selfheal unfreeze --cluster west'"), "\(preview)")
        let frozen = try await Running(self.project.arguments(["run", "job.yaml"])).cancelledWhenFrozen()
        #expect(try self.marks().isEmpty && frozen.status != 0, "\(frozen)")
        #expect(try await self.project.run("unfreeze", "--cluster", "west").status == 0)
        let run = try await self.project.run("run", "job.yaml")
        #expect(try self.marks() == ["ran-job"], "\(run)")
    }
}
