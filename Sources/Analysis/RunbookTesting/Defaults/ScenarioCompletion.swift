// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunSimulator
import RunVerifier
import RunVocabulary
package import RunbookSource
package import RunbookYAML

/// Adds to a written scenario the keys that can be derived from its runbook.
///
/// In a scenario that has a cluster and a start, an absent key has a meaning: without `people`, gates time out. Such a
/// scenario is therefore completed only if it says `assume_success: true`.
package struct ScenarioCompletion {
    private let plan: Plan
    private let given: [String: String]
    private var root: YAMLNode
    private var choices: [String] = []

    /// Reads a scenario for a runbook; `given` has the parameters that override the scenario's.
    package static func read(
        _ root: YAMLNode,
        as form: ScenarioReader.Form = .file,
        for plan: Plan,
        given: [String: String] = [:]
    ) -> (scenario: Scenario?, diagnostics: [Diagnostic]) {
        var completion = ScenarioCompletion(plan: plan, given: given, root: root)
        if root.mapping != nil {
            completion.complete(as: form)
        }
        var (scenario, diagnostics) = ScenarioReader.read(completion.root, as: form)
        scenario?.choices = completion.choices
        scenario?.hasGeneratedFaults = root["timeline"] == nil
        diagnostics = diagnostics.inSourceOrder()
        return (scenario, diagnostics)
    }

    private mutating func complete(as form: ScenarioReader.Form) {
        let hasTrigger = !self.plan.triggers.isEmpty || self.root["watch"] != nil && self.plan.alerts != nil
        let lacksStart = self.root["start"] == nil && !hasTrigger
        // A scenario file is also checked without a runbook, so it must name its nodes.
        let lacksCluster = self.root["cluster"] == nil && form.nameKey != ScenarioReader.Form.file.nameKey
        self.add(lacksStart ? ["start: { at: 0s }"] : [])
        self.add(lacksStart || lacksCluster ? ["assume_success: true"] : [])
        if lacksCluster {
            self.addCluster()
        }
        guard self.root["assume_success"]?.scalar?.resolved == .bool(true) else {
            return
        }
        let people = DefaultPeople(for: self.plan).lines
        if self.root["people"] == nil, !people.isEmpty {
            self.add(people)
            self.choices.append(DefaultScenario.peopleChoice)
        }
        if !lacksCluster, let written = ScenarioReader.read(self.root, as: form).scenario {
            let (names, inventory) = (Set(self.parameters.keys), written.cluster.inventory)
            self.add(SyntheticInventory.chosenParameters(for: self.plan, besides: names, counts: [:], from: inventory))
        }
    }

    private mutating func addCluster() {
        var defaults = DefaultScenario(withoutFault: self.plan, given: self.parameters, configured: nil)
        // A written fault is meant for the first node.
        defaults = self.root["timeline"] == nil && self.plan.triggers.isEmpty ? defaults.withSuitableNodes() : defaults
        self.add(defaults.cluster.lines)
        self.choices.append(defaults.cluster.choice)
        self.add(defaults.chosen)
        guard self.root["timeline"] == nil, self.root["start"] == nil, self.root["watch"] == nil else {
            return
        }
        defaults = defaults.withTriggeringFault() ?? defaults
        self.add(defaults.isTriggered ? defaults.timelineLines : ["start: { at: 0s }"])
        self.choices.append(defaults.faultChoice ?? "the run is started manually, without its trigger")
    }

    /// The texts of the parameters that the user gave.
    private var parameters: [String: String] {
        let written = (self.root["parameters"]?.mapping ?? []).map { pair in
            let elements = (pair.value.sequence ?? []).compactMap(\.scalar?.text)
            return (pair.key.text, pair.value.scalar?.text ?? ParameterText.text(of: .strings(elements)))
        }
        return Dictionary(written) { $1 }.merging(self.given) { $1 }
    }

    private mutating func add(_ chosen: [String: Fact]) {
        self.add(DefaultScenario.lines(of: chosen))
        self.choices += DefaultScenario.choices(of: chosen)
    }

    /// Adds keys, of which the written ones take precedence.
    private mutating func add(_ lines: [String]) {
        let bytes = Array(lines.joined(separator: "\n").utf8)
        if !lines.isEmpty, let added = YAMLDocument.parse(path: DefaultScenario.path, bytes: bytes).root {
            self.root = added.overlaid(by: self.root)
        }
    }
}
