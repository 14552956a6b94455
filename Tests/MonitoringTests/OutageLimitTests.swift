// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

/// Tests that the limits on repetition and the panic threshold ask during an outage.
@Suite struct OutageLimitTests {
    /// Returns a site whose web1 has crashed again, 30 seconds after its repair.
    private static func afterSecondCrash(_ change: (inout MonitorSettings) -> Void = { _ in }) throws -> WebSite {
        var site = WebSite(try WebSite.repair(), nodes: 6, change)
        site.fail("web1")
        site.wait(.seconds(30))
        site.repair(1, "web1")
        site.fail("web1")
        site.wait(.seconds(30))
        return site
    }

    private static func withoutBrake(_ settings: inout MonitorSettings) {
        (settings.startsBeforeAsking, settings.startsBeforeRefusing) = (10, 10)
    }

    @Test func `a second crash asks at once, and status asks for an operator`() throws {
        let site = try Self.afterSecondCrash()
        #expect(site.starts == ["web1", "web1?"])
        #expect(site.question.contains("cooldown of 10m"))
        #expect(site.fixture.machine.openProblems.map(\.state) == [.needsOperator])
    }

    @Test func `the start goes on alone if the limit ends before the answer`() throws {
        var site = try Self.afterSecondCrash(Self.withoutBrake)
        site.wait(.minutes(9))
        #expect(site.withdrawals == [])
        site.wait(.minutes(1))
        #expect(site.withdrawals == ["the limit has ended, so the repair needs no approval"])
        site.cancel(2)
        #expect(site.starts == ["web1", "web1?", "web1"])
    }

    @Test func `the question stays if the second start would ask anyway`() throws {
        var site = try Self.afterSecondCrash()
        site.wait(.minutes(20))
        #expect(site.withdrawals == [] && site.starts == ["web1", "web1?"])
    }

    @Test func `after a timeout the limit waits, and the page has the command`() throws {
        var site = try Self.afterSecondCrash(Self.withoutBrake)
        site.cancel(2)
        site.wait(.minutes(9))
        #expect(site.starts == ["web1", "web1?"])
        #expect(site.fixture.notified.contains { $0.contains("To repair it now: selfheal run heal --param") })
        site.wait(.minutes(1))
        #expect(site.starts == ["web1", "web1?", "web1"])
    }

    @Test func `a denial holds for its outage, and not for the next`() throws {
        var site = try Self.afterSecondCrash(Self.withoutBrake)
        site.cancel(2, isDenied: true)
        site.wait(.minutes(30))
        #expect(site.starts == ["web1", "web1?"])
        site.serve("web1")
        site.wait(.minutes(1))
        site.fail("web1")
        site.wait(.seconds(30))
        #expect(site.starts == ["web1", "web1?", "web1"])
    }

    @Test func `a crash loop gets one question`() throws {
        var site = try Self.afterSecondCrash { $0.flapChanges = 100 }
        for round in 0..<4 {
            site.serve("web1")
            site.wait(.seconds(30))
            if round == 0 { site.cancel(2) }
            site.fail("web1")
            site.wait(.seconds(40))
        }
        #expect(site.starts == ["web1", "web1?"])
        #expect(site.needsOperator)
    }

    @Test func `a runbook has one question about a rate limit open`() throws {
        var site = WebSite(try WebSite.repair(trigger: "for: 5s, limit: 1 per 24h"), nodes: 10) {
            $0.asksIfSeveralDown = false
        }
        site.fail("web1")
        site.wait(.seconds(30))
        site.repair(1, "web1")
        for node: NodeName in ["web2", "web3"] {
            site.fail(node)
            site.wait(.seconds(30))
        }
        #expect(site.starts == ["web1", "web2?"])
        site.approve(2)
        site.repair(2, "web2")
        #expect(site.starts == ["web1", "web2?", "web3?"])
    }

    @Test func `without approvers the limit waits`() throws {
        let site = try Self.afterSecondCrash { $0.entryApprovers = [] }
        #expect(site.starts == ["web1"])
        #expect(site.fixture.notified.contains { $0.contains("selfheal run heal --param") })
    }

    @Test(arguments: ["automatic", "approve"])
    func `above the panic threshold one approval covers all nodes`(autonomy: String) throws {
        var site = WebSite(try WebSite.repair(trigger: "for: 15s", autonomy: autonomy), nodes: 4) {
            $0.concurrentRuns = 5
        }
        site.fail("web1", "web2", "web3")
        site.wait(.minutes(3))
        #expect(site.starts == ["web2?"])
        #expect(site.question.contains("the approval also allows the same repair of web1, web3"))
        #expect(!site.fixture.notified.contains { $0.contains("Trigger:") }, "\(site.fixture.notified)")
        site.approve(1)
        site.wait(.seconds(10))
        #expect(site.starts.sorted() == ["web1", "web2?", "web3"])
    }

    @Test func `an approval does not cover a node that fails later`() throws {
        var site = WebSite(try WebSite.repair(trigger: "for: 15s"), nodes: 4) { $0.concurrentRuns = 5 }
        site.fail("web1", "web2")
        site.wait(.minutes(1))
        site.fail("web3")
        site.wait(.minutes(1))
        site.approve(1)
        site.wait(.seconds(10))
        #expect(site.starts == ["web2?", "web1", "web3?"])
    }

    @Test func `held nodes are in neither part of the percentage`() throws {
        var site = WebSite(try WebSite.repair(), nodes: 4)
        let now = site.fixture.now
        let hold = Hold(nodes: ["web1", "web2"], by: "ada", reason: "idle", since: now, until: now + .minutes(60))
        site.fixture.send(.holdsChanged([hold], at: now))
        site.fail("web1", "web2", "web3")
        site.wait(.minutes(1))
        #expect(site.starts == ["web3"])
    }

    @Test func `probes that the daemon cannot send are its own problem`() throws {
        var site = WebSite(try WebSite.repair())
        site.fixture.answer(.failed(.overloaded, "no socket became free in time"), from: "web1", "web2")
        site.wait(.minutes(15))
        #expect(site.fixture.machine.openProblems.map(\.key.subject) == ["overload"])
        #expect(site.fixture.notices.map(\.severity) == [.critical])
        #expect(site.fixture.machine.health(of: "web1") == .up && site.starts == [])
        site.serve("web1")
        site.serve("web2")
        site.wait(.minutes(1))
        #expect(site.fixture.machine.openProblems.isEmpty)
    }

    @Test(arguments: ["orders", "orders-tls", "authentication refused within timeout"])
    func `the words of a failure do not decide its kind`(name: String) throws {
        var site = WebSite(try WebSite.repair())
        site.fixture.answer(.failed(.silent, "the name \(name) cannot be resolved"), from: "web1")
        site.wait(.seconds(30))
        #expect(
            site.fixture.machine.explanation(of: "web1", at: site.fixture.now)?.hasPrefix("web1 is unreachable") == true
        )
    }
}
