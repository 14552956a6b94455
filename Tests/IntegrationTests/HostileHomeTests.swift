// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests that OpenSSH's configuration files are ignored.
    @Suite(.lab, .enabled(if: getuid() == 0, "needs root, to put another home folder in place for one process"))
    struct HostileHomeTests {
        private let lab: SharedLab

        init() throws {
            self.lab = try #require(SharedLab.current)
        }

        @Test func `OpenSSH's configuration of user and system is not read, and no proxy command runs`() async throws {
            let mark = "\(self.lab.directory)/proxied"
            let hostile = """
                Match exec "touch \(mark)"
                Host *
                  ProxyCommand touch \(mark)
                  User nobody
                  Port 1
                  ForwardAgent yes
                """
            let file = try Selfheal.write(hostile, "config", in: "\(self.lab.directory)/hostile/.ssh")
            let runbook = try self.lab.runbook(
                "hostile",
                """
                  - id: restart
                    run: { targets: "[brokers[0]]", command: [env], effect: changes }
                    timeout: 20s
                """
            )
            let configuration = try self.lab.configuration("hostile")
            // The real home directory stays visible, because the program or its libraries may be in it.
            let script = """
                export HOME='\(self.lab.directory)/hostile'
                { echo "$(id -un):x:$(id -u):$(id -g)::$HOME:/bin/sh"; cat /etc/passwd; } >"$HOME.passwd"
                mount --bind "$HOME.passwd" /etc/passwd
                if [ -e /etc/ssh/ssh_config ]; then mount --bind '\(file)' /etc/ssh/ssh_config; fi
                ssh -o BatchMode=yes anywhere true </dev/null >/dev/null 2>&1
                [ -e '\(mark)' ] || exit 9
                rm '\(mark)'
                exec '\(Selfheal.path)' run '\(runbook)' --config '\(configuration)'
                """
            let words = ["--mount", "--propagation", "private", "sh", "-c", script]
            let outcome = try await Running(words, program: "/usr/bin/unshare", environment: ["SSH_CONFIG": file]).end()
            // Status 9 would mean that OpenSSH itself ignored the files, so the test proved nothing.
            #expect(outcome.status == 0, "\(outcome)")
            #expect(!FileManager.default.fileExists(atPath: mark))
        }
    }
}
