// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan

extension Action {
    /// The name under which a report has the fingerprint of a file's secret content.
    package static let contentFingerprint = "content"
    /// The start of the name of a secret parameter in ``secretNames``.
    package static let parameterPrefix = "parameters."

    /// The secret parameters, and the references to configured secrets, that it sends.
    package var secretNames: Set<String> {
        var names = Set(self.texts.flatMap(ReferenceText.references))
        for case .secret(let name) in self.variables.flatMap(\.pieces) where SecretOutputName(name) == nil {
            names.insert(Self.parameterPrefix + name)
        }
        return names
    }

    /// The secret outputs that it sends.
    package var sentOutputs: [SecretOutputName] {
        self.variables.flatMap(\.pieces).compactMap {
            if case .secret(let name) = $0 { SecretOutputName(name) } else { nil }
        }
    }

    /// Whether its step has a secret output, so that nothing that it prints may be shown or stored.
    package var makesSecret: Bool {
        !self.hiddenOutputs.isEmpty
    }

    package var isRequest: Bool {
        if case .request = self.command { true } else { false }
    }

    package var variables: [Variable] {
        let own: [Variable] =
            switch self.command {
            case .arguments: []
            case .script(_, let environment): environment
            case .request(let request): request.headers + [request.body].compactMap { $0 }
            }
        return own + self.setting.environment + [self.setting.input].compactMap { $0 }
    }

    /// The rendered texts, with references in place of secrets.
    package var texts: [String] {
        let own: [String] =
            switch self.command {
            case .arguments(let words): words
            case .script: self.setting.scriptFile?.arguments ?? []
            case .request(let request): [request.url]
            }
        return own + self.variables.map(\.value)
            + [self.setting.directory, self.setting.toolSite?.summary].compactMap { $0 }
    }
}
