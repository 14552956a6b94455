// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunSimulator
import RunVocabulary
import RunbookLanguage
package import RunbookSource
import RunbookYAML
package import SelfhealConfiguration

/// Keeps the released names and files of the failover and the failback working.
extension RunbookFile {
    /// The digests of the parsed content of the files that 0.1.0 shipped.
    private static let releasedFailovers: Set<String> = [
        "sha256:4593447f5588db88ea98412e988d1fe9e7f5c9af0581b6ed166798988ab409e3",
        "sha256:72702a5259f58aa9ee3f0df9b5451ce453968bb1876294a16466eec486badc56",
        "sha256:123e6ba80710dad8df96a12f00af02e14a8f3db49d6f4f4fb276146f50167618",
        "sha256:d34e98738fab43087fb678c31105f19123d61a8c3fa85f9e49faa9a60ec39dc4",
    ]

    /// Whether it is a copy of a released failover or failback; comments and layout do not count.
    private var isReleasedFailover: Bool {
        guard let name = self.plan?.runbook,
            FailoverNames.all.contains(where: { [$0.current, $0.former].contains(name) })
        else {
            return false
        }
        return self.root.map { Self.releasedFailovers.contains(ContentDigest(ofCanonical: $0.content).description) }
            ?? false
    }

    /// The warning about a copy of a released file.
    var supersededCopy: Diagnostic? {
        guard self.isReleasedFailover, let name = self.plan?.runbook, let span = self.root?["runbook"]?.span,
            let names = FailoverNames.all.first(where: { [$0.current, $0.former].contains(name) })
        else {
            return nil
        }
        let replaced = "; with two clusters and a coordinator, the built-in steps run in its place"
        return Diagnostic(
            code: .supersededCopy,
            severity: .warning,
            message: "this file is the \(name) of version 0.1.0\(name == names.current ? replaced : "")",
            span: span,
            help: "use builtin:\(names.current), or for a site with its own programs builtin:\(names.withSitePrograms)"
        )
    }

    /// Whether a configuration can select other steps for it.
    package var hasVariants: Bool {
        self.isReleasedFailover || self.files.contains { FailoverNames.named(by: $0.path) != nil }
    }

    /// Returns the runbook that runs in place of this one in the configuration, which is usually this one.
    package func variant(for configuration: SelfhealConfiguration) -> RunbookFile {
        guard self.isReleasedFailover, var plan = self.plan else {
            return configuration.usesSitePrograms ? self.withSitePrograms : self
        }
        if configuration.hasBuiltInFailover, FailoverNames.all.contains(where: { $0.current == plan.runbook }) {
            var builtIn = RunbookFile.load(BuiltinPath.prefix + plan.runbook)
            builtIn.diagnostics += self.diagnostics.filter { $0.code == .supersededCopy }
            builtIn.called.append(self.file)
            return builtIn
        }
        // Its trigger has a fixed `for`, which that version replaced with the time that the trigger passes to the run.
        for index in plan.triggers.indices {
            plan.triggers[index].computedHoldsFor = plan.triggers[index].parameters?.first?.value
        }
        var file = self
        file.plan = plan
        return file
    }

    /// Returns the runbook with the site's programs if the scenarios were written for those.
    package func variant(for scenarios: [Scenario]) -> RunbookFile {
        let hasControl = scenarios.contains {
            $0.cluster.hosts.contains { $0.roles.contains(FailoverNames.controlRole) }
        }
        let answersProbe = scenarios.flatMap(\.answers).contains {
            if case .generic(.failover, _) = $0.question { true } else { false }
        }
        return hasControl && !answersProbe ? self.withSitePrograms : self
    }

    /// The runbook in which the built-in failover and failback, also as called runbooks, run the site's programs.
    private var withSitePrograms: RunbookFile {
        guard self.files.contains(where: { FailoverNames.named(by: $0.path) != nil }) else {
            return self
        }
        return RunbookFile.load(self.file.path) { [read = self.readKnownFile] path in
            if let names = FailoverNames.named(by: path) {
                return EmbeddedFiles.read(builtin: names.withSitePrograms, as: names.current)
            }
            return read(path)
        }
    }
}

extension Diagnostic {
    /// Warns about an edited copy whose trigger would tell the run that more time has passed than it has waited.
    static func ignoredThreshold(of plan: Plan, at span: SourceSpan) -> Diagnostic? {
        let threshold = plan.parameters.first { $0.name == "detection_threshold" }?.defaultValue
        let trigger = plan.triggers.first { $0.computedHoldsFor == nil && $0.parameters?.first?.name == "isolated_for" }
        guard let waited = trigger?.holdsFor, case .span(let wanted)? = threshold, waited != wanted else {
            return nil
        }
        return Diagnostic(
            code: .supersededCopy,
            severity: .warning,
            message: "the trigger of '\(plan.runbook)' waits for \(waited), although detection_threshold is \(wanted)",
            span: span,
            help: "write 'for: parameters.detection_threshold' in the trigger"
        )
    }
}

extension Diagnostic.Code {
    package static let supersededCopy = Diagnostic.Code(596)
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
