// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Resolves names and evaluates expressions.
extension RunContext {
    // MARK: Names

    func variable(_ name: String) -> NamedValues.Entry? {
        for index in self.scopes.indices.reversed() {
            if let entry = self.scopes[index].variables.entry(name) {
                return entry
            }
            // A called runbook cannot see its caller's scopes.
            if self.scopes[index].frame != nil {
                return nil
            }
        }
        return nil
    }

    /// The value of a name at the root of an expression; `nil` for a name that the checker would have refused.
    private func value(ofRoot name: String) -> CELValue? {
        if let entry = self.variable(name) {
            return entry.containsNodes ? NodeValue.refreshed(entry.value, in: self) : entry.value
        }
        switch name {
        case "parameters":
            return .record(CELRecord("parameters", fields: self.parameters.map { .init($0.key, $0.value) }))
        case "steps":
            return .record(CELRecord("steps", source: StepFields(of: self)))
        case "settings":
            return .record(CELRecord("settings", fields: self.settings.map { .init($0.name, $0.value.value) }))
        case "run":
            let names = [
                "id", "elapsed", "step", "reason", "trigger_resolved", "now", "requested_by", "unattended",
                "unattended_repairs", "left_out", "start_approved",
            ]
            let fields = names.compactMap { name in
                self.value(ofRun: name).map { CELRecord.Field(name, $0) }
            }
            return .record(CELRecord("run", fields: fields))
        case "clusters": return self.clustersValue
        case "cluster":
            return .record(
                CELRecord(
                    "cluster",
                    fields: [
                        .init("name", .string(self.inventory.clusterName)),
                        .init("id", .string(self.inventory.clusterID)),
                    ]
                )
            )
        default:
            return self.selection(name).map { self.list(of: $0, name) }
        }
    }

    /// Returns a selection as a list.
    ///
    /// It is unknown if the inventory lacks some of its nodes, because a majority of the rest would be wrong.
    private func list(of selection: ResolvedSelection, _ name: String) -> CELValue {
        guard !selection.isUndecided else {
            return .undecided
        }
        guard selection.missing.isEmpty else {
            return .unknown(.notInInventory(selection.missing, selection: name))
        }
        if let label = selection.unknownLabel {
            return .unknown(CELUnknown("the value of the label '\(label)' that '\(name)' selects is unknown"))
        }
        return .list(selection.places.map { self.value(ofNodeAt: $0) })
    }

    private var clustersValue: CELValue {
        let entries = (self.inventory.clusters ?? []).map { cluster in
            let fields: [CELRecord.Field] = [
                .init("name", .string(cluster.name)), .init("id", .string(cluster.id)),
                .init("datacenter", .string(cluster.datacenter)),
            ]
            let record = CELRecord(ResultTypes.namedCluster.name, fields: fields)
            return CELMap.Entry(.string(cluster.key), .record(record))
        }
        do {
            return .map(try CELMap(entries))
        } catch {
            return .unknown(CELUnknown(error.message))
        }
    }

    private func value(ofRun field: String) -> CELValue? {
        switch field {
        case _ where self.guesser?.lacksRunData == true && ["now", "requested_by", "elapsed"].contains(field):
            .opaque(OpaqueSource(name: field).term)
        case "reason": .string(self.reason)
        case "step": .string(self.failedStep)
        case "trigger_resolved": .bool(self.isTriggerResolved)
        case "unattended": .bool(self.binding.onEvidence != nil)
        case "unattended_repairs": .bool(self.binding.onEvidence == .unattendedRepairs)
        case "start_approved" where self.frame != nil: .bool(false)
        case "start_approved" where self.guesser?.lacksRunData == true: .opaque(OpaqueSource(name: field).term)
        case "start_approved": .bool(self.binding.plan.hasEntryGate)
        case "left_out": Fact.strings((self.binding.leftOut ?? []).map(\.text)).value
        case "id": .string(self.idInExpressions.text)
        case "now" where self.dryRun?.value.hasChanged == true: .undecided
        case "elapsed" where self.dryRun?.value.assumed.isEmpty == false: .undecided
        case "now": self.now.value
        case "requested_by": .string(self.binding.requestedBy.text)
        case "elapsed": Fact.span(self.now.elapsed(since: self.startedAt)).value
        default: nil
        }
    }

    /// Returns the value at a path, or `nil` if it needs a full evaluation by name.
    private func value(of path: CELPath, with extra: NamedValues) -> CELValue? {
        if let value = extra[path.root] {
            return value.value(behind: path.fields[...])
        }
        if !path.fields.isEmpty, self.variable(path.root) == nil {
            switch path.root {
            case "run": return self.value(ofRun: path.fields[0])?.value(behind: path.fields[1...])
            case "steps" where path.fields.count > 1:
                let value =
                    self.record(of: path.fields[0]).map { $0.value(of: path.fields[1]) }
                    ?? StepRecord.value(ofUnreached: path.fields[1])
                guard let value else {
                    break
                }
                return self.refreshed(value, asField: path.fields[1]).value(behind: path.fields[2...])
            case "cluster" where path.fields[0] == "id":
                return CELValue.string(self.inventory.clusterID).value(behind: path.fields[1...])
            case "cluster" where path.fields[0] == "name":
                return CELValue.string(self.inventory.clusterName).value(behind: path.fields[1...])
            case "parameters": return self.parameter(path.fields[0])?.value(behind: path.fields[1...])
            case "settings":
                let setting = self.settings.first { $0.name == path.fields[0] }
                return setting?.value.value.value(behind: path.fields[1...])
            default: break
            }
        }
        return self.value(ofRoot: path.root)?.value(behind: path.fields[...])
    }

    // MARK: Evaluation

    /// Evaluates an expression with the current facts.
    ///
    /// An error yields unknown, with the error as the reason.
    func evaluate(_ expression: CELExpression, with extra: NamedValues = [:]) -> CELValue {
        let value = self.plainValue(of: expression, with: extra, self.pinned.functions)
        return self.isSealing ? self.sealedValue(of: expression, plain: value, with: extra) ?? value : value
    }

    func plainValue(of expression: CELExpression, with extra: NamedValues, _ functions: CELHostFunctions) -> CELValue {
        do {
            let value = try expression.pathTree.evaluate(
                hostFunctions: functions,
                costLimit: self.pinned.costLimit
            ) { self.value(of: $0, with: extra) }
            return value ?? self.evaluate(expression, among: self.variables(of: expression, with: extra), functions)
        } catch {
            return .unknown(CELUnknown(error.message))
        }
    }

    /// Evaluates an expression by resolving whole names, which is slower but produces error messages.
    func evaluate(
        _ expression: CELExpression,
        among variables: [String: CELValue],
        _ functions: CELHostFunctions? = nil
    ) -> CELValue {
        do {
            return try expression.evaluate(
                CELActivation(variables),
                hostFunctions: functions ?? self.pinned.functions,
                costLimit: self.pinned.costLimit
            )
        } catch {
            return .unknown(CELUnknown(error.message))
        }
    }

    /// The values of the names that an expression reads.
    func variables(of expression: CELExpression, with extra: NamedValues) -> [String: CELValue] {
        var variables: [String: CELValue] = [:]
        for name in expression.freeNames {
            variables[name] = extra[name] ?? self.value(ofRoot: name)
        }
        return variables
    }

    func evaluate(_ expression: Expression, with extra: NamedValues = [:]) -> CELValue {
        self.evaluate(expression.cel, with: extra)
    }

    func verdict(on expression: Expression, with extra: NamedValues = [:]) -> Verdict {
        Verdict(self.decideCondition(expression, with: extra), of: expression)
    }

}

/// The result of a condition: true, false or unknown.
enum Verdict: Hashable, Sendable {
    case holds
    case fails
    case unknown(reason: String)

    init(_ value: CELValue, of expression: Expression) {
        switch value {
        case .bool(true): self = .holds
        case .bool(false): self = .fails
        case .unknown(let unknown): self = .unknown(reason: unknown.description)
        default: self = .unknown(reason: "'\(expression.text)' is no condition")
        }
    }
}
