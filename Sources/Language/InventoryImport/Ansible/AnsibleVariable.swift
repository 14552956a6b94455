// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A variable of a host or a group.
struct AnsibleVariable {
    static let vaultHeader = "$ANSIBLE_VAULT"

    /// The former names of connection variables.
    private static let aliases = [
        "ansible_ssh_host": "ansible_host", "ansible_ssh_port": "ansible_port", "ansible_ssh_user": "ansible_user",
        "ansible_private_key_file": "ansible_ssh_private_key_file", "ansible_sudo": "ansible_become",
        "ansible_sudo_user": "ansible_become_user", "ansible_become_pass": "ansible_become_password",
        "ansible_sudo_pass": "ansible_become_password", "ansible_sudo_password": "ansible_become_password",
    ]
    /// The names that Ansible prefers to their synonyms, wherever each of them is set.
    private static let preferredNames: Set<String> = [
        "ansible_ssh_host", "ansible_ssh_port", "ansible_ssh_user", "ansible_ssh_private_key_file", "ansible_sudo_user",
    ]

    private static let labelLengthLimit = 64
    /// A longer run of letters and digits may be a token.
    private static let labelWordLimit = 19

    let name: String
    /// `nil` for a list or a mapping.
    var value: String?
    let place: SourceLine
    /// The variable as a message names it.
    var subject: String
    /// Whether its spelling wins over the other spellings of the same setting.
    var isPreferred: Bool

    init(name: String, value: String?, place: SourceLine) {
        self.name = Self.aliases[name] ?? name
        self.isPreferred = Self.preferredNames.contains(name)
        self.value = value
        self.place = place
        self.subject = "variable \(name.quotedIfPlain)"
    }

    /// Returns the variable with each `{{ NAME }}` replaced, if the other variable could be a label.
    func expanded(with variables: [String: AnsibleVariable], host: String) -> AnsibleVariable {
        guard var rest = self.value?[...] else {
            return self
        }
        var text = ""
        while let open = rest.firstRange(of: "{{"), let close = rest[open.upperBound...].firstRange(of: "}}") {
            let name = String(rest[open.upperBound..<close.lowerBound].trimmed)
            let plain = variables[name].flatMap { $0.problem == nil && $0.isLabel ? $0.value : nil }
            guard let value = name == "inventory_hostname" ? host : plain else {
                return self
            }
            text += String(rest[..<open.lowerBound]) + value
            rest = rest[close.upperBound...]
        }
        var variable = self
        variable.value = text + String(rest)
        return variable
    }

    /// The reason that the value cannot be used anywhere, or `nil`.
    var problem: String? {
        let isSecret = SecretNames.mayBeSecret(self.name) && self.name != "ansible_ssh_private_key_file"
        if isSecret || self.value?.contains(Self.vaultHeader) == true {
            return "it may be a secret, and secrets are never copied"
        }
        guard let value = self.value else {
            return "it is a list or a mapping, and a label is text"
        }
        return value.contains("{{") || value.contains("{%") ? "it is a template, which only Ansible can evaluate" : nil
    }

    /// Whether the name and the value are short and plain, unlike a token or a URL with credentials.
    var isLabel: Bool {
        guard let value = self.value, !self.name.isEmpty, self.name.isPlain(allowing: "_-.") else {
            return false
        }
        return value.count <= Self.labelLengthLimit && value.filter { !$0.isLetter }.isPlain(allowing: "._-/:, ")
            && !value.contains("://")
            && value.split { !$0.isLetter && !$0.isNumber }.allSatisfy { $0.count <= Self.labelWordLimit }
    }
}
