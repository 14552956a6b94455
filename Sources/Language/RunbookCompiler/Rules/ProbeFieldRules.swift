// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunbookLanguage
import RunbookSource

/// Warns about reading a result field that the probe did not request, and that is therefore always unknown.
enum ProbeFieldRules {
    private static let kafka = Dictionary(uniqueKeysWithValues: KafkaProbeSpec.allCases.map { ($0, $0.fields) })
    private static let zookeeper: [ZooKeeperProbeSpec: [String]] = [
        .mntr: ["synced_followers", "quorum_size"], .clusterID: ["cluster_id"],
        .diskEpoch: [
            "data", "first_record_time", "last_record_time", "committed_zxid", "kept_zxid", "zxid_gaps", "log_dir",
        ],
    ]

    private static let allFields = Set(Self.kafka.values.joined()).union(Self.zookeeper.values.joined())

    /// A quick check for such a field name after a dot, which lets most runbooks skip the rule.
    static func mayConcern(_ expression: CELExpression) -> Bool {
        var rest = expression.text.utf8[...]
        while let dot = rest.firstIndex(of: UInt8(ascii: ".")) {
            rest = rest[dot...].dropFirst()
            let name = rest.prefix { $0 == UInt8(ascii: "_") || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0) }
            if self.allFields.contains(String(Substring(name))) {
                return true
            }
        }
        return false
    }

    static func check(_ regions: [RuleRegion], _ known: StepTypes) -> [Diagnostic] {
        regions.flatMap(\.steps).flatMap { step in
            step.readings.flatMap { self.check($0.expression, of: $0.probe, among: known) }
        }
    }

    /// Checks one expression, in which `result` comes from the probe `own`.
    ///
    /// Expressions that read anything but probe results, or contain a map literal, are skipped because the field may
    /// belong to that value.
    static func check(_ expression: ExpressionSyntax, of own: ProbeKindSyntax?, among known: StepTypes) -> [Diagnostic]
    {
        guard let cel = expression.cel, self.mayConcern(cel), !cel.text.holds("{") else {
            return []
        }
        var probes: [ProbeKindSyntax?] = []
        for reference in cel.referencedPaths {
            switch reference.root {
            case "result", "results": probes.append(own)
            case "steps": probes.append(reference.path.dropFirst().first.flatMap(known.step(named:))?.probe)
            case let name where known.definitions[name] != nil: probes.append(nil)
            default: break
            }
        }
        var reported: Set<String> = []
        return self.fields(in: cel.root).compactMap { selection in
            let missing = probes.map { self.question(for: selection.field, thatIsMissingIn: $0) }
            guard let question = missing.first ?? nil, !missing.contains(nil), reported.insert(question).inserted else {
                return nil
            }
            return .waivableError(
                Diagnostic.Code(465),
                "'\(selection.field)' is always unknown, because the probe does not request it",
                at: expression.span(of: selection.fieldRange),
                help: "add '\(question)' to the probe's 'ask'"
            )
        }
    }

    private static func question(for field: String, thatIsMissingIn probe: ProbeKindSyntax?) -> String? {
        let (question, asked): (String?, [Spanned<String>]) =
            switch probe {
            case .kafka(let ask): (self.kafka.first { $0.value.contains(field) }?.key.rawValue, ask)
            case .zookeeper(let ask): (self.zookeeper.first { $0.value.contains(field) }?.key.rawValue, ask)
            default: (nil, [])
            }
        return asked.contains { $0.value == question } ? nil : question
    }

    /// Returns the selections on possible results, such as `result.a`, `r.a` and `results[0].a`.
    private static func fields(in node: CELNode) -> [CELSelection] {
        let inside = node.children.flatMap(self.fields)
        guard case .select(let selection) = node.kind else {
            return inside
        }
        switch selection.operand.kind {
        case .global("result"), .local, .index: return inside + [selection]
        default: return inside
        }
    }
}

extension StepSyntax {
    /// The deciding expressions, each with the probe that its `result` comes from.
    var readings: [(expression: ExpressionSyntax, probe: ProbeKindSyntax?)] {
        var own: [ExpressionSyntax?] = [self.targets]
        switch self.verb {
        case .wait(let wait): own += [wait.until, wait.abortIf]
        case .forEach(let loop): own.append(loop.elements)
        case .set(let values): own += values.map(\.value)
        default: break
        }
        let verified = [self.verify?.expect, self.verify?.abortIf].compactMap { $0.map { ($0, self.verify?.probe) } }
        return (self.conditions + own.compactMap { $0 }).map { ($0, self.probe) } + verified
    }
}
