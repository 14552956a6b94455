// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The outputs of a step whose secrets the engine keeps.
///
/// Expressions see a secret as unknown. Only ``RunContext/secretOutput(_:)`` gets its name.
final class OutputsWithSecrets: CELFieldSource {
    private let fields: [CELRecord.Field]
    fileprivate let secrets: [SecretOutputName]

    init(_ fields: [CELRecord.Field], secrets: [String], of effect: EffectID) {
        self.fields = fields
        self.secrets = secrets.map { SecretOutputName($0, of: effect) }
    }

    var names: [String] {
        self.fields.map(\.name)
    }

    func value(of field: String) -> CELValue? {
        self.fields.first { $0.name == field }?.value
    }
}

extension RunContext {
    /// Returns the secret for which `steps.ID.outputs.NAME` stands, or `nil` for any other expression.
    func secretOutput(_ expression: CELExpression) -> SecretOutputName? {
        guard case .select(let name) = expression.root.kind, case .select(let outputs) = name.operand.kind,
            outputs.field == DeclaredFields.outputs, case .select(let step) = outputs.operand.kind,
            case .global("steps") = step.operand.kind,
            case .record(let record) = self.evaluate(expression.part(name.operand))
        else {
            return nil
        }
        return (record.source as? OutputsWithSecrets)?.secrets.first { $0.output == name.field }
    }
}
