// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions

/// A named finding of a monitor, such as a full disk, which triggers can read and which leaves a node's health alone.
package struct Symptom: Hashable, Sendable, Codable {
    package var name: String
    /// A boolean, or a text that is empty while the symptom is absent.
    package var value: Expression

    package init(name: String, value: Expression) {
        self.name = name
        self.value = value
    }

    /// Returns the name under which a symptom appears among a monitor's facts.
    package static func factName(_ name: String) -> String {
        "symptoms.\(name)"
    }

    /// The fact that lists the symptoms that a monitor has found, and so tells its result from one about health.
    package static let marker = "symptoms"

    /// The symptom that names a node's repair, which a monitor may report before the node's health changes.
    package static let repair = "repair"
    /// The symptom whose text says what is wrong with a node, for its pages and its status.
    package static let finding = "finding"

    package var factName: String { Self.factName(self.name) }

    /// The fact that lists what the symptom was found on, if its value is `LIST.exists(…)`.
    package var subjectsFactName: String { "\(self.factName).subjects" }

    /// Returns the expression for the elements that make a value of the form `LIST.exists(…)` true.
    package var subjects: CELExpression? {
        guard case .macro(let macro) = self.value.cel.root.kind, macro.name == .exists else {
            return nil
        }
        var text = Array(self.value.cel.text.utf8)
        text.replaceSubrange(macro.nameRange, with: CELMacro.Name.filter.rawValue.utf8)
        return CELExpression.parse(String(decoding: text, as: UTF8.self)).0
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case value = "value"
    }
}

extension Node {
    /// The monitors that decide the node's health, followed by those that report symptoms.
    package var scheduledMonitors: [NodeMonitor] {
        self.symptomMonitors.map { self.allMonitors + $0 } ?? self.allMonitors
    }

    package var symptoms: [Symptom] {
        self.symptomMonitors?.flatMap { $0.symptoms ?? [] } ?? []
    }
}

extension Expression {
    /// The first call of a function that reads symptoms.
    package var symptomCall: CELCallSite? {
        guard HostFunctions.readingSymptoms.contains(where: self.text.contains) else {
            return nil
        }
        return self.cel.calls.first { HostFunctions.readingSymptoms.contains($0.name) }
    }
}

extension PlanTrigger {
    package var readsSymptoms: Bool { self.expressions.contains { $0.symptomCall != nil } }

    package func reads(symptom name: String) -> Bool {
        self.expressions.contains {
            $0.text.contains("'\(name)'") || $0.text.contains("\"\(name)\"")
                || HostFunctions.startSymptoms.contains(name) && $0.text.contains("start_kind(")
        }
    }
}
