// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Writes files through a real sshd.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct FileStepTests {
    private static func withHost(_ body: (ServiceHost) async throws -> Void) async throws {
        let host = try await ServiceHost()
        defer { host.stop() }
        try await host.add("web1", role: "web", port: 1, command: ["true"])
        try host.configure()
        _ = try await self.shell("mkdir etc && printf 'a\\npassword=ancient\\nz\\n' >etc/x && chmod 604 etc/x", host)
        try await body(host)
    }

    private static func shell(_ script: String, _ host: ServiceHost) async throws -> String {
        try await Running(["-c", "cd \(host.directory) && \(script)"], program: "/bin/sh").end().output
    }

    /// Runs steps in which `ETC` stands for the directory with the file `x`.
    private static func run(_ steps: String, _ host: ServiceHost, _ more: String...) async throws -> Selfheal.Outcome {
        let text = "runbook: write\ntargets: { web: { role: web } }\nsteps:\n\(steps)\n"
        _ = try Selfheal.write(text.replacing("ETC", with: "\(host.directory)/etc"), "write.yaml", in: host.directory)
        let words = host.project.arguments(["run", "write.yaml"] + more)
        return try await Selfheal.run(words, environment: ["HOME": host.home, "TOKEN": "hunter-two"])
    }

    @Test(arguments: ["targets: web", "local: true"])
    func `a file is previewed and replaced, keeps its owner and mode, and changes only once`(place: String) async throws
    {
        try await Self.withHost { host in
            let owner = try await Self.shell("chown 1:2 etc/x; stat -c %u:%g etc/x", host)
            let steps = """
                  - { id: config, file: { \(place), path: ETC/x, content: "a\\n$HOME 'é'\\nz" } }
                  - { when: steps.config.outputs.changed, run: { targets: web, service: web, do: restart } }
                """
            let dry = try await Self.run(steps, host, "--dry-run", "--expressions")
            let diff = "@@ -1,3 +1,3 @@\n a\n-password=***\n-z\n+$HOME 'é'\n+z\n\\ No newline at end of file\n"
            #expect(dry.output.contains("write \(host.directory)/etc/x") && dry.output.contains(diff), "\(dry)")
            #expect(host.text(of: "etc/x") == "a\npassword=ancient\nz\n")
            let plan = try await host.project.run("plan", "write.yaml")
            #expect(plan.output.contains("| $HOME 'é'") && !(plan.output + dry.output).contains("FILE_"), "\(plan)")
            for _ in 1...2 {
                let run = try await Self.run(steps, host)
                #expect(run.status == 0 && !run.description.contains("script"), "\(run)")
                #expect(host.text(of: "etc/x") == "a\n$HOME 'é'\nz" && host.ledger == ["restart web1"])
            }
            let state = try await Self.shell(
                "stat -c %u:%g etc/x; stat -c %a etc/x home/.selfheal/files; ls -A etc",
                host
            )
            #expect(state == owner + "604\n700\nx\n")
            #expect(dry.output.contains("(restarts, "), "\(dry)")
            let again = try await Self.run(steps, host, "--dry-run", "--expressions").output
            #expect(again.contains("would not change") && !again.contains("(restarts, "), "\(again)")
        }
    }

    @Test func `a write and its undo keep the extended attributes`() async throws {
        try await Self.withHost { host in
            _ = try await Self.shell(#"python3 -c 'import os; os.setxattr("etc/x", "user.label", b"kept")'"#, host)
            _ = try Selfheal.write(
                "import os\nprint(open('etc/x').read(1), os.getxattr('etc/x', 'user.label').decode())\n",
                "read.py",
                in: host.directory
            )
            let steps = """
                  - file: { targets: web, path: ETC/x, content: new }
                  - run: { targets: web, script: "cd ETC/..; python3 read.py >seen; exit 1", effect: changes }
                on_failure: undo
                """
            let undone = try await Self.run(steps, host)
            #expect(host.text(of: "seen") == "n kept\n", "\(undone)")
            #expect(try await Self.shell("python3 read.py", host) == "a kept\n")
        }
    }

    @Test func `the undo restores a file and removes a new one, but not one that has changed since`() async throws {
        try await Self.withHost { host in
            func steps(_ script: String) -> String {
                """
                  - file: { targets: web, path: ETC/x, content: new, mode: "0440" }
                  - file: { targets: web, path: ETC/with space, content: "" }
                  - run: { targets: web, script: "cd ETC; \(script); exit 1", effect: changes }
                on_failure: undo
                """
            }
            let undone = try await Self.run(steps("stat -c '%a %s' * >../seen"), host)
            #expect(host.text(of: "seen") == "644 0\n440 3\n", "\(undone)")
            #expect(
                try await Self.shell("ls -A etc; stat -c %a etc/x; cat etc/x", host)
                    == "x\n604\na\npassword=ancient\nz\n"
            )
            let refused = try await Self.run(steps("rm -f x; echo edited >x"), host)
            #expect(refused.description.contains("has changed since it was written"), "\(refused)")
            #expect(host.text(of: "etc/x") == "edited\n")
        }
    }

    @Test(arguments: [("link", "symbolic link"), ("none/x", "does not exist"), ("directory", "not a regular file")])
    func `only a regular file in an existing directory is written`(path: String, reason: String) async throws {
        try await Self.withHost { host in
            _ = try await Self.shell("ln -s x etc/link; mkdir etc/directory", host)
            let steps = "  - file: { targets: web, path: ETC/\(path), content: new }"
            let (dry, run) = (
                try await Self.run(steps, host, "--dry-run", "--expressions"), try await Self.run(steps, host)
            )
            #expect(dry.output.contains("no diff for") && dry.output.contains(reason), "\(dry)")
            #expect(dry.output.contains("it would fail on web1"), "\(dry)")
            #expect(run.status != 0 && run.description.contains(reason), "\(run)")
            #expect(try await Self.shell("ls -AF etc; head -n1 etc/x", host) == "directory/\nlink@\nx\na\n")
        }
    }

    @Test func `a secret reaches the file only, and the diff hides the lines that it replaces`() async throws {
        try await Self.withHost { host in
            let steps = """
                  - file: { targets: web, path: ETC/x, content: "a\\npassword=${{ parameters.token }}\\nz\\n" }
                  - file: { targets: web, path: ETC/new, content: "${{ parameters.token }}" }
                parameters: { token: { type: secret } }
                """
            let dry = try await Self.run(steps, host, "--param", "token=${TOKEN}", "--dry-run", "--expressions")
            #expect(dry.output.contains(" a\n-<hidden>\n+password=<secret>\n z\n"), "\(dry)")
            let run = try await Self.run(steps, host, "--param", "token=${TOKEN}")
            #expect(run.status == 0 && "\(dry)\(run)".firstMatch(of: /hunter|ancient/) == nil, "\(run)")
            #expect(host.text(of: "etc/x") == "a\npassword=hunter-two\nz\n")
            #expect(
                try await Self.shell("grep -rl hunter-two . | sort; stat -c %a etc/new", host)
                    == "./etc/new\n./etc/x\n600\n"
            )
        }
    }

    @Test func `a long diff is cut, and a large or binary file has none`() async throws {
        try await Self.withHost { host in
            _ = try await Self.shell("seq 300 >etc/long; seq 99999 >etc/large; printf 'a\\0' >etc/binary", host)
            let steps = ["long", "large", "binary"].map { "  - file: { targets: web, path: ETC/\($0), content: '' }" }
            let dry = try await Self.run(steps.joined(separator: "\n"), host, "--dry-run", "--expressions")
            for text in ["@@ -1,300 +0,0 @@\n-1\n", "-200\n… 100 more lines", "larger than 256 KiB", "not UTF-8 text"] {
                #expect(dry.output.contains(text), "\(dry)")
            }
        }
    }
}
