// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
package import Doctor
package import RunPlan
package import RunVocabulary
package import SSHClient
import SystemIO

/// Inspects the hosts of an inventory concurrently, with a timeout for each.
package struct HostInspector: Sendable {
    /// The concurrency, which both a shared `sshd` and our descriptor limit handle easily.
    private static let concurrency = 64
    /// The timeout for one host, including name resolution and connecting.
    private static let each = Milliseconds.seconds(15)
    private static let connecting = Duration.seconds(7)
    /// The output limit, which protects against verbose logins.
    private static let outputLimit = 64 << 10

    private let client: SSHClient
    /// The timeout for all hosts together.
    private let limit: Milliseconds
    private let clock = SystemWallClock()

    package init(client: SSHClient, limit: Milliseconds) {
        self.client = client
        self.limit = limit
    }

    /// Inspects the nodes.
    ///
    /// `family` is the store's subdirectory for receipts, if its engine has run before.
    package func visit(_ nodes: [Node], family: String?) async -> [HostFacts] {
        let start = self.clock.now
        return await withTaskGroup(of: (Int, HostFacts).self) { group in
            var facts: [HostFacts?] = nodes.map { _ in nil }
            for (index, node) in nodes.enumerated() {
                if index >= Self.concurrency, let (done, fact) = await group.next() {
                    facts[done] = fact
                }
                group.addTask {
                    var facts = await self.visit(node, family: family, since: start)
                    facts.certificatesWithoutPrincipals = self.certificatesWithoutPrincipals(onTheWayTo: node)
                    return (index, facts)
                }
            }
            for await (done, fact) in group {
                facts[done] = fact
            }
            return facts.compactMap { $0 }
        }
    }

    private func certificatesWithoutPrincipals(onTheWayTo node: Node) -> [String] {
        guard node.ssh?.knownHosts != nil || node.ssh?.jumps != nil, let host = try? SSHHosts().host(of: node) else {
            return []
        }
        return (host.jumps + [host]).filter(self.client.hasCertificateWithoutPrincipals).map(\.label)
    }

    private func visit(_ node: Node, family: String?, since start: Instant) async -> HostFacts {
        guard node.ssh != nil else {
            return HostFacts(node: node.name.text, visit: .noAccess)
        }
        let left = Milliseconds(self.limit.count - self.clock.now.elapsed(since: start).count)
        guard left > .zero else {
            return HostFacts(node: node.name.text, visit: .notAsked(self.limit))
        }
        let time = min(left, Self.each)
        let begun = self.clock.now
        // Service commands run as the login user even where everything else runs behind sudo.
        let hasBecome = node.ssh?.become != nil
        let login = await self.ask(
            node.becoming(BecomeChoice.none),
            family: family,
            readsData: !hasBecome,
            within: time
        )
        guard hasBecome, case .answered(let answer) = login else {
            return HostFacts(node: node.name.text, visit: login)
        }
        let rest = Milliseconds(max(time.count - self.clock.now.elapsed(since: begun).count, 1))
        let other = await self.ask(node, family: family, readsData: true, within: rest)
        guard case .answered(var otherAnswer) = other else {
            return HostFacts(node: node.name.text, visit: other)
        }
        otherAnswer.shell = answer.shell
        let visits = [HostFacts.Visit.answered(otherAnswer), login].map { HostFacts(node: node.name.text, visit: $0) }
        return visits.first { HostFinding($0).grade == .wrong } ?? visits[0]
    }

    /// Examines the host as the node's `become` user; with `readsData`, that user must be able to read ZooKeeper's data.
    private func ask(
        _ node: Node,
        family: String?,
        readsData: Bool,
        within time: Milliseconds
    ) async -> HostFacts.Visit {
        let host: SSHHost
        do throws(SSHHosts.Problem) {
            host = try SSHHosts().host(of: node)
        } catch {
            return .stopped(at: .name, passed: [], detail: error.message)
        }
        let place: ReceiptCommandRunner.Place
        do {
            place = try ReceiptCommandRunner.Place(of: node, family: family, through: self.client)
        } catch {
            return .stopped(at: .receipts, passed: [], detail: error.message)
        }
        let directories = [node.dataDir, node.logDir].compactMap { $0 }.flatMap { [$0, "\($0)/version-2"] }
        let question = HostInspection(
            store: place.store,
            nonce: Nonce.fresh(),
            directories: readsData ? directories : []
        )
        var reached = host
        reached.connectTimeout = min(Self.connecting, time.duration)
        let before = self.clock.now
        do throws(SSHError) {
            let transport = SSHTransport(client: self.client, host: reached, sudoPassword: node.sudoPassword)
            let result = try await transport.result(
                of: question.script,
                timeout: time.duration,
                keeping: Self.outputLimit
            )
            return self.read(result, question, before, at: place, as: node.ssh?.become)
        } catch {
            return .stopped(
                at: error.code.check,
                passed: error.code.passed(throughJump: !host.jumps.isEmpty),
                detail: error.message
            )
        }
    }

    private func read(
        _ result: SSHCommandResult,
        _ question: HostInspection,
        _ before: Instant,
        at place: ReceiptCommandRunner.Place,
        as become: Become?
    ) -> HostFacts.Visit {
        let after = self.clock.now
        guard let portrait = question.answer(result.standardOutput) else {
            let failure = LoginFailure(
                status: result.exitStatus,
                output: result.standardOutput,
                errors: result.standardError
            )
            let detail = failure.refusalToBecome(at: place) ?? failure.description
            return .stopped(at: .shell, passed: HostCheck.shell.earlier, detail: detail)
        }
        // The host read its clock between these two times, and reports whole seconds.
        let middle = Double(before.milliseconds + after.milliseconds) / 2_000
        var answer = HostAnswer(
            shell: portrait.shell,
            refusal: portrait.refusal.map { HostRefusal($0.check, $0.description) },
            directory: portrait.directory,
            nearest: portrait.nearest,
            isWritable: portrait.isWritable,
            freeKibibytes: portrait.freeKibibytes,
            secondsAhead: portrait.secondsSinceEpoch.map { Double($0) + 0.5 - middle },
            secondsUncertainty: 0.5 + Double(after.elapsed(since: before).count) / 2_000,
            took: after.elapsed(since: before)
        )
        (answer.user, answer.receipts) = (become?.user, become?.receipts)
        answer.unreadableDirectory = portrait.unreadableDirectory
        return .answered(answer)
    }
}

extension ReceiptRefusal {
    fileprivate var check: HostCheck {
        switch self {
        case .loginFailed: .shell
        case .unsupportedHost: .needs
        case .olderTerm, .budgetSpent, .sealed, .anotherStore, .storeUnwritable, .noWorkingDirectory, .notLaunched:
            .receipts
        }
    }
}

extension SSHError.Code {
    /// The check during which the error occurred.
    fileprivate var check: HostCheck {
        switch self {
        case .invalidHost, .nameNotFound, .timedOut(.resolve): .name
        case .unreachable, .connectionRefused, .overloaded, .cancelled, .shutDown: .tcp
        case .timedOut(.queue), .timedOut(.connect): .tcp
        case .unknownHostKey, .changedHostKey, .hostKeyTypeNotPinned, .revokedHostKey, .knownHostsUnusable: .key
        case .handshakeFailed, .timedOut(.handshake): .key
        case .authenticationRefused, .keyFileUnreadable, .agentUnavailable, .timedOut(.authenticate): .login
        case .invalidCommand, .connectionLost, .channelRefused, .timedOut(.open), .timedOut(.command): .shell
        }
    }
    /// Returns the checks that passed before the error.
    ///
    /// Problems with our own keys are found after name resolution and before anything is sent. Behind a jump host, the
    /// jump host resolves the name.
    fileprivate func passed(throughJump: Bool) -> [HostCheck] {
        switch self {
        case .unknownHostKey: []
        case .knownHostsUnusable, .keyFileUnreadable, .agentUnavailable: throughJump ? [] : [.name]
        default: self.check.earlier
        }
    }
}
