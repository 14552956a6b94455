// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Chooses among the values that an inventory gives one host, as Ansible does.
extension AnsibleInventory {
    /// The place of a value in Ansible's order of precedence.
    private enum Level: Equatable {
        case settings
        case group(String, isFile: Bool)
        case host(isFile: Bool)
    }

    /// Returns the winning variable of each name, and lists the settings and labels that lose without being overridden.
    ///
    /// `groups` are ordered from the lowest precedence to the highest.
    func variables(
        of host: Host,
        in groups: [String],
        _ result: inout ImportedInventory
    ) -> [String: AnsibleVariable] {
        var layers: [(level: Level, variables: [AnsibleVariable])] = [(.settings, self.settings)]
        layers += groups.map { (.group($0, isFile: false), self.groups[$0]?.variables ?? []) }
        layers += groups.map { (.group($0, isFile: true), self.groups[$0]?.fileVariables ?? []) }
        layers += [(.host(isFile: false), host.variables), (.host(isFile: true), host.fileVariables)]
        let all = layers.flatMap { layer in layer.variables.map { (level: layer.level, variable: $0) } }
        let winners = Dictionary(all.map { ($0.variable.name, $0) }) { earlier, later in
            earlier.variable.isPreferred && !later.variable.isPreferred ? earlier : later
        }
        for (level, loser) in all where loser.name != Self.priorityName {
            guard let winner = winners[loser.name], winner.variable.value != loser.value,
                loser.name.hasPrefix("ansible_") || winner.variable.isLabel,
                !self.overrides(winner.level, level)
            else {
                continue
            }
            let used = winner.variable
            let reason = "Ansible uses the \(used.subject) at \(used.place) instead; keep one of them"
            result.omit(loser.subject, at: loser.place, because: reason)
        }
        return winners.mapValues(\.variable)
    }

    private static let priorityName = "ansible_group_priority"

    func priority(of group: String) -> Int {
        self.groups[group]?.variables.last { $0.name == Self.priorityName }?.value.flatMap { Int($0) } ?? 1
    }

    /// Whether an author expects the first level to replace the values of the second.
    private func overrides(_ winner: Level, _ loser: Level) -> Bool {
        switch (winner, loser) {
        case (_, .settings), (.host, .group), (.host(true), .host(false)): true
        case (.group(let name, let isFile), .group(let other, let isOtherFile)) where name == other:
            isFile && !isOtherFile
        case (.group(let name, _), .group(let other, _)):
            other == "all" || self.priority(of: name) > self.priority(of: other) || self.isAncestor(other, of: name)
        default: false
        }
    }

    private func isAncestor(_ ancestor: String, of group: String) -> Bool {
        var (found, next) = (Set<String>(), [group])
        while let name = next.popLast() {
            next += found.insert(name).inserted ? self.groups[name]?.parents ?? [] : []
        }
        return found.contains(ancestor)
    }
}
