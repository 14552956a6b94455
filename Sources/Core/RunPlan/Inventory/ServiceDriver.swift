// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The manager of a service, which supplies its commands and knows its state.
package enum ServiceDriver: Hashable, Sendable, Codable {
    case systemd(unit: String)
    case container(engine: ContainerEngine, name: String)

    /// Recognizes a command such as `sudo -n systemctl restart kafka`, which hands its work to a manager.
    package init?(command: [String]) {
        let words = command.filter { !["sudo", "-n"].contains($0) }
        guard words.count == 3, ServiceVerb(rawValue: words[1]) != nil, !words[2].hasPrefix("-"),
            let program = words[0].split(separator: "/").last
        else {
            return nil
        }
        if program == "systemctl" {
            self = .systemd(unit: words[2])
        } else if let engine = ContainerEngine(rawValue: String(program)) {
            self = .container(engine: engine, name: words[2])
        } else {
            return nil
        }
    }

    package var unit: String? {
        if case .systemd(let unit) = self { unit } else { nil }
    }

    /// Returns the manager's command for a verb.
    ///
    /// A container has none for `reload`, because SIGHUP ends many programs.
    package func command(_ verb: ServiceVerb) -> [String]? {
        switch (self, verb) {
        case (.systemd(let unit), _): ["systemctl", verb.rawValue, unit]
        case (.container, .reload): nil
        case (.container(let engine, let name), .status):
            [engine.rawValue, "container", "inspect", "--format={{.State.Status}}", name]
        case (.container(let engine, let name), _): [engine.rawValue, verb.rawValue, name]
        }
    }

    /// The words before the status command that make it exit with 3 for a service that is not running, like `systemctl`.
    package var statusWrapper: [String] {
        let script = #"state=$("$@") || exit; echo "$state"; [ "$state" = running ] || exit 3"#
        return self.unit == nil ? ["sh", "-c", script, "status"] : []
    }

    /// The command that prints the end of the log.
    package var logsCommand: [String] {
        switch self {
        case .systemd(let unit): ["journalctl", "--unit=\(unit)", "--lines=200", "--output=cat", "--no-pager"]
        case .container(let engine, let name): [engine.rawValue, "logs", "--tail=200", name]
        }
    }

    private enum CodingKeys: String, CodingKey {
        case systemd = "systemd"
        case container = "container"
    }

    private enum SystemdCodingKeys: String, CodingKey { case unit = "unit" }

    private enum ContainerCodingKeys: String, CodingKey {
        case engine = "engine"
        case name = "name"
    }
}

/// A program that runs containers; the raw value is its command.
package enum ContainerEngine: String, Hashable, Sendable, Codable, CaseIterable {
    case docker = "docker"
    case podman = "podman"
}
