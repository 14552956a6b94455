// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunbookLanguage
import RunbookSource
import RunbookYAML

/// Compiles alert, webhook and cron triggers.
extension RunbookCompiler {
    mutating func alert(_ syntax: AlertSyntax) -> PlanAlert {
        for pair in syntax.parameters {
            self.checkThatTriggersMayGive(pair.name)
        }
        var labels = syntax.labels.map { PlanAlert.Pair(name: $0.name.value, value: $0.value.value) }
        if syntax.kind == .cron {
            if let zone = syntax.timezone, !self.loader.knowsZone(zone.value) {
                self.report(.unknownZone(zone.value, at: zone.span))
            }
            labels = [PlanAlert.Pair(name: PlanAlert.timezoneLabel, value: syntax.timezone?.value ?? "UTC")]
        }
        var alert = PlanAlert(
            kind: Self.kind(syntax.kind),
            name: syntax.name.value,
            labels: labels,
            parameters: syntax.parameters.map { PlanAlert.Pair(name: $0.name.value, value: $0.value.value) }
        )
        if syntax.kind == .cron {
            self.addValues(of: syntax, to: &alert)
            alert.catchUp = syntax.catchUp?.value == .once ? .once : .skip
        }
        alert.times = (syntax.times?.value).map { PlanTimes(count: $0.count, window: $0.window) }
        var conditionScope = self.environment.selectionsOnly
        conditionScope.addSymptoms()
        alert.unless = syntax.unless.flatMap { self.inhibitor($0, in: conditionScope) }
        alert.cooldown = syntax.cooldown?.value
        alert.limit = syntax.limit?.value.count
        alert.limitWindow = syntax.limit?.value.window
        alert.identifiedBy = syntax.identifiedBy.isEmpty ? nil : syntax.identifiedBy.map(\.value)
        let states = syntax.resolvedWhen.map { PlanAlert.Pair(name: $0.name.value, value: $0.value.value) }
        alert.resolvedWhen = states.isEmpty ? nil : states
        alert.job = syntax.isJob && syntax.kind == .webhook ? true : nil
        return alert
    }

    /// Turns a schedule's values into labels of its occurrences, from which parameters are set as for any alert.
    private mutating func addValues(of syntax: AlertSyntax, to alert: inout PlanAlert) {
        alert.parameters = []
        for (name, text) in syntax.parameters.map({ ($0.name, $0.value) }) {
            let label = Selection.name(ofParameter: name.value)
            alert.labels.append(PlanAlert.Pair(name: label, value: text.value))
            alert.parameters.append(PlanAlert.Pair(name: name.value, value: label))
            // The declaration's own errors are reported where it is compiled.
            var scratch = self
            guard
                let parameter = self.syntax.parameters.first(where: { $0.name.value == name.value }).flatMap({
                    scratch.parameter($0)
                }),
                parameter.kind != .secret
            else {
                continue
            }
            let value = ParameterText.fact(text.value, of: parameter.kind)
            if value == nil || value.flatMap(parameter.textProblem) != nil {
                let help = "expected \(parameter.pattern.map { "a text that matches \($0)" } ?? parameter.kind.example)"
                self.report(.badValue(name.value, "'\(text.value.prefix(60))'", at: text.span, help: help))
            }
        }
    }

    mutating func checkThatTriggersMayGive(_ name: Spanned<String>) {
        let known = self.syntax.parameters.filter { $0.kind?.value != .secret }.map(\.name.value)
        if !known.contains(name.value) {
            self.report(.noParameterForLabel(name.value, at: name.span, known: known))
        }
    }

    mutating func inhibitor(_ syntax: InhibitorSyntax, in scope: TypeScope) -> PlanInhibitor? {
        switch syntax.sign {
        case .condition(let condition):
            self.expression(condition, expecting: .bool, in: scope)
                .map { PlanInhibitor(.condition($0), within: syntax.within.value) }
        case .alert(let kind, let name, let labels, let same):
            PlanInhibitor(
                .alert(
                    PlanAlert(
                        kind: Self.kind(kind),
                        name: name.value,
                        labels: labels.map { PlanAlert.Pair(name: $0.name.value, value: $0.value.value) },
                        parameters: []
                    ),
                    same: same.map(\.value)
                ),
                within: syntax.within.value
            )
        }
    }

    private static func kind(_ kind: AlertSyntax.Kind) -> PlanAlert.Kind {
        switch kind {
        case .alert: .alert
        case .webhook: .webhook
        case .cron: .cron
        }
    }
}

extension Diagnostic {
    static func unknownZone(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(128),
            severity: .error,
            message: "unknown time zone '\(name)'",
            span: span,
            help:
                "use an IANA name such as Europe/Berlin; 'ls /usr/share/zoneinfo' lists them (Debian package "
                + "'tzdata')"
        )
    }

    fileprivate static func noParameterForLabel(_ name: String, at span: SourceSpan, known: [String]) -> Self {
        Self(
            code: Code(247),
            severity: .error,
            message: "there is no parameter '\(name)' that a trigger can set",
            span: span,
            help: DidYouMean.help(for: name, among: known)
                ?? (known.isEmpty
                    ? "declare it: parameters: { \(name): { type: string } }"
                    : "available parameters: \(known.joined(separator: ", ")); a trigger cannot set a secret")
        )
    }
}
