// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunCore
import RunPlan
import RunVocabulary

/// Arranges the visits inside each loop as a grid of elements by steps.
extension StepLog {
    private static let loopLimit = 12
    private static let elementLimit = 30

    /// Returns the latest loops that are not inside another, and the number of earlier ones.
    func loops(of plan: Plan, until end: Int64) -> ([RunChart.Loop], Int) {
        var members: [Int: [Visit]] = [:]
        for visit in self.visits where visit.element != nil && visit.isWritten {
            if let owner = visit.owner, !self.visits[owner].isInLoop {
                members[owner, default: []].append(visit)
            }
        }
        let loops = members.keys.sorted().suffix(Self.loopLimit).map {
            Self.loop(self.visits[$0], with: members[$0] ?? [], of: plan, until: end)
        }
        return (loops, members.count - loops.count)
    }

    private static func loop(_ visit: Visit, with members: [Visit], of plan: Plan, until end: Int64) -> RunChart.Loop {
        var loop = RunChart.Loop(title: visit.title)
        (loop.total, loop.reused) = (members.first?.iteration?.total, visit.reused)
        var columns: [String: Int] = [:]
        func name(_ state: PlanState, _ role: RegionRole) -> String {
            "\(role.rawValue) \(state.place.line) \(state.place.column) \(state.step)"
        }
        func addColumn(_ title: String, for state: PlanState, _ role: RegionRole) {
            columns[name(state, role)] = loop.steps.count
            loop.steps.append(title)
        }
        for state in visit.label.state.action.regions.flatMap({ plan[$0].states })
        where state.origin != .implied && !["set", "finish"].contains(state.action.verb) {
            addColumn(state.words, for: state, .loop)
        }
        for member in members where member.isReversal && columns[name(member.label.state, member.label.role)] == nil {
            addColumn(member.title, for: member.label.state, member.label.role)
        }
        let iterations = Dictionary(grouping: members) { $0.element ?? 0 }
        let states = iterations.mapValues { Self.state(ofIteration: $0) }
        for state in states.values {
            loop.counts[state, default: 0] += 1
        }
        // A failure must be listed even if many iterations have followed it.
        func rank(_ index: Int) -> Int { states[index] == "failed" ? 2 : states[index] == "done" ? 0 : 1 }
        let listed = states.keys.sorted { (rank($0), $0) < (rank($1), $1) }.suffix(Self.elementLimit)
        for index in listed.sorted() {
            var cells = [RunChart.Cell?](repeating: nil, count: loop.steps.count)
            for member in iterations[index] ?? [] {
                if let column = columns[name(member.label.state, member.label.role)] {
                    let state = member.outcome == .succeeded ? member.answer ?? member.state : member.state
                    cells[column] = RunChart.Cell(state: state, milliseconds: (member.end ?? end) - member.start)
                }
            }
            let element = iterations[index]?.first?.iteration?.name ?? "Element \(index + 1)"
            loop.elements.append(
                RunChart.Element(name: element, number: index + 1, state: states[index] ?? "", cells: cells)
            )
        }
        return loop
    }

    /// An iteration is done only if its last step leads to the end of the loop's body.
    private static func state(ofIteration visits: [Visit]) -> String {
        guard let last = visits.last(where: { !$0.isReversal }), visits.allSatisfy({ $0.end != nil }) else {
            return "running"
        }
        let state = last.label.state
        let next =
            last.outcome == .succeeded
            ? state.nextOnSuccess : [state.routes.destination(of: last.outcome ?? .cancelled)]
        if last.hasFailed && !next.contains(.end) || visits.contains(where: { $0.isReversal && $0.hasFailed }) {
            return "failed"
        }
        if visits.contains(where: { $0.label.role == .undo && $0.outcome == .succeeded }) {
            return "undone"
        }
        return next.contains(.end) ? "done" : "stopped"
    }
}
