// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

package struct PlanTrigger: Hashable, Sendable, Codable {
    /// The nodes for which a trigger is evaluated separately.
    package struct ForEach: Hashable, Sendable, Codable {
        /// The variable that holds the node in the trigger's expressions.
        package var name: String
        /// The list of nodes, which depends only on the inventory.
        package var nodes: Expression

        package init(name: String, nodes: Expression) {
            self.name = name
            self.nodes = nodes
        }

        private enum CodingKeys: String, CodingKey {
            case name = "name"
            case nodes = "nodes"
        }
    }

    /// The condition in the author's words.
    package var title: String?
    /// `nil` if the trigger has one condition for all nodes.
    package var forEach: ForEach?
    package var condition: Expression
    package var holdsFor: Milliseconds
    /// An expression over parameters and settings that replaces ``holdsFor`` when the trigger is watched.
    package var computedHoldsFor: Expression?
    /// The parameters for the run, computed from the condition's facts, or `nil` if there are none.
    package var parameters: [NamedExpression]?
    /// The number of times that the condition must become true before it starts a run, or `nil` for once.
    package var times: PlanTimes?
    package var unless: PlanInhibitor?
    package var cooldown: Milliseconds?
    package var limit: Int?
    package var limitWindow: Milliseconds?
    /// The reason that a start needs an approval, which is empty if the evidence for it is complete.
    package var objection: Expression?

    package init(condition: Expression, holdsFor: Milliseconds) {
        self.condition = condition
        self.holdsFor = holdsFor
    }

    /// The condition and the parameter expressions.
    package var expressions: [Expression] {
        [self.condition] + (self.parameters ?? []).map(\.value)
    }

    private enum CodingKeys: String, CodingKey {
        case title = "title"
        case forEach = "forEach"
        case condition = "condition"
        case holdsFor = "holdsFor"
        case computedHoldsFor = "computedHoldsFor"
        case parameters = "parameters"
        case times = "times"
        case unless = "unless"
        case cooldown = "cooldown"
        case limit = "limit"
        case limitWindow = "limitWindow"
        case objection = "objection"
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
