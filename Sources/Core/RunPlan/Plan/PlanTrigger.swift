// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

package struct PlanTrigger: Hashable, Sendable, Codable {
    package var condition: Expression
    package var holdsFor: Milliseconds
    /// The parameters for the run, computed from the condition's facts, or `nil` if there are none.
    package var parameters: [NamedExpression]?
    /// The number of times that the condition must become true before it starts a run, or `nil` for once.
    package var times: PlanTimes?
    package var unless: PlanInhibitor?
    package var cooldown: Milliseconds?
    package var limit: Int?
    package var limitWindow: Milliseconds?

    package init(condition: Expression, holdsFor: Milliseconds) {
        self.condition = condition
        self.holdsFor = holdsFor
    }

    /// The condition and the parameter expressions.
    package var expressions: [Expression] {
        [self.condition] + (self.parameters ?? []).map(\.value)
    }

    private enum CodingKeys: String, CodingKey {
        case condition = "condition"
        case holdsFor = "holdsFor"
        case parameters = "parameters"
        case times = "times"
        case unless = "unless"
        case cooldown = "cooldown"
        case limit = "limit"
        case limitWindow = "limitWindow"
    }
}

extension Plan {
    /// The first parameter that would have no value in a triggered run.
    package var firstUnsuppliedParameter: PlanParameter? {
        self.parameters.first { $0.kind == .secret || $0.defaultValue == nil && !self.everyTriggerSupplies($0.name) }
    }

    package func everyTriggerSupplies(_ parameter: String) -> Bool {
        self.triggers.allSatisfy { ($0.parameters ?? []).contains { $0.name == parameter } }
            && (self.alerts ?? []).allSatisfy { $0.parameters.contains { $0.name == parameter } }
    }
}
