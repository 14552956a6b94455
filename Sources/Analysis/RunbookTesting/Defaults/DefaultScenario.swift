// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunSimulator
import RunVerifier
import RunVocabulary
package import RunbookSource
package import RunbookYAML

/// The scenario of a runbook for which the user gives none, as text that the user can edit.
///
/// The command line, the console and the API all use it, and a written scenario takes the keys that it lacks from it.
package struct DefaultScenario {
    /// The name of its text in diagnostics.
    package static let path = "default scenario"

    let plan: Plan
    let cluster: DefaultCluster
    /// The texts of the parameters that the user gave.
    let given: [String: String]
    /// The values that were chosen for the other required parameters.
    var chosen: [String: Fact]
    var parameters: [String: Fact]
    var faults: [Fault] = []
    /// Whether the runbook's own trigger starts the run.
    var isTriggered = false
    /// A sentence that states the fault and the reason for it.
    var faultChoice: String?

    struct Fault: Hashable {
        let kind: Scenario.FaultKind
        let nodes: [NodeName]
    }

    /// Creates a scenario without a fault.
    ///
    /// The nodes are generated unless `configured` has some that the runbook selects.
    init(withoutFault plan: Plan, given: [String: String], configured: Inventory?) {
        var chosen = SyntheticInventory.chosenParameters(
            for: plan,
            besides: Set(given.keys),
            counts: [:],
            from: configured
        )
        var parameters = Self.values(of: plan, given, chosen)
        var cluster = DefaultCluster(for: plan, parameters: parameters, configured: configured)
        if configured != nil, cluster.inventory.nodes.isEmpty, !plan.allSelections.isEmpty {
            chosen = SyntheticInventory.chosenParameters(for: plan, besides: Set(given.keys), counts: [:], from: nil)
            parameters = Self.values(of: plan, given, chosen)
            cluster = DefaultCluster(for: plan, parameters: parameters, configured: nil)
            cluster.choice += ", because the runbook selects no node of the configuration"
        }
        (self.plan, self.given, self.chosen, self.parameters, self.cluster) = (plan, given, chosen, parameters, cluster)
    }

    /// Creates the scenario, in which the nodes in `down` are killed, or else those whose failure makes the runbook act.
    package init(for plan: Plan, given: [String: String], configured: Inventory?, down: Set<String> = []) {
        self.init(withoutFault: plan, given: given, configured: configured)
        let killed = self.cluster.inventory.nodes.map(\.name).filter { down.contains($0.text) }
        if killed.isEmpty {
            self = self.withTriggeringFault() ?? self.withSuitableNodes().withMotivatingFault()
        } else {
            self.faults = [Fault(kind: .kill, nodes: killed)]
            self.faultChoice = "this scenario kills the nodes that are down now: \(killed.abbreviatedList)"
        }
    }

    private static func values(of plan: Plan, _ given: [String: String], _ chosen: [String: Fact]) -> [String: Fact] {
        var values = chosen
        for parameter in plan.parameters where chosen[parameter.name] == nil {
            values[parameter.name] =
                given[parameter.name].flatMap { ParameterText.fact($0, of: parameter.kind) } ?? parameter.defaultValue
        }
        return values
    }

    // MARK: Text

    package var text: String {
        let start = self.isTriggered ? "on_trigger" : "{ at: \(self.faults.isEmpty ? "0s" : "5s") }"
        let lines =
            ["scenario: default", "assume_success: true"] + self.cluster.lines + Self.lines(of: self.chosen)
            + DefaultPeople(for: self.plan).lines + self.timelineLines + ["start: \(start)", "until: 7d"]
        return lines.joined(separator: "\n") + "\n"
    }

    var timelineLines: [String] {
        guard !self.faults.isEmpty else {
            return self.cluster.inventory.nodes.prefix(1).map {
                "# timeline: [{ at: 0s, kill: \($0.name.text.yamlText) }]"
            }
        }
        return ["timeline:"]
            + self.faults.map { "  - { at: 0s, \($0.kind.rawValue): \($0.nodes.map(\.text).yamlList) }" }
    }

    static func lines(of parameters: [String: Fact]) -> [String] {
        let entries = parameters.sorted { $0.key < $1.key }.map {
            "  \($0.key.yamlText): \(ParameterText.text(of: $0.value).yamlText)"
        }
        return entries.isEmpty ? [] : ["parameters:"] + entries
    }

    static func choices(of parameters: [String: Fact]) -> [String] {
        parameters.sorted { $0.key < $1.key }.map { "the parameter '\($0.key)' is \($0.value.text)" }
    }

    static let peopleChoice = "every approval is granted, and every manual step is done"

    /// Reads the text, and attaches the choices that were made.
    package func read() -> (scenario: Scenario?, diagnostics: [Diagnostic], document: YAMLDocument) {
        let document = YAMLDocument.parse(path: Self.path, bytes: Array(self.text.utf8))
        var (scenario, mistakes) = document.root.map { ScenarioReader.read($0) } ?? (nil, [])
        scenario?.cluster.originals = self.cluster.inventory.originals
        let stated = self.chosen.filter { !self.isTriggered || !self.plan.everyTriggerSupplies($0.key) }
        scenario?.hasGeneratedFaults = true
        scenario?.choices =
            [self.cluster.choice] + Self.choices(of: stated)
            + [self.faultChoice, "every command succeeds"].compactMap { $0 }
            + (DefaultPeople(for: self.plan).lines.isEmpty ? [] : [Self.peopleChoice])
        mistakes = (document.diagnostics + mistakes).inSourceOrder()
        return (scenario, mistakes, document)
    }
}
