// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

extension RunbookParser {
    private static let kinds = ["condition", "alert", "webhook", "cron"]
    /// The keys that only some trigger kinds accept.
    private static let keys: [(name: String, of: Set<String>)] = [
        ("for", ["condition"]), ("title", ["condition"]), ("times", ["condition", "alert", "webhook"]),
        ("labels", ["alert", "webhook"]), ("objection", ["condition"]),

        ("timezone", ["cron"]), ("catch_up", ["cron"]), ("for_each", ["condition"]),
        ("identified_by", ["webhook"]), ("resolved_when", ["webhook"]), ("job", ["webhook"]),
    ]

    /// Parses a condition, cron, alert or webhook trigger.
    func trigger(_ node: YAMLNode, _ syntax: inout RunbookSyntax) {
        guard var reader = MappingReader(node, what: "a trigger", keys: .trigger, sink: self.sink) else {
            return
        }
        defer { reader.finish() }
        let kinds = reader.pairs(of: Self.kinds)
        let title = reader.plainText("title")
        let forEachNode = reader.take("for_each")
        let forEach = forEachNode.flatMap(self.triggerForEach)
        let (holdsFor, computedHoldsFor) = self.delay("for", &reader)
        let labels = reader.named("labels", "a mapping of labels to values")
        let parameters = reader.named("parameters", "a mapping of parameters to labels or expressions")
        let identifiedBy = reader.texts("identified_by") ?? []
        let states = reader.named("resolved_when", "a mapping of labels to values") ?? []
        let alternatives = states.flatMap { name, node in (node.sequence ?? [node]).map { (name: name, value: $0) } }
        let isJob = reader.bool("job")?.value == true
        var timezone = reader.text("timezone")
        let catchUp = reader.word("catch_up", AlertSyntax.CatchUp.self)
        let times = reader.text("times").flatMap(self.rateLimit)
        let unless = reader.take("unless").flatMap { self.inhibitor($0, of: kinds.first?.key.text) }
        let cooldown = reader.duration("cooldown")
        let objection = reader.expression("objection")
        let limit = reader.text("limit").flatMap(self.rateLimit)
        if kinds.count > 1 {
            self.sink.report(.severalTriggers(at: kinds[1].key.span, first: kinds[0].key.span))
        } else if let pair = kinds.first, pair.key.text != "condition" {
            self.refuseKeys(of: pair.key.text, reader)
            let kind: AlertSyntax.Kind =
                pair.key.text == "cron" ? .cron : pair.key.text == "webhook" ? .webhook : .alert
            guard let text = reader.text(pair.value, pair.key.text),
                let name = kind == .cron ? self.time(text, pair.value, &timezone) : text
            else {
                return
            }
            syntax.alerts.append(
                AlertSyntax(
                    kind: kind,
                    name: name,
                    times: times,
                    unless: unless,
                    labels: self.textPairs(labels, reader),
                    parameters: self.textPairs(parameters, reader),
                    timezone: timezone,
                    catchUp: catchUp,
                    cooldown: cooldown,
                    limit: limit,
                    identifiedBy: identifiedBy,
                    resolvedWhen: self.textPairs(alternatives, reader),
                    isJob: isJob
                )
            )
        } else if let condition = reader.requiredExpression("condition", because: "or 'alert:', 'webhook:', 'cron:'") {
            self.refuseKeys(of: "condition", reader)
            // Without a valid 'for_each', every use of its variable would be reported too.
            guard forEachNode == nil || forEach != nil else {
                return
            }
            syntax.triggers.append(
                TriggerSyntax(
                    title: title,
                    forEach: forEach,
                    condition: condition,
                    parameters: self.arguments(parameters ?? [], reader),
                    holdsFor: holdsFor,
                    computedHoldsFor: computedHoldsFor,
                    times: times,
                    unless: unless,
                    cooldown: cooldown,
                    limit: limit,
                    objection: objection
                )
            )
        }
    }

    private func triggerForEach(_ node: YAMLNode) -> TriggerSyntax.ForEach? {
        let example = "write for_each: { as: node, in: brokers }"
        guard
            var reader = MappingReader(node, what: "'for_each'", keys: .triggerForEach, sink: self.sink, help: example)
        else {
            return nil
        }
        defer { reader.finish() }
        let name = reader.requiredText("as", because: "name the variable: as: node")
        if let name {
            self.checkName(name, what: "variable", cause: .badVariableName)
        }
        let nodes = reader.requiredExpression("in", because: "add the list of nodes: in: brokers")
        return name.flatMap { name in nodes.map { TriggerSyntax.ForEach(name: name, nodes: $0) } }
    }

    /// Parses the inhibit rule (`unless`) of a trigger of the kind `trigger`.
    private func inhibitor(_ node: YAMLNode, of trigger: String?) -> InhibitorSyntax? {
        let example = "write unless: { alert: KafkaBrokerUp, within: 5m }"
        guard var reader = MappingReader(node, what: "'unless'", keys: .inhibitRule, sink: self.sink, help: example)
        else {
            return nil
        }
        defer { reader.finish() }
        let kinds = reader.pairs(of: ["condition", "alert", "webhook"])
        let labels = self.textPairs(reader.named("labels", "a mapping of labels to values"), reader)
        let same = reader.texts("same") ?? []
        _ = reader.require("within", because: "add how long to wait for it, such as within: 5m")
        let within = reader.interval("within")
        let kind = kinds.first?.key.text ?? "condition"
        self.refuseLabels(kind, trigger, reader)
        let sign: InhibitorSyntax.Sign?
        if kinds.count > 1 {
            self.sink.report(.severalTriggers(at: kinds[1].key.span, first: kinds[0].key.span))
            sign = nil
        } else if kind == "condition" {
            sign = reader.requiredExpression("condition", because: "or 'alert:', 'webhook:'").map { .condition($0) }
        } else {
            sign = reader.text(kind).map { .alert(kind == "alert" ? .alert : .webhook, $0, labels: labels, same: same) }
        }
        return sign.flatMap { sign in within.map { InhibitorSyntax(sign: sign, within: $0) } }
    }

    /// Rejects labels on a condition, and label matching for a trigger that has no labels.
    private func refuseLabels(_ kind: String, _ trigger: String?, _ reader: MappingReader) {
        if kind == "condition", let span = reader.keySpan("labels") {
            self.sink.report(.notForThisTrigger("labels", kind, at: span))
        }
        if let span = reader.keySpan("same"),
            let other = [kind, trigger].compactMap({ $0 }).first(where: { $0 == "condition" || $0 == "cron" })
        {
            self.sink.report(.notForThisTrigger("same", other, at: span))
        }
    }

    private func refuseKeys(of trigger: String, _ reader: MappingReader) {
        for key in Self.keys where !key.of.contains(trigger) {
            if let span = reader.keySpan(key.name) {
                self.sink.report(.notForThisTrigger(key.name, trigger, at: span))
            }
        }
    }

    private func time(_ text: Spanned<String>, _ node: YAMLNode, _ timezone: inout Spanned<String>?) -> Spanned<String>?
    {
        do throws(CronSchedule.ParseError) {
            let schedule = try CronSchedule(text.value)
            let zone = try schedule.timezone(beside: timezone?.value)
            timezone = timezone ?? zone.map { Spanned($0, at: text.span) }
            return Spanned(schedule.text, at: text.span)
        } catch {
            let span = node.scalar.map { $0.span(ofUTF8Range: error.place) } ?? text.span
            self.sink.report(.badTime(error, at: span))
            return nil
        }
    }

    func textPairs(
        _ pairs: [(name: Spanned<String>, value: YAMLNode)]?,
        _ reader: MappingReader
    ) -> [TextPairSyntax] {
        (pairs ?? []).compactMap { name, node in
            reader.text(node, name.value).map { TextPairSyntax(name: name, value: $0) }
        }
    }

    private func rateLimit(_ text: Spanned<String>) -> Spanned<RateLimit>? {
        let words = text.value.split(separator: " ")
        guard
            words.count == 3, words[1] == "per", let count = Int(words[0]), count > 0,
            let window = Milliseconds(text: String(words[2]))
        else {
            self.sink.report(.badRateLimit(text.value, at: text.span))
            return nil
        }
        return Spanned(RateLimit(count: count, window: window), at: text.span)
    }
}

extension Diagnostic {
    fileprivate static func badTime(_ mistake: CronSchedule.ParseError, at span: SourceSpan) -> Self {
        Self(code: Code(127), severity: .error, message: mistake.message, span: span, help: mistake.help)
    }
}
