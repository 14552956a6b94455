// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunPorts
import RunVocabulary

/// What no runbook can switch off: it stands between an act and the world, whether that is a command or a request.
protocol Safeguard: Sendable {
    /// Lets `body` send the act, or reports it as not sent, with the reason.
    func send(_ act: Act, by body: () async -> CommandReport) async -> CommandReport
}

extension ArraySlice<any Safeguard> {
    /// Through one after the other.
    fileprivate func send(_ act: Act, by body: () async -> CommandReport) async -> CommandReport {
        guard let first = self.first else {
            return await body()
        }
        return await first.send(act) { await self.dropFirst().send(act, by: body) }
    }
}

struct GuardedCommands: CommandRunner {
    let base: any CommandRunner
    let safeguards: [any Safeguard]

    func run(
        _ act: Act,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        await self.safeguards[...].send(act) { await self.base.run(act, on: node, onOutput: onOutput) }
    }

    func inquire(_ act: Act, on node: Node?) async -> CommandReport {
        await self.base.inquire(act, on: node)
    }

    func stop(_ effect: EffectID) async {
        await self.base.stop(effect)
    }
}

struct GuardedRequests: RequestRunner {
    let base: any RequestRunner
    let safeguards: [any Safeguard]

    func send(_ act: Act) async -> CommandReport {
        await self.safeguards[...].send(act) { await self.base.send(act) }
    }

    /// To find out what became of a request is to send it again, and may be to send it for the first time.
    func inquire(_ act: Act) async -> CommandReport {
        guard act.repeating != .never else {
            return await self.base.inquire(act)
        }
        let report = await self.safeguards[...].send(act) { await self.base.inquire(act) }
        guard case .notSent(let reason) = report.ending else {
            return report
        }
        return CommandReport(
            .inDoubt(reason: "it was being sent when the engine ended, and is not sent again: \(reason)")
        )
    }

    func stop(_ effect: EffectID) async -> Bool {
        await self.base.stop(effect)
    }
}

extension Act {
    /// What counts as changed by it; nothing for what only reads, and for commands on the engine's own machine.
    ///
    /// A request changes the node that it is sent to. A host that is no node of the inventory is a target all the same, and counts by its name.
    func changedTarget(in inventory: Inventory) -> NodeName? {
        guard self.effectClass.changesTheWorld else {
            return nil
        }
        guard case .request(let request) = self.command else {
            return self.target
        }
        return self.changedNodes(in: inventory).first?.name ?? NodeName(request.host)
    }

    /// The same as nodes; of those that share the host of a request one of each kind, for nobody can tell which is meant.
    func changedNodes(in inventory: Inventory) -> [Node] {
        guard case .request(let request) = self.command else {
            return self.changedTarget(in: inventory).flatMap { inventory[$0] }.map { [$0] } ?? []
        }
        var kinds: Set<[String]> = []
        let host = request.host
        let nodes = inventory.nodes.filter { $0.host.lowercased() == host && kinds.insert($0.roles).inserted }
        return self.effectClass.changesTheWorld ? nodes : []
    }
}

extension Act.Request {
    /// The host in the address, without user, port and brackets.
    fileprivate var host: String {
        let afterScheme = self.url.firstRange(of: "://").map { self.url[$0.upperBound...] } ?? self.url[...]
        let authority = afterScheme.prefix { !"/?#".contains($0) }
        let place = authority.lastIndex(of: "@").map { authority[authority.index(after: $0)...] } ?? authority
        let host = place.first == "[" ? place.dropFirst().prefix { $0 != "]" } : place.prefix { $0 != ":" }
        return host.lowercased()
    }
}

/// An act that may have changed the world, and when it began.
typealias BegunChange = (act: Act, at: Instant)

extension RunBinding {
    /// The acts of a journal that may have changed the world, in the order in which they began.
    func changes(in history: [RunEvent]) -> [BegunChange] {
        guard !history.isEmpty else {
            return []
        }
        var machine = RunMachine(binding: self)
        var decided: [EffectID: Act] = [:]
        var begun: [BegunChange] = []
        var unsent: Set<EffectID> = []
        for event in history {
            switch event {
            case .began(let effect, let moment):
                begun += decided.removeValue(forKey: effect).map { [($0, moment)] } ?? []
            case .ended(let effect, let report, _) where report.wasNeverSent: unsent.insert(effect)
            default: break
            }
            // A journal that contradicts its plan stops the run where it is driven.
            for case .act(let act) in (try? machine.handle(event)) ?? [] where act.effectClass.changesTheWorld {
                decided[act.effect] = act
            }
        }
        return begun.filter { !unsent.contains($0.act.effect) }
    }
}
