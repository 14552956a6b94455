// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// The evaluators of a runbook's conditions, and the keys and names of their instances.
struct ConditionSet: Hashable, Sendable {
    /// Identifies one instance of one trigger.
    ///
    /// The key of a whole trigger is its index.
    typealias Key = Int

    var evaluators: [TriggerEvaluator]
    /// The name of each trigger in the persisted state; changing the condition or its hold time changes it.
    private let names: [String]

    init(_ evaluators: [TriggerEvaluator], of runbook: String) {
        self.evaluators = evaluators
        self.names = evaluators.map(\.trigger).map { trigger in
            let list = trigger.forEach.map { " for each of \($0.nodes.text): " } ?? ""
            return "\(runbook) \(trigger.holdsFor) \(trigger.condition.text)\(list)"
        }
    }

    func key(_ trigger: Int, _ instance: TriggerEvaluator.Instance) -> Key {
        instance * self.names.count + trigger
    }

    /// Returns the key of the trigger's instance that covers a node, if there is one.
    func key(_ trigger: Int, for node: NodeName) -> Key? {
        self.evaluators[trigger].instance(of: node).map { self.key(trigger, $0) }
    }

    func index(of key: Key) -> Int {
        key % self.names.count
    }

    func instance(of key: Key) -> TriggerEvaluator.Instance {
        key / self.names.count
    }

    func trigger(of key: Key) -> PlanTrigger {
        self.evaluators[self.index(of: key)].trigger
    }

    /// Describes the values that decide an instance, after a colon; empty if it is unknown.
    func valuesText(of key: Key) -> String {
        self.evaluators[self.index(of: key)].valuesText(of: self.instance(of: key))
    }

    /// Returns the facts that an instance reads, by the node's name.
    func facts(of key: Key) -> [String: [String: Fact]] {
        self.evaluators[self.index(of: key)].facts(of: self.instance(of: key))
    }

    /// Returns the node of an instance of a trigger with `for_each`.
    func node(of key: Key) -> NodeName? {
        self.evaluators[self.index(of: key)].node(of: self.instance(of: key))
    }

    /// Returns a name that identifies the instance across restarts and changes to the runbook.
    func name(of key: Key) -> String {
        self.names[self.index(of: key)] + (self.node(of: key)?.text ?? "")
    }

    /// Returns the instances with this name; two triggers may have the same condition.
    func keys(named name: String) -> [Key] {
        self.names.indices.compactMap { index in
            guard self.evaluators[index].trigger.forEach != nil, name != self.names[index] else {
                return name == self.names[index] ? index : nil
            }
            return name.hasPrefix(self.names[index])
                ? self.key(index, for: NodeName(String(name.dropFirst(self.names[index].count)))) : nil
        }
    }
}
