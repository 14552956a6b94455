// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import ControlAPI
import RunCore
import RunPlan
import RunVocabulary

extension PlannedChange {
    /// Describes a step that a gate covers, or returns `nil` if it changes nothing or has no node to act on.
    init?(_ step: PlanPreview.Step, after gate: Gate, at asking: StateID?, in plan: Plan) {
        guard let effect = step.state.action.acting?.effect, effect.isMutating,
            let index = plan[step.region].states.firstIndex(where: { $0.step == step.state.step })
        else {
            return nil
        }
        let id = StateID(region: step.region, index: index)
        let owner = step.state.title == nil ? plan.owner(of: step.region) : nil
        let bound = gate.nodes(affectedBy: id)
        self.init(
            title: owner.map { "\(plan[step.region].role.rawValue) of \($0.words)" } ?? step.state.words,
            effect: effect.rawValue,
            nodes: (bound ?? step.targets?.candidates)?.map(\.text)
        )
        if bound == nil, case .computed(_, let most, let candidates)? = step.targets {
            // The preview's bound is for one visit, and a loop or a jump can choose other nodes each time.
            let mayRepeat = step.region != Plan.main || step.state.maxVisits > 1
            self.atMost = mayRepeat && most > 0 ? max(most, candidates.count) : most
        }
        guard (self.atMost ?? self.nodes?.count) != 0 else {
            return nil
        }
        if case .request = step.state.action {
            self.isRequest = true
        }
        self.irreversible = effect.endangersData && step.state.undo == nil
        if let asking, self.atMost == nil, case .state(let next) = plan[asking].routes.succeeded {
            self.isCertain = plan.reaches(id, from: StateID(region: asking.region, index: next), inLoops: bound != nil)
        }
    }
}

extension RequestDetail {
    init(_ request: RequestSummary) {
        self.init(
            requestedBy: request.requester.text,
            parameters: Dictionary(request.parameters.map { ($0.name, $0.value) }) { $1 },
            overrides: request.overrides.map(\.text),
            text: request.text
        )
    }
}

extension StepOutline {
    /// Describes a step that a gate covers, with its change if it makes one.
    init(_ step: PlanPreview.Step, making change: PlannedChange?, in plan: Plan) {
        self.init(step, in: plan)
        if step.state.action.acting?.effect.isMutating == true {
            self.prospect = change.map { $0.isCertain ? "certain" : "conditional" } ?? "idle"
        }
    }
}

extension Plan {
    /// Whether every path from `start` runs a step, provided that no step fails.
    ///
    /// A step inside another counts only in a loop, and only with `inLoops`, because a loop can be empty.
    fileprivate func reaches(_ id: StateID, from start: StateID, inLoops: Bool) -> Bool {
        guard self[id].when == nil else {
            return false
        }
        guard id.region == start.region else {
            for (owner, state) in self.states where inLoops {
                if case .forEach(let loop) = state.action, loop.body == id.region {
                    return self.reaches(id, from: StateID(region: id.region, index: 0), inLoops: false)
                        && self.reaches(owner, from: start, inLoops: true)
                }
            }
            return false
        }
        var seen: Set<Int> = [id.index]
        var waiting: [Destination] = [.state(start.index)]
        while let next = waiting.popLast() {
            guard case .state(let index) = next else {
                return false
            }
            guard seen.insert(index).inserted else {
                continue
            }
            let state = self[id.region].states[index]
            let mayFinish = self.holds(in: state) { if case .finish = $0.action { true } else { false } }
            if case .choose(let action) = state.action {
                waiting += action.branches.map(\.next) + [action.otherwise] + (action.ifUnknown.map { [$0] } ?? [])
                waiting += state.when == nil ? [] : [state.routes.succeeded]
            } else if mayFinish || state.action.gate != nil {
                return false
            } else {
                waiting.append(state.routes.succeeded)
            }
        }
        return true
    }
}

extension MessagePart {
    /// Splits a rendered message into the literals of its template and the values between them.
    ///
    /// A message that does not fit its template is one value.
    static func parts(of message: String, from template: Template?) -> [MessagePart] {
        let whole = [MessagePart(text: message, isLiteral: false)]
        let pattern = template?.cel.parts ?? []
        var (rest, parts) = (ArraySlice(message.utf8), [MessagePart]())
        for (index, part) in pattern.enumerated() {
            guard case .literal(let text) = part, case let literal = Array(text.utf8), !literal.isEmpty else {
                continue
            }
            let isLast = index == pattern.count - 1
            let start = isLast ? rest.endIndex - literal.count : rest.firstRange(of: literal)?.lowerBound
            guard let start, start >= rest.startIndex, rest[start...].starts(with: literal) else {
                return whole
            }
            parts.append(MessagePart(text: String(decoding: rest[..<start], as: UTF8.self), isLiteral: false))
            parts.append(MessagePart(text: text, isLiteral: true))
            rest = rest[(start + literal.count)...]
        }
        parts.append(MessagePart(text: String(decoding: rest, as: UTF8.self), isLiteral: false))
        return parts.filter { !$0.text.isEmpty }
    }
}
