// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A process on a node, with the commands that control it.
package struct Service: Hashable, Sendable, Codable {
    /// How a service's commands get their rights.
    package enum Privilege: Hashable, Sendable {
        case login
        /// Each command begins with ``Service/sudo``, so sudoers need allow only those commands.
        case sudo
        /// Like a step with `become: root`, which can send a password.
        case root
        /// Through sudo if that needs no password, and otherwise as the login user.
        case sudoIfAllowed
    }

    /// The key of the optional command that prints the end of the service's log.
    package static let logsKey = "logs"
    package static let sudo = ["sudo", "-n"]

    package var name: String
    /// By ``ServiceVerb``, and ``logsKey``.
    package var commands: [String: [String]]
    /// The manager that knows its state; `nil` for plain commands.
    package var driver: ServiceDriver?
    /// The value of the key `sudo`.
    package var usesSudo: Bool?

    package init(name: String, commands: [String: [String]]) {
        self.name = name
        self.commands = commands
    }

    package init(name: String, driver: ServiceDriver) {
        self.init(name: name, commands: [:])
        self.driver = driver
        for verb in ServiceVerb.allCases {
            self.commands[verb.rawValue] = driver.command(verb)
        }
    }

    /// Returns the driver, unless the configuration has replaced its command for this verb.
    package func driver(for verb: ServiceVerb) -> ServiceDriver? {
        self.driver.flatMap { $0.command(verb) == self.commands[verb.rawValue] ? $0 : nil }
    }

    /// The systemd unit of its driver or of its stop command, without `.service`.
    package var unit: String? {
        let driver = self.driver ?? self.commands[ServiceVerb.stop.rawValue].flatMap { ServiceDriver(command: $0) }
        return driver?.unit.map { $0.hasSuffix(".service") ? String($0.dropLast(".service".count)) : $0 }
    }

    package func privilege(for verb: ServiceVerb, on node: Node) -> Privilege {
        let isSystemd = self.driver(for: verb)?.unit != nil
        // systemd shows a unit's state to every user.
        guard let access = node.ssh, access.user != "root", !(isSystemd && verb == .status) else {
            return .login
        }
        let (becomesRoot, hasPassword) = (access.become?.user == "root", access.sudoPassword != nil)
        switch self.usesSudo {
        case true?: return becomesRoot || hasPassword ? .root : .sudo
        case nil where isSystemd && becomesRoot: return hasPassword ? .root : .sudoIfAllowed
        case false?, nil: return .login
        }
    }

    /// Returns the user that a verb's command switches to, or `nil` if it starts as the login user.
    package func become(for verb: ServiceVerb, on node: Node) -> Become? {
        guard self.privilege(for: verb, on: node) == .root else {
            return nil
        }
        return node.ssh?.become?.user == "root" ? node.ssh?.become : Become(user: "root")
    }

    /// Returns the words before a verb's command.
    package func prefix(for verb: ServiceVerb, on node: Node) -> [String] {
        self.privilege(for: verb, on: node) == .sudo ? Self.sudo : []
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case commands = "commands"
        case driver = "driver"
        case usesSudo = "usesSudo"
    }
}
