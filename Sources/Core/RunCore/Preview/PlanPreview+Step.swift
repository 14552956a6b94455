// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// What a preview is made of.
extension PlanPreview {
    package struct Step: Hashable, Sendable {
        package var state: PlanState
        package var region: RegionID
        /// How many lists of steps are around it.
        package var depth: Int
        /// Whether it is what undoes the step before.
        package var isUndo: Bool
        package var targets: TargetPreview?
        /// Of a loop: how many elements its list has at most, where that can be told.
        package var elements: Int?
        package var commands: [CommandPreview]
        /// For computed targets: what each that may be among them would be sent, as far as it can be told.
        package var possible: [PossibleCommand]
        /// The command of its `ssh` probe, or of the `ssh` probe of its `verify`.
        package var probeCommand: [String]?
        package var needs: [UnmetNeed]
        /// From entering to leaving it, if all goes well.
        package var best: Milliseconds
        /// The longest; ``PlanPreview/endless`` when nobody can tell.
        package var worst: Milliseconds
    }

    /// A length that only the run itself can tell, and that no deadline bounds.
    package struct Unbounded: Hashable, Sendable {
        package var step: StepName
        package var expression: String
    }

    /// What is as long as this has no bound.
    package static let endless = Milliseconds(.max)

    package enum TargetPreview: Hashable, Sendable {
        case nodes([NodeName])
        /// Only a probe can tell; at most so many, and none but these.
        case computed(expression: String, atMost: Int, among: [NodeName])

        package var most: Int {
            switch self {
            case .nodes(let nodes): nodes.count
            case .computed(_, let most, _): most
            }
        }

        package var candidates: [NodeName] {
            switch self {
            case .nodes(let nodes), .computed(_, _, let nodes): nodes
            }
        }
    }

    /// One command for several targets, of which a probe will tell which are among them.
    package struct PossibleCommand: Hashable, Sendable {
        package var targets: [NodeName]
        package var command: Action.Command
        package var setting: Action.Setting
    }

    package struct CommandPreview: Hashable, Sendable {
        package var target: NodeName?
        package var command: Action.Command
        package var setting: Action.Setting
    }
}
