// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookYAML
import SelfhealConfiguration

/// Refuses a failover that would otherwise run other steps, or with other values, than it did in 0.5.0.
enum SupersededFailover {
    /// The digests of the parsed content of the files that 0.1.0 shipped.
    private static let firstFiles: Set<String> = [
        "sha256:4593447f5588db88ea98412e988d1fe9e7f5c9af0581b6ed166798988ab409e3",
        "sha256:72702a5259f58aa9ee3f0df9b5451ce453968bb1876294a16466eec486badc56",
        "sha256:123e6ba80710dad8df96a12f00af02e14a8f3db49d6f4f4fb276146f50167618",
        "sha256:d34e98738fab43087fb678c31105f19123d61a8c3fa85f9e49faa9a60ec39dc4",
    ]

    /// Returns an error for a copy of one of those files; comments and layout do not count.
    static func copy(_ root: YAMLNode?) -> Diagnostic? {
        guard let root, let name = root["runbook"]?.scalar,
            case let current = RemovedRunbooks.successors[name.text] ?? name.text,
            RemovedRunbooks.successors.values.contains(current),
            self.firstFiles.contains(ContentDigest(ofCanonical: root.content).description)
        else {
            return nil
        }
        return self.diagnostic(
            "this file is the \(name.text) of version 0.1.0",
            at: name.span,
            help: "with a coordinator, use builtin:\(current); \(RemovedRunbooks.stepForSitePrograms(as: current))"
        )
    }

    /// Returns an error if the runbook relies on steps or values that this configuration no longer gives it.
    static func problem(of plan: Plan, in configuration: SelfhealConfiguration, at span: SourceSpan) -> Diagnostic? {
        if plan.assessesFailover, configuration.usesSitePrograms {
            let name = plan.runbook == "multi_dc_failback" ? plan.runbook : "multi_dc_failover"
            return self.diagnostic(
                "'\(plan.runbook)' needs two clusters and a coordinator, and does not run the site's programs instead",
                at: span,
                help: RemovedRunbooks.stepForSitePrograms(as: name)
            )
        }
        guard let current = RemovedRunbooks.successors[plan.runbook],
            !self.uses(of: current, in: configuration).isSubset(of: self.uses(of: plan.runbook, in: configuration))
        else {
            return nil
        }
        return self.diagnostic(
            "the configuration has values or an escalation for '\(current)', which do not apply to '\(plan.runbook)'",
            at: span,
            help: "rename the file to \(current).yaml, and write 'runbook: \(current)' in it"
        )
    }

    /// Warns about an edited copy whose trigger would tell the run that more time has passed than it has waited.
    static func ignoredThreshold(of plan: Plan, at span: SourceSpan) -> Diagnostic? {
        let threshold = plan.parameters.first { $0.name == "detection_threshold" }?.defaultValue
        let trigger = plan.triggers.first { $0.computedHoldsFor == nil && $0.parameters?.first?.name == "isolated_for" }
        guard let waited = trigger?.holdsFor, case .span(let wanted)? = threshold, waited != wanted else {
            return nil
        }
        return self.diagnostic(
            "the trigger of '\(plan.runbook)' waits for \(waited), although detection_threshold is \(wanted)",
            at: span,
            help: "write 'for: parameters.detection_threshold' in the trigger",
            severity: .warning
        )
    }

    /// Returns the names of the defaults and the escalation policies that the configuration has for a runbook.
    private static func uses(of runbook: String, in configuration: SelfhealConfiguration) -> Set<String> {
        let policies = configuration.escalation.policies.filter { $0.runbooks?.contains(runbook) == true }
        return Set(configuration.defaults.filter { $0.runbook.value == runbook }.map(\.name.value))
            .union(policies.map(\.name))
    }

    private static func diagnostic(
        _ message: String,
        at span: SourceSpan,
        help: String,
        severity: Diagnostic.Severity = .error
    ) -> Diagnostic {
        Diagnostic(code: Diagnostic.Code(596), severity: severity, message: message, span: span, help: help)
    }
}

extension YAMLNode {
    fileprivate var content: JSON {
        switch self.kind {
        case .scalar(let scalar): .string(scalar.text)
        case .sequence(let nodes): .array(nodes.map(\.content))
        case .mapping(let pairs): .object(pairs.map { JSONMember($0.key.text, $0.value.content) })
        }
    }
}
