// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import RunVocabulary
import Testing

@Suite struct HostFindingTests {
    private func finding(_ change: (inout HostAnswer) -> Void = { _ in }) -> HostFinding {
        var answer = HostAnswer(
            shell: "/bin/bash",
            directory: "/root/.selfheal/effects",
            nearest: "/root",
            isWritable: true,
            freeKibibytes: 20 << 20,
            secondsAhead: 0.3,
            secondsUncertainty: 0.6,
            took: Milliseconds(40)
        )
        change(&answer)
        return HostFinding(HostFacts(node: "zk1", visit: .answered(answer)))
    }

    @Test func `a healthy host has no findings`() {
        let host = self.finding()
        #expect(host.grade == .fine && host.findings.isEmpty)
        #expect(
            HostCheck.allCases.map { host.marks[$0]?.word } == [
                "ok", "ok", "ok", "ok", "bash", "ok", "not yet", "20 GiB", "ok",
            ]
        )
    }

    @Test func `checks that did not run are not reported`() {
        let message = "the key file 'id' for zk1 (10.0.0.1:22) cannot be opened: No such file; name the right one"
        let host = HostFinding(HostFacts(node: "zk1", visit: .stopped(at: .login, passed: [.name], detail: message)))
        #expect(HostCheck.allCases.prefix(4).map { host.marks[$0]?.word } == ["ok", nil, nil, "NO"])
        #expect(host.findings.map(\.remedy) == ["name the right one"])
    }

    @Test func `checks before the failing one pass, and later ones are not reported`() {
        let message = "zk1 (10.0.0.1:22) presented another host key; compare with its console"
        let host = HostFinding(
            HostFacts(node: "zk1", visit: .stopped(at: .key, passed: HostCheck.key.earlier, detail: message))
        )
        #expect(host.marks[.name]?.word == "ok" && host.marks[.tcp]?.word == "ok")
        #expect(host.marks[.key]?.grade == .wrong)
        #expect(host.marks[.login] == nil && host.marks[.clock] == nil)
        #expect(
            host.findings == [
                Finding(
                    "zk1",
                    .wrong,
                    "zk1 (10.0.0.1:22) presented another host key",
                    remedy: "compare with its console"
                )
            ]
        )
    }

    @Test func `an unsupported shell fails the shell check, and a missing setsid the next check`() {
        let shell = self.finding {
            $0.refusal = HostRefusal(.shell, "the login shell '/usr/bin/fish' is no POSIX shell; give it sh")
        }
        #expect(shell.marks[.shell]?.grade == .wrong && shell.marks[.needs] == nil && shell.grade == .wrong)
        let setsid = self.finding {
            $0.refusal = HostRefusal(.needs, "the host cannot store receipts: setsid is not installed")
        }
        #expect(setsid.marks[.shell]?.word == "bash" && setsid.marks[.needs]?.grade == .wrong)
        #expect(setsid.marks[.receipts] == nil)
    }

    @Test func `a directory that cannot be written or created is reported with its path`() throws {
        let host = self.finding { $0.isWritable = false }
        #expect(host.marks[.receipts]?.grade == .wrong)
        #expect(try #require(host.findings.first).detail.contains("/root is not a writable directory"))
        #expect(host.findings.first?.remedy?.contains("make /root/.selfheal/effects a directory that") == true)
    }

    @Test func `low disk space is a problem, and unknown disk space is reported as unknown`() {
        #expect(self.finding { $0.freeKibibytes = 1_024 }.grade == .wrong)
        #expect(self.finding { $0.freeKibibytes = nil }.grade == .unknown)
        #expect(self.finding { $0.freeKibibytes = HostLimits.minFreeKibibytes }.grade == .fine)
    }

    @Test(arguments: [3_600.0, -3_600.0, 11.0]) func `definite clock skew is a problem`(seconds: Double) {
        #expect(self.finding { $0.secondsAhead = seconds }.marks[.clock]?.grade == .wrong)
    }

    @Test func `a slow response is not mistaken for clock skew`() {
        let host = self.finding {
            $0.secondsAhead = 12
            $0.secondsUncertainty = 5
        }
        #expect(host.grade == .fine)
        #expect(self.finding { $0.secondsAhead = nil }.grade == .unknown)
    }

    @Test func `a node that is only probed is not a problem`() {
        #expect(HostFinding(HostFacts(node: "x", visit: .noAccess)).grade == .note)
        let late = HostFinding(HostFacts(node: "x", visit: .notAsked(.seconds(60))))
        #expect(late.grade == .unknown && late.findings.first?.detail == "not checked: the timeout of 1m expired")
    }

    @Test func `byte counts are formatted for a table`() {
        #expect(ByteCount.text(0) == "0 B")
        #expect(ByteCount.text(9_000) == "9000 B")
        #expect(ByteCount.text(64 << 20) == "64 MiB")
        #expect(ByteCount.text(3 << 40) == "3072 GiB")
    }
}
