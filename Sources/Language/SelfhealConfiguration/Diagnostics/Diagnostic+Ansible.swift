// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

extension Diagnostic {
    /// Returns a diagnostic that names the import command, if the file is an Ansible inventory in YAML or INI.
    static func ansibleInventory(_ document: YAMLDocument) -> Self? {
        guard let span = document.ansibleGroup ?? document.ansibleSection else {
            return nil
        }
        return Self(
            code: Code(569),
            severity: .error,
            message: "this is an Ansible inventory, not a Selfheal configuration",
            span: span,
            help: "convert it with 'selfheal inventory import \(document.file.path)'; its groups become roles"
        )
    }
}

extension YAMLDocument {
    /// The first group, if every top-level key is a group.
    fileprivate var ansibleGroup: SourceSpan? {
        let groups = (self.root?.mapping ?? []).filter { !$0.value.isNull }
        let areGroups = groups.allSatisfy { group in
            group.key.text != "cluster"
                && group.value.mapping?.allSatisfy { ["hosts", "children", "vars"].contains($0.key.text) } == true
        }
        return areGroups ? groups.first { $0.value.mapping?.isEmpty == false }?.key.span : nil
    }

    /// The whole file, if it has INI sections or Ansible's variables and is not a YAML mapping.
    ///
    /// No line is shown, because it may have a password.
    fileprivate var ansibleSection: SourceSpan? {
        guard !self.isUsable || self.root?.mapping == nil else {
            return nil
        }
        let lines = self.file.text.drop { $0 == "\u{FEFF}" }.split(whereSeparator: \.isNewline).filter { line in
            line.first { !$0.isWhitespace }.map { $0 != "#" && $0 != ";" } ?? false
        }
        let firstWords = lines.map { $0.drop(while: \.isWhitespace).prefix { !$0.isWhitespace } }
        let hasSection = lines.count > 1 && firstWords.contains { $0.hasPrefix("[") && $0.hasSuffix("]") }
        let hasVariable = lines.contains { $0.contains("ansible_") && $0.contains("=") }
        let isINI = (hasSection || hasVariable) && !firstWords.contains { $0.hasSuffix(":") || $0 == "-" }
        return isINI ? .wholeFile(self.file.path) : nil
    }
}
