// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// The parts of a preview.
extension PlanPreview {
    package struct Step: Hashable, Sendable {
        package var state: PlanState
        package var region: RegionID
        /// The nesting depth.
        package var depth: Int
        /// Whether this is the undo of the previous step.
        package var isUndo: Bool
        /// Whether this is the cleanup of the previous step.
        package var isCleanup: Bool
        package var targets: TargetPreview?
        /// For a loop, the maximum number of elements, if known.
        package var elements: Int?
        package var commands: [CommandPreview]
        /// For computed targets, the commands that the candidates would receive, as far as they are known.
        package var possible: [PossibleCommand]
        /// The command of its `ssh` probe, or of the `ssh` probe of its `verify`.
        package var probeCommand: [String]?
        /// The step's `uses`, with the settings of its runbook.
        package var tools: KafkaTools?
        /// The place of those tools for each candidate target.
        package var toolSites: [NodeName: ToolSite] = [:]
        package var needs: [UnmetNeed]
        /// The batching of a command, with the values that are known before the run.
        package var batch: Batch?
        /// The width of a loop, if it is known before the run.
        package var serial: TargetCount?
        /// The reason that a computed `batch` or `serial` is certain to refuse the step.
        package var refusal: String?
        /// The reason that an empty value or selection refuses it, in a preview that covers all runs.
        var emptiness: Emptiness?
        /// The duration if everything succeeds.
        package var best: Milliseconds
        /// The worst-case duration, or ``PlanPreview/endless`` if it is unbounded.
        package var worst: Milliseconds
        /// `nil` for a step of the run's own runbook.
        package var caller: Caller?
    }

    /// The call that leads to a step, whose own position is in another file.
    package struct Caller: Hashable, Sendable {
        /// The position of the outermost call.
        package var place: Place
        /// The runbook that has the step.
        package var runbook: String
    }

    /// A duration that is known only at run time and is not bounded by a deadline.
    package struct Unbounded: Hashable, Sendable {
        package var step: StepName
        package var expression: String
    }

    /// The duration that stands for "unbounded".
    package static let endless = Milliseconds(.max)

    package enum TargetPreview: Hashable, Sendable {
        case nodes([NodeName])
        /// Targets that depend on probe results, with an upper bound and the candidates.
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

    /// One command for several candidate targets, from which a probe will select.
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
