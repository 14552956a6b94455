// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ClusterWatch
import RunCore
import RunJournal
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import Synchronization
import WorldAdapters

/// The targets that one run has changed, held to the limits of the configuration.
///
/// They are counted again from the journal when a run is taken up, so that no restart gives it more.
final class TouchedTargets: Sendable {
    private let limits: TouchLimits
    private let inventory: Inventory
    private let ledger: TouchLedger
    /// By how many acts each was changed, those under way included.
    private let touched: Mutex<[NodeName: Int]>

    init(_ limits: TouchLimits, of binding: RunBinding, history: [RunEvent], ledger: TouchLedger = TouchLedger()) {
        self.limits = limits
        self.inventory = binding.inventory
        self.ledger = ledger
        let touches = Self.touches(of: binding, in: history)
        ledger.add(touches)
        self.touched = Mutex(touches.mapValues { _ in 1 })
    }

    /// When each target was last changed by a run, from its journal.
    static func touches(of binding: RunBinding, in history: [RunEvent]) -> [NodeName: Instant] {
        guard !history.isEmpty else {
            return [:]
        }
        var machine = RunMachine(binding: binding)
        var targets: [EffectID: NodeName] = [:]
        var touches: [NodeName: Instant] = [:]
        var before: [EffectID: Instant?] = [:]
        for event in history {
            switch event {
            case .began(let effect, let moment):
                if let target = targets[effect] {
                    before[effect] = touches.updateValue(moment, forKey: target)
                }
            case .ended(let effect, let report, _):
                // Nothing of it ran, so nothing was changed.
                if case .notSent = report.ending, let target = targets[effect], let earlier = before[effect] {
                    touches[target] = earlier
                }
            default: break
            }
            // A journal that contradicts its plan stops the run where it is driven.
            for case .act(let act) in (try? machine.handle(event)) ?? [] {
                targets[act.effect] = act.changedTarget(in: binding.inventory)
            }
        }
        return touches
    }

    /// Sends an act unless it would change too much; an act of which nothing ran has changed nothing.
    func send(_ act: Act, at moment: Instant, by body: () async -> CommandReport) async -> CommandReport {
        guard let target = act.changedTarget(in: self.inventory) else {
            return await body()
        }
        if let reason = self.refusal(of: target, at: moment) {
            return CommandReport(.notSent(reason: reason))
        }
        let report = await body()
        if case .notSent = report.ending {
            self.takeBack(target, at: moment)
        }
        return report
    }

    private func takeBack(_ target: NodeName, at moment: Instant) {
        self.touched.withLock { touched in
            let left = (touched[target] ?? 1) - 1
            touched[target] = left > 0 ? left : nil
        }
        self.ledger.takeBack(target, at: moment)
    }

    /// Takes a target in, or says why it must not be changed.
    func refusal(of target: NodeName, at moment: Instant) -> String? {
        self.touched.withLock { touched in
            if touched[target] == nil,
                let reason = self.limits.refusal(of: target, after: Set(touched.keys), in: self.inventory)
            {
                return reason
            }
            if let reason = self.ledger.refusal(of: target, self.limits.together, in: self.inventory, at: moment) {
                return reason
            }
            touched[target, default: 0] += 1
            return nil
        }
    }
}

/// When each target was last changed by any run.
final class TouchLedger: Sendable {
    private struct State {
        var touches: [NodeName: Instant] = [:]
        /// What was known of each before its last change.
        var earlier: [NodeName: Instant] = [:]
        var isComplete = false
    }

    private let state = Mutex(State())

    /// Whether what earlier engines did is in it.
    var isComplete: Bool {
        self.state.withLock { $0.isComplete }
    }

    /// Takes in what a journal tells; the same may be told twice.
    func add(_ touches: [NodeName: Instant], completing: Bool = false) {
        self.state.withLock { state in
            state.touches.merge(touches) { max($0, $1) }
            state.isComplete = state.isComplete || completing
        }
    }

    func refusal(
        of target: NodeName,
        _ limits: TogetherLimits?,
        in inventory: Inventory,
        at moment: Instant
    ) -> String? {
        self.state.withLock { state in
            if let reason = limits?.refusal(of: target, after: state.touches, in: inventory, at: moment) {
                return reason
            }
            state.earlier[target] = state.touches.updateValue(moment, forKey: target)
            return nil
        }
    }

    /// Forgets a change that did not happen, unless there was another since.
    func takeBack(_ target: NodeName, at moment: Instant) {
        self.state.withLock { state in
            if state.touches[target] == moment {
                state.touches[target] = state.earlier.removeValue(forKey: target)
            }
        }
    }
}

extension Engine {
    /// Counts what runs have changed lately that nobody drives any more, once, where a limit asks for it.
    func completeLedger(for limits: TouchLimits) async throws {
        guard let limits = limits.together, !self.ledger.isComplete else {
            return
        }
        let since = self.clock.now.milliseconds - limits.window.count
        var touches: [NodeName: Instant] = [:]
        for summary in try await self.store.runs(.latest(JournalLimits.runsPerListing)) where summary.updatedAt >= since
        {
            let run = RunID(summary.id)
            do {
                let binding = try await self.store.binding(of: run)
                let history = try await self.store.events(of: run)
                touches.merge(TouchedTargets.touches(of: binding, in: history)) { max($0, $1) }
            } catch  where error.tellsOfDamage {
                // One journal that nobody can read must not keep every other run from beginning.
            }
        }
        self.ledger.add(touches, completing: true)
    }
}

/// Sends nothing that would change more targets than may be.
struct LimitedCommands: CommandRunner {
    let base: any CommandRunner
    let touched: TouchedTargets
    let clock: any WallClock

    func run(
        _ act: Act,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        await self.touched.send(act, at: self.clock.now) {
            await self.base.run(act, on: node, onOutput: onOutput)
        }
    }

    func inquire(_ act: Act, on node: Node?) async -> CommandReport {
        await self.base.inquire(act, on: node)
    }

    func stop(_ effect: EffectID) async {
        await self.base.stop(effect)
    }
}

/// The same for requests over HTTP.
struct LimitedRequests: RequestRunner {
    let base: any RequestRunner
    let touched: TouchedTargets
    let clock: any WallClock

    func send(_ act: Act) async -> CommandReport {
        await self.touched.send(act, at: self.clock.now) { await self.base.send(act) }
    }

    func inquire(_ act: Act) async -> CommandReport {
        await self.base.inquire(act)
    }

    func stop(_ effect: EffectID) async -> Bool {
        await self.base.stop(effect)
    }
}

extension Act {
    /// What counts as changed by it; nothing for what only reads, and for commands on the engine's own machine.
    ///
    /// A request changes the node that it is sent to. A host that is no node of the inventory is a target all the same, and counts by its name.
    fileprivate func changedTarget(in inventory: Inventory) -> NodeName? {
        guard self.effectClass.changesTheWorld else {
            return nil
        }
        guard case .request(let request) = self.command else {
            return self.target
        }
        return inventory.nodes.first { $0.host == request.host }?.name ?? NodeName(request.host)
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
