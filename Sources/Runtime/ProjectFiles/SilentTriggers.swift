// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary
package import RunbookSource
package import SelfhealConfiguration

/// Finds watched triggers that can never fire, because they wait for a symptom of the Kafka assessment and it is off.
package enum SilentTriggers {
    /// Returns an error if the site relies on such a trigger in one of these clusters.
    ///
    /// It does if the runbook has no other way to start, or if a broker's monitor reports another symptom that the
    /// trigger names. Otherwise the trigger is only a faster alternative, as in `restart_service`.
    package static func error(of plan: Plan, at path: String, in clusters: [SelfhealConfiguration]) -> Diagnostic? {
        clusters.compactMap { self.error(of: plan, at: path, in: $0) }.first
    }

    private static func error(of plan: Plan, at path: String, in cluster: SelfhealConfiguration) -> Diagnostic? {
        let nodes = cluster.inventory(for: plan).nodes
        let brokers = nodes.filter { $0.roles.contains(RoleTraits.kafkaBroker.name) }
        let missing = KafkaMonitors.assessedSymptoms.subtracting(nodes.flatMap(\.symptoms).map(\.name))
        let reported = Set(brokers.flatMap(\.symptoms).map(\.name))
        let silent = plan.triggers.compactMap { trigger in
            trigger.condition.cel.root.requiredSymptom(among: missing).map { (trigger: trigger, symptom: $0) }
        }
        let neverStarts = silent.count == plan.triggers.count && (plan.alerts ?? []).isEmpty
        guard !brokers.isEmpty,
            let found = silent.first(where: { neverStarts || $0.trigger.condition.cel.root.names(oneOf: reported) })
        else {
            return nil
        }
        return Diagnostic(
            code: Diagnostic.Code(582),
            severity: .error,
            message: "a trigger of '\(plan.runbook)' never fires, because no monitor reports '\(found.symptom)'",
            span: cluster.places.monitors ?? cluster.listing(of: path) ?? .wholeFile(path),
            help: "write 'monitors: [kafka_cluster]' under 'monitoring', followed by any monitors of your own"
        )
    }
}

extension CELNode {
    /// Returns one of these symptoms without which the condition is false.
    fileprivate func requiredSymptom(among names: Set<String>) -> String? {
        switch self.kind {
        case .all(let operands): return operands.compactMap { $0.requiredSymptom(among: names) }.first
        case .any(let operands):
            let required = operands.map { $0.requiredSymptom(among: names) }
            return required.contains(nil) ? nil : required.first ?? nil
        case .bind(let binding): return binding.body.requiredSymptom(among: names)
        case .macro(let macro) where [.exists, .existsOne].contains(macro.name):
            return self.children.last?.requiredSymptom(among: names)
        case .binary(.equal, let left, let right) where right.literalText?.isEmpty == false:
            return left.symptom(readBy: "symptom", among: names)
        default: return self.symptom(readBy: "has_symptom", among: names)
        }
    }

    fileprivate func names(oneOf symptoms: Set<String>) -> Bool {
        self.literalText.map(symptoms.contains) ?? self.children.contains { $0.names(oneOf: symptoms) }
    }

    private func symptom(readBy function: String, among names: Set<String>) -> String? {
        guard case .call(let call) = self.kind, call.name == function, let name = call.arguments.last?.literalText
        else {
            return nil
        }
        return names.contains(name) ? name : nil
    }

    private var literalText: String? {
        if case .literal(.string(let text)) = self.kind { text } else { nil }
    }
}
