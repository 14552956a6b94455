// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookLanguage
import RunbookSource

/// Compiles the approvers that settings name, as in `role:${{ settings.approver_role }}`.
///
/// No other expression is allowed there, because approvers are checked against the configuration before a run starts.
extension RunbookCompiler {
    mutating func approverSources(_ texts: [Spanned<String>]) -> [ApproverSource] {
        var sources: [ApproverSource] = []
        for text in texts {
            if !text.value.holds("${{") {
                sources += self.approvers([text]).map { ApproverSource($0) }
            } else if let source = self.approverSource(naming: text) {
                sources.append(source)
            }
        }
        return sources
    }

    private mutating func approverSource(naming text: Spanned<String>) -> ApproverSource? {
        let written = String(text.value.filter { $0 != " " })
        for setting in self.syntax.settings where setting.kind?.value == .string {
            let name = setting.name.value
            for prefix in ["role:", "person:"] where written == prefix + "${{settings.\(name)}}" {
                self.settingUse.note(name: name)
                if let approver = Approver(text: prefix + (setting.defaultValue?.value ?? "")) {
                    return ApproverSource(approver, setting: name)
                }
            }
        }
        self.report(
            Diagnostic(
                code: Diagnostic.Code(224),
                severity: .error,
                message: "'\(text.value)' is not a valid approver",
                span: text.span,
                help:
                    "write \"role:${{ settings.NAME }}\", and declare NAME with 'type: string' and a role as its default"
            )
        )
        return nil
    }
}
