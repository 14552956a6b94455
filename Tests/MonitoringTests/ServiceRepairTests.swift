// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ProblemTracking
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

@testable import Monitoring

/// Tests when the built-in `repair_service` starts alone.
@Suite struct ServiceRepairTests {
    private static func text() throws -> String {
        let tests = URL(filePath: #filePath).deletingLastPathComponent()
        return try String(contentsOf: tests.appending(path: "../../runbooks/repair_service.yaml"), encoding: .utf8)
    }

    private static func site(nodes: Int = 3, isStateless: Bool = true, isAllowed: Bool = true) throws -> WebSite {
        WebSite(try PlanFixture.plan(self.text()), nodes: nodes, isStateless: isStateless) {
            $0.repairsUnattended = isAllowed
        }
    }

    @Test func `a healthy site stays quiet`() throws {
        var site = try Self.site()
        site.wait(.minutes(15))
        #expect(site.starts == [] && site.fixture.notices.isEmpty)
    }

    @Test(arguments: [(true, true, "web1"), (false, true, "web1?"), (true, false, "web1?")])
    func `a crash is repaired alone only where that is allowed`(
        isStateless: Bool,
        isAllowed: Bool,
        start: String
    ) throws {
        var site = try Self.site(isStateless: isStateless, isAllowed: isAllowed)
        site.fail("web1")
        site.wait(.seconds(30))
        #expect(site.starts == [start])
        #expect(site.question.contains("the role 'web' is not declared stateless") == !isStateless)
    }

    @Test func `a crashed pair is started alone, and the second while the first settles`() throws {
        var site = try Self.site(nodes: 2)
        site.fail("web1", "web2")
        site.wait(.seconds(30))
        #expect(site.starts.count == 1)
        site.fixture.send(.runYields(site.fixture.run(1), locks: ["repair_service"], at: site.fixture.now))
        #expect(site.starts.sorted() == ["web1", "web2"])
    }

    @Test(arguments: [
        (ServiceState.stopped, "was stopped"), (.startLimit, "keeps crashing"), (.missing, "not installed"),
    ])
    func `any other end of the process asks`(state: ServiceState, words: String) throws {
        var site = try Self.site()
        site.fail("web1", as: state)
        site.wait(.seconds(30))
        #expect(site.starts == ["web1?"])
        #expect(site.question.contains(words))
    }

    @Test func `a service manager that does not answer asks after half a minute`() throws {
        var site = try Self.site()
        site.fail("web1")
        site.fixture.services = [:]
        site.wait(.seconds(30))
        #expect(site.starts == [])
        site.wait(.seconds(40))
        #expect(site.starts == ["web1?"])
    }

    @Test func `a young process gets its start time`() throws {
        var site = try Self.site()
        site.fail("web1", as: .running)
        site.wait(.seconds(290))
        #expect(site.starts == [])
        site.wait(.seconds(30))
        #expect(site.starts == ["web1?"])
    }

    @Test func `a process that has served and hangs is called hung, and is restarted alone`() throws {
        var site = try Self.site()
        site.hang("web1")
        site.wait(.minutes(1))
        #expect(site.starts == ["web1"])
        #expect(site.fixture.machine.health(of: "web1") == .unknown)
        #expect(site.fixture.machine.explanation(of: "web1", at: site.fixture.now)?.hasPrefix("web1 is hung") == true)
    }

    @Test func `a hung process whose queue of connections fills up is still restarted`() throws {
        var site = try Self.site()
        site.hang("web1")
        site.wait(.seconds(10))
        site.silence("web1", isHostUp: true)
        site.wait(.seconds(90))
        #expect(site.starts == ["web1"])
    }

    @Test(arguments: [true, false])
    func `a node that accepts no connection asks only if its process runs`(isHostUp: Bool) throws {
        var site = try Self.site()
        site.silence("web1", isHostUp: isHostUp)
        site.wait(.minutes(2))
        #expect(site.starts == (isHostUp ? ["web1?"] : []))
        #expect(site.question.contains("firewall") == isHostUp)
    }

    @Test func `a hung node whose host dies is called unreachable`() throws {
        var site = try Self.site(isAllowed: false)
        site.hang("web1")
        site.wait(.minutes(1))
        site.silence("web1", isHostUp: false)
        site.wait(.minutes(1))
        let explanation = site.fixture.machine.explanation(of: "web1", at: site.fixture.now)
        #expect(explanation?.hasPrefix("web1 is unreachable") == true)
    }

    @Test func `a node that is left drained does not count as serving`() throws {
        var site = try Self.site(nodes: 2)
        var drain = Hold(nodes: ["web2"], by: "ada", reason: "deploy", since: site.fixture.now, until: site.fixture.now)
        drain.isDrain = true
        site.fixture.send(.holdsChanged([drain], at: site.fixture.now))
        site.hang("web1")
        site.wait(.minutes(1))
        #expect(site.starts == ["web1?"])
        #expect(site.question.contains("no other node of its role serves"))
    }

    @Test func `a site's own runbook with the same name gets no evidence`() throws {
        let plan = try PlanFixture.plan(Self.text().replacing("has_service: true", with: "role: web"))
        var site = WebSite(plan) { $0.repairsUnattended = true }
        site.fail("web1")
        site.wait(.seconds(30))
        #expect(site.starts == ["web1?"])
    }

    @Test func `one approval does not cover a service that was stopped`() throws {
        var site = try Self.site(isAllowed: false)
        site.fail("web3", as: .stopped)
        site.wait(.seconds(30))
        site.fail("web1", "web2")
        site.wait(.minutes(1))
        #expect(site.question.contains("also allows the same repair of web"))
        #expect(site.question.split(separator: "same repair of").last?.prefix(12).contains("web3") == false)
    }

    @Test func `a question of the previous daemon is asked again if the service is stopped`() throws {
        var site = try Self.site(isAllowed: false)
        site.hang("web1")
        site.wait(.minutes(1))
        site.restartDaemon()
        site.wait(.minutes(1))
        #expect(site.withdrawals == [])
        site.fail("web1", as: .stopped)
        site.wait(.minutes(1))
        #expect(site.withdrawals == ["its service has been stopped since the question was asked"])
    }

    @Test func `a hang asks if the process has never served`() throws {
        var site = try Self.site()
        site.hang("web1", isNewProcess: true)
        site.wait(.minutes(6))
        #expect(site.starts == ["web1?"])
        #expect(site.question.contains("has not been seen to serve"))
    }

    @Test(arguments: [1, 10])
    func `a hang asks if no other node serves, or another hangs`(nodes: Int) throws {
        var site = try Self.site(nodes: nodes)
        site.hang("web1")
        if nodes > 1 { site.hang("web2") }
        site.wait(.minutes(1))
        #expect(site.starts.sorted() == (nodes == 1 ? ["web1?"] : ["web1?", "web2?"]))
    }

    @Test func `a mass timeout restarts nothing, and pages as a hang`() throws {
        var site = try Self.site()
        site.hang("web1", "web2", "web3")
        site.wait(.minutes(30))
        #expect(site.starts == [])
        #expect(site.fixture.notified.contains { $0.contains("3 of 3 nodes are hung") })
    }

    @Test(arguments: [(3, true), (3, false), (4, true)])
    func `a mass hang pages once as lost service, and advises no restart`(nodes: Int, isHostUp: Bool) throws {
        var site = try Self.site(nodes: nodes)
        site.hang("web1", "web2", "web3")
        if !isHostUp { site.silence("web3", isHostUp: false) }
        site.wait(.seconds(90))
        let harm = nodes == 3 ? "the role web has no serving node" : "most nodes do not answer"
        #expect(site.fixture.notices.map(\.title) == ["\(harm): web1, web2, web3 are not serving"])
        #expect(site.fixture.notices.map(\.severity) == [.critical])
        #expect(site.needsOperator && site.fixture.machine.openProblems.allSatisfy { $0.repair == nil })
        site.wait(.minutes(30))
        #expect(site.fixture.notified.count == 1, "\(site.fixture.notified)")
        #expect(!site.fixture.notified.contains { $0.contains("selfheal run") || $0.contains("own network") })
    }

    @Test(arguments: [(3, "hang"), (4, "hang"), (3, "stop")])
    func `a restart of the daemon does not page again for the same lost service`(nodes: Int, fault: String) throws {
        var site = try Self.site(nodes: nodes, isAllowed: false)
        if fault == "hang" {
            site.hang("web1", "web2", "web3")
        } else {
            site.fail("web1", "web2", "web3", as: .stopped)
        }
        site.wait(.minutes(3))
        #expect(site.fixture.notices.contains { $0.severity == .critical && $0.escalation != nil })
        site.restartDaemon()
        site.wait(.minutes(5))
        #expect(site.fixture.notices.allSatisfy { $0.escalation == nil }, "\(site.fixture.notified)")
        #expect(site.needsOperator)
    }

    @Test(arguments: [false, true], [false, true])
    func `the end of a mass hang pages no one`(restartsDaemon: Bool, restartsServices: Bool) throws {
        for delay in 0..<10 {
            var site = try Self.site()
            site.hang("web1", "web2", "web3")
            site.wait(.minutes(2))
            if restartsDaemon { site.restartDaemon() }
            site.wait(.seconds(120) + .seconds(1) * delay)
            let known = site.fixture.notices.count
            if restartsServices {
                site.fail("web1", "web2", "web3", as: .running)
                site.wait(.seconds(10))
            }
            for node: NodeName in ["web1", "web2", "web3"] { site.serve(node) }
            site.wait(.minutes(2))
            let later = site.fixture.notices.dropFirst(known)
            #expect(later.allSatisfy { $0.severity == .info }, "\(delay): \(later.map(\.message))")
            #expect(site.starts == [] && site.fixture.resolved.count == 1 && site.fixture.machine.openProblems.isEmpty)
        }
    }

    @Test func `a service that returns after a restart of the daemon pages when it is lost again`() throws {
        var site = try Self.site(isAllowed: false)
        site.hang("web1", "web2", "web3")
        site.wait(.minutes(2))
        site.restartDaemon()
        site.wait(.minutes(1))
        site.serve("web1")
        site.wait(.minutes(2))
        let known = site.fixture.notices.count
        site.hang("web1")
        site.wait(.minutes(2))
        #expect(site.fixture.notices.dropFirst(known).contains { $0.severity == .critical && $0.escalation != nil })
    }

    @Test func `a doubt about the network after a restart of the daemon joins the open alert`() throws {
        var site = try Self.site()
        site.hang("web1", "web2", "web3")
        site.wait(.minutes(2))
        let incident = try #require(site.fixture.notices.first?.incident)
        site.restartDaemon()
        for node: NodeName in ["web1", "web2", "web3"] { site.silence(node, isHostUp: false) }
        site.wait(.minutes(3))
        #expect(site.fixture.notified.contains { $0.contains("own network") })
        #expect(site.fixture.notices.allSatisfy { $0.incident == incident && $0.escalation?.worsening == nil })
    }

    @Test(arguments: ["", "04:02:44 ERROR an old fault | "])
    func `the question after a second crash quotes the line that both crashes have logged`(old: String) throws {
        var site = try Self.site()
        for number in 1...2 {
            site.fail("web1")
            site.fixture.services["web1"]?["cause"] = .string(
                "the service 'app' crashed (exit status 1); its log ends: \(old)listening | cannot parse order 991"
            )
            site.wait(.seconds(40))
            if number == 1 { site.repair(1, "web1") }
        }
        #expect(site.starts == ["web1", "web1?"])
        #expect(site.question.contains("its log ends: listening | cannot parse order 991"), "\(site.question)")
    }

    @Test func `the page after a denial quotes it once`() throws {
        var site = try Self.site()
        site.fail("web1", as: .stopped)
        site.wait(.seconds(40))
        site.cancel(1, isDenied: true)
        site.wait(.minutes(15))
        #expect(
            site.fixture.notified.map { $0.ranges(of: "ended as cancelled").count } == [1],
            "\(site.fixture.notified)"
        )
    }

    @Test func `a question is asked again if the service is stopped meanwhile`() throws {
        var site = try Self.site(isAllowed: false)
        site.hang("web1")
        site.wait(.minutes(1))
        site.fail("web1", as: .stopped)
        site.wait(.minutes(1))
        #expect(site.withdrawals.count == 1)
        site.cancel(1)
        site.wait(.seconds(10))
        #expect(site.starts == ["web1?", "web1?"])
        #expect(site.question.contains("was stopped"))
    }
}
