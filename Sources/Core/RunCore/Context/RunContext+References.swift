// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Determines which references to secrets in a rendered template came from the configuration; see ``ReferenceText``.
///
/// Three kinds of value are sealed: settings, parameters that have their default, and configured labels. Variables,
/// loop elements and the arguments of calls keep a sealed copy of what was computed from those. Nothing else is sealed,
/// so a new source of data needs no code to be safe.
extension RunContext {
    /// Renders a template for a command, request or probe; `nil` if any value is unknown.
    ///
    /// Every reference that did not come from the configuration is escaped.
    func outgoingText(of template: Template, with extra: NamedValues = [:], as role: TextRole = .plain) -> String? {
        self.exactText(of: template, with: extra, as: role).map {
            ReferenceText.outgoing($0, sealed: self.sealing.exactText(of: template, with: extra, as: role))
        } ?? self.textWithPlaceholders(of: template, with: extra)
    }

    /// A context that evaluates expressions with sealed references.
    var sealing: RunContext {
        var context = self
        context.isSealing = true
        return context
    }

    /// Returns an expression's value with sealed references, or `nil` if `plain`, its ordinary value, has none.
    func sealedValue(of expression: CELExpression, plain: CELValue, with extra: NamedValues = [:]) -> CELValue? {
        guard plain.hasReference else {
            return nil
        }
        var variables = self.variables(of: expression, with: extra)
        for (name, value) in variables {
            variables[name] = (extra[name] ?? self.sealedRoot(name) ?? value).withSealedFields
        }
        return self.evaluate(expression, among: variables)
    }

    private func sealedRoot(_ name: String) -> CELValue? {
        if let entry = self.variable(name) {
            return entry.sealed.map { NodeValue.refreshed($0, in: self) }
        }
        switch name {
        case "settings":
            return .record(CELRecord(name, fields: self.settings.map { .init($0.name, $0.value.value.sealed) }))
        case "parameters":
            let values = self.parameters.merging(self.frame?.value.sealedParameters ?? self.sealedDefaults) { $1 }
            return .record(CELRecord(name, fields: values.map { .init($0.key, $0.value) }))
        default: return nil
        }
    }

    private var sealedDefaults: [String: CELValue] {
        var values: [String: CELValue] = [:]
        for parameter in self.plan.parameters
        where !parameter.kind.holdsNodes && parameter.defaultValue == self.binding.parameters[parameter.name] {
            values[parameter.name] = parameter.defaultValue?.value.sealed
        }
        return values
    }
}

/// The fields of a record that holds configured values.
protocol SealableFields: CELFieldSource {
    /// Returns a field with sealed references, or `nil` if it has no configured value.
    func sealedValue(of field: String) -> CELValue?
}

/// A record in which one field has a sealed copy.
final class FieldsWithSealedCopy: SealableFields {
    private let record: CELRecord
    private let sealed: CELRecord.Field

    init(_ record: CELRecord, sealed: CELRecord.Field) {
        self.record = record
        self.sealed = sealed
    }

    var names: [String] {
        self.record.fields.map(\.name)
    }

    func value(of field: String) -> CELValue? {
        self.record[field]
    }

    func sealedValue(of field: String) -> CELValue? {
        field == self.sealed.name ? self.sealed.value : nil
    }
}

/// A view of a record in which the ``SealableFields`` at any depth are sealed.
private final class SealedFields: CELFieldSource {
    private let record: CELRecord

    init(_ record: CELRecord) {
        self.record = record
    }

    var names: [String] {
        self.record.source?.names ?? self.record.fields.map(\.name)
    }

    func value(of field: String) -> CELValue? {
        ((self.record.source as? any SealableFields)?.sealedValue(of: field) ?? self.record[field])?.withSealedFields
    }
}

extension CELValue {
    /// The value with the configured fields of its records sealed, such as the labels of nodes.
    var withSealedFields: CELValue {
        switch self {
        case .record(let record):
            .record(CELRecord(record.typeName, identity: record.identity, source: SealedFields(record)))
        case .list(let elements): .list(elements.map(\.withSealedFields))
        case .map(let map):
            (try? CELMap(map.entries.map { CELMap.Entry($0.key, $0.value.withSealedFields) })).map { .map($0) } ?? self
        case .optional(let value): .optional(value?.withSealedFields)
        default: self
        }
    }

    /// A value from the configuration with its references sealed.
    var sealed: CELValue {
        switch self {
        case .string(let text): .string(ReferenceText.sealed(text))
        case .list(let elements): .list(elements.map(\.sealed))
        default: self
        }
    }

    /// Whether a text in the value has a reference; records are left out, because they seal their own fields.
    fileprivate var hasReference: Bool {
        switch self {
        case .string(let text): ReferenceText.occurs(in: text)
        case .list(let elements): elements.contains { $0.hasReference }
        case .map(let map): map.entries.contains { $0.key.hasReference || $0.value.hasReference }
        case .optional(let value): value?.hasReference ?? false
        default: false
        }
    }
}
