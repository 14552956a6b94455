// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// The site's channels and approver roles for the names that runbooks use, from the key `names`.
///
/// No replacement is itself replaced by something else, so applying it twice changes nothing more.
package struct NameMap: Hashable, Sendable {
    var channels: [String: [String]] = [:]
    var roles: [String: [String]] = [:]

    func overridden(by other: NameMap) -> NameMap {
        NameMap(channels: self.channels.merging(other.channels) { $1 }, roles: self.roles.merging(other.roles) { $1 })
    }

    /// A name that is both a replacement and replaced by others, or `nil`.
    var chainedName: String? {
        [self.channels, self.roles].flatMap { map in
            map.values.flatMap { targets in targets.filter { !Set(map[$0] ?? []).isSubset(of: targets) } }
        }.min()
    }

    private func channels(_ names: [String]) -> [String] {
        var seen: Set<String> = []
        return names.flatMap { self.channels[$0] ?? [$0] }.filter { seen.insert($0).inserted }
    }

    private func approvers(_ all: [Approver]) -> [Approver] {
        var seen: Set<Approver> = []
        return all.flatMap { approver -> [Approver] in
            if case .role(let name) = approver, let roles = self.roles[name] {
                roles.map { .role($0) }
            } else {
                [approver]
            }
        }.filter { seen.insert($0).inserted }
    }

    /// Replaces the names in a runbook and in those that it calls.
    package func apply(to plan: inout Plan) {
        guard !self.channels.isEmpty || !self.roles.isEmpty else {
            return
        }
        plan.reportTo = plan.reportTo.map(self.channels)
        for case (let index, .everyPathNotifies(let channel, let unless)) in plan.properties.enumerated() {
            let channels = self.channels([channel])
            plan.properties[index] = .everyPathNotifies(
                channel: channels.contains(channel) ? channel : channels[0],
                unless: unless
            )
        }
        for (id, state) in plan.states {
            plan.regions[id.region.index].states[id.index] = self.applied(to: state)
        }
    }

    private func applied(to written: PlanState) -> PlanState {
        var state = written
        state.asks = state.asks?.map { written in
            var ask = written
            (ask.from, ask.channels) = (self.approvers(ask.from), self.channels(ask.channels))
            return ask
        }
        switch state.action {
        case .approve(var gate), .confirm(var gate):
            (gate.from, gate.channels) = (self.approvers(gate.from), self.channels(gate.channels))
            state.action = if case .approve = state.action { .approve(gate) } else { .confirm(gate) }
        case .notify(var notice):
            notice.channels = self.channels(notice.channels)
            state.action = .notify(notice)
        case .call(var call):
            call.regions.reportTo = call.regions.reportTo.map(self.channels)
            state.action = .call(call)
        default: break
        }
        return state
    }
}
