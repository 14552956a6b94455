// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension Service {
    /// The key of the optional command that prints the end of the service's log.
    package static let logsKey = "logs"
}

extension Inventory {
    /// Returns the command that prints the end of a service's log: the configured one, or `journalctl` for a systemd unit.
    package func logsCommand(of service: String, on node: Node) -> [String]? {
        guard let commands = (node.services + self.services).first(where: { $0.name == service })?.commands else {
            return nil
        }
        if let configured = commands[Service.logsKey] {
            return configured
        }
        let unit = ServiceVerb.allCases.lazy.compactMap { verb in
            commands[verb.rawValue].flatMap { $0.dropLast() == ["systemctl", verb.rawValue] ? $0.last : nil }
        }
        return unit.first.map { ["journalctl", "--unit=\($0)", "--lines=200", "--output=cat", "--no-pager"] }
    }
}
