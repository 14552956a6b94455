// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Reads `ansible.cfg`, whose settings are the defaults of the connection variables.
extension AnsibleInventory {
    /// The variable that overrides each setting, by `SECTION.KEY`.
    private static let settingVariables = [
        "defaults.remote_user": "ansible_user", "defaults.remote_port": "ansible_port",
        "defaults.private_key_file": "ansible_ssh_private_key_file", "defaults.transport": "ansible_connection",
        "defaults.become_password_file": "ansible_become_password",
        "privilege_escalation.become": "ansible_become", "privilege_escalation.become_user": "ansible_become_user",
        "privilege_escalation.become_method": "ansible_become_method",
        "privilege_escalation.become_ask_pass": "ansible_become_ask_pass",
        "sudo_become_plugin.user": "ansible_become_user", "sudo_become_plugin.password": "ansible_become_password",
        "ssh_connection.ssh_args": "ansible_ssh_args", "ssh_connection.ssh_common_args": "ansible_ssh_common_args",
        "ssh_connection.ssh_extra_args": "ansible_ssh_extra_args",
    ]

    /// Adds the settings of an `ansible.cfg`.
    package mutating func add(settings source: SourceText) {
        self.result.settingsFile = source.path
        var section = ""
        for (place, text) in source.lines {
            let line = text.firstRange(of: " ;").map { text[..<$0.lowerBound].trimmed } ?? text
            if line.hasPrefix("[") {
                section = String(line.dropFirst().prefix { $0 != "]" })
                continue
            }
            guard let separator = line.firstIndex(where: { $0 == "=" || $0 == ":" }) else {
                self.result.omit("the line", at: place, because: "expected 'name = value'")
                continue
            }
            let key = line[..<separator].trimmed.lowercased()
            let subject = "setting \(key.quotedIfPlain)"
            guard let name = Self.settingVariables["\(section).\(key)"] else {
                if key != "inventory" {
                    self.result.omit(subject, at: place, because: "Selfheal has no such setting")
                }
                continue
            }
            let value = line[separator...].dropFirst().trimmed
            let unquoted = value.words.flatMap { $0.count == 1 ? $0[0] : nil }
            var variable = AnsibleVariable(name: name, value: unquoted ?? String(value), place: place)
            (variable.subject, variable.isPreferred) = (subject, false)
            self.settings.append(variable)
        }
    }
}
