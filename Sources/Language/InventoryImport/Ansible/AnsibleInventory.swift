// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealConfiguration

/// The groups, hosts and variables of an Ansible inventory, in either of its formats.
package struct AnsibleInventory {
    /// The maximum number of groups.
    static let groupLimit = 2_000
    /// The maximum number of times that hosts are listed, after ranges are expanded.
    static let membershipLimit = 500_000

    struct Group {
        let place: SourceLine
        var parents: Set<String> = []
        var variables: [AnsibleVariable] = []
        /// The variables from `group_vars`, which override those of every group in the inventory file.
        var fileVariables: [AnsibleVariable] = []
    }

    struct Host {
        let place: SourceLine
        var groups: Set<String> = []
        var variables: [AnsibleVariable] = []
        /// The variables from `host_vars`, which override those in the inventory file.
        var fileVariables: [AnsibleVariable] = []
        /// The port after its name in its first line; Ansible ignores those of later lines.
        var port: Int?
    }

    /// The two directories of variable files beside an inventory.
    package enum VariableDirectory: String, CaseIterable, Sendable {
        case groups = "group_vars"
        case hosts = "host_vars"
    }

    var groups: [String: Group]
    var hosts: [String: Host] = [:]
    /// The variables that `ansible.cfg` stands for, which all others override.
    var settings: [AnsibleVariable] = []
    /// The names of the hosts in file order.
    private(set) var hostNames: [String] = []
    private var memberships = 0
    var result = ImportedInventory()

    /// Parses an inventory in INI, YAML or JSON.
    package init(_ source: SourceText) throws(ImportFailure) {
        guard source.path.split(separator: "/").last != "ansible.cfg" else {
            throw ImportFailure(
                "these are Ansible's settings; import the inventory that they name, and they are read with it",
                at: source.whole
            )
        }
        guard !source.path.hasSuffix(".toml") else {
            throw ImportFailure(InventoryFormat.unknown, at: source.whole)
        }
        self.groups = ["all": Group(place: source.whole)]
        guard !source.isVault else {
            throw ImportFailure("the file is encrypted; \(Self.exportAdvice)", at: source.whole)
        }
        guard !source.text.hasPrefix("#!") else {
            throw ImportFailure("the file is a script, which is never run; \(Self.exportAdvice)", at: source.whole)
        }
        if source.isYAML {
            try self.readYAML(source)
        } else {
            try self.readINI(source)
        }
        // Lines and keys of another format are either not converted, or taken for hosts with impossible names.
        let hasAddress = { (host: Host) in host.variables.contains { $0.name == "ansible_host" } }
        let usable = self.hosts.count { Characters.isHost($0.key) || hasAddress($0.value) }
        let hasOnlySettings = usable == 0 && source.lines.contains { $0.text.contains(" = ") }
        let hasSections = !source.isYAML && !hasOnlySettings && source.lines.contains { $0.text.hasPrefix("[") }
        let allowance = source.isYAML && usable > 0 ? Int.max : usable
        guard hasSections || self.result.omissions.count + self.hosts.count - usable <= allowance else {
            throw ImportFailure(InventoryFormat.unknown, at: source.whole)
        }
    }

    static let exportAdvice = "import the output of 'ansible-inventory -i FILE --list --yaml' instead"

    mutating func declare(group name: String, under parent: String? = nil, at place: SourceLine) throws(ImportFailure) {
        var group = self.groups[name] ?? Group(place: place)
        if let parent {
            group.parents.insert(parent)
        }
        self.groups[name] = group
        guard self.groups.count <= Self.groupLimit else {
            throw ImportFailure("the inventory has more than \(Self.groupLimit) groups; split it", at: place)
        }
    }

    /// Adds the hosts that a pattern such as `web[01:20].example.com:2222` stands for.
    mutating func add(
        hosts pattern: String,
        to group: String,
        _ variables: [AnsibleVariable],
        at place: SourceLine
    ) throws(ImportFailure) {
        guard let address = HostPattern(pattern), let names = HostRange.expand(address.host) else {
            let reason = "its range or port is invalid, or it has more than \(ImportedInventory.hostLimit) hosts"
            self.result.omit("host \(pattern.quotedIfPlain)", at: place, because: reason)
            return
        }
        let port = address.port.map { [AnsibleVariable(name: "ansible_port", value: String($0), place: place)] } ?? []
        for name in names {
            if let first = self.hosts[name] {
                if address.port != nil, address.port != first.port {
                    let reason = "Ansible reads a port only where the host first appears, at \(first.place); "
                    self.result.omit("the port", at: place, because: reason + "give another machine its own name")
                }
            } else {
                self.hosts[name] = Host(place: place, variables: port, port: address.port)
                self.hostNames.append(name)
            }
            self.hosts[name]?.groups.insert(group)
            self.hosts[name]?.variables += variables
        }
        self.memberships += names.count
        guard self.hostNames.count <= ImportedInventory.hostLimit, self.memberships <= Self.membershipLimit else {
            let limits = "\(ImportedInventory.hostLimit) hosts or \(Self.membershipLimit) group members"
            throw ImportFailure("the inventory has more than \(limits); split it", at: place)
        }
    }

    /// Adds a file from `group_vars` or `host_vars`.
    ///
    /// `entry` is the name of the file or subdirectory in that directory, and `entries` are all such names.
    package mutating func add(
        variables source: SourceText,
        entry: String,
        among entries: Set<String> = [],
        in directory: VariableDirectory
    ) {
        let endings = [".yml", ".yaml", ".json"]
        let name = String(entry.dropLast(endings.first(where: entry.hasSuffix)?.count ?? 0))
        if let first = ([""] + endings).map({ name + $0 }).first(where: entries.contains), first != entry {
            return self.skip(file: source.path, because: "Ansible reads only \(first.quotedIfPlain); keep one of them")
        }
        guard directory == .groups ? self.groups[name] != nil : self.hosts[name] != nil else {
            return self.skip(file: source.path, because: "the inventory has no group or host with its name")
        }
        guard !source.isVault else {
            return self.skip(file: source.path, because: "it is encrypted, and secrets are never copied")
        }
        do throws(ImportFailure) {
            let variables = try Self.parse(source).map { self.variables($0, in: source) } ?? []
            switch directory {
            case .groups: self.groups[name]?.fileVariables += variables
            case .hosts: self.hosts[name]?.fileVariables += variables
            }
        } catch {
            self.result.omit("the file", at: error.place, because: error.message)
        }
    }

    /// Lists a variable file as not converted.
    package mutating func skip(file path: String, because reason: String) {
        self.result.omit("the file", at: SourceLine(path: path), because: reason)
    }
}

/// Expands Ansible's host ranges: `[1:3]`, `[01:10]`, `[a:f]` and `[0:10:2]`.
enum HostRange {
    /// The length of the longest host name.
    private static let lengthLimit = 253
    private static let letters = Array("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ").map(String.init)

    /// Returns `nil` if a range is invalid or there are too many hosts.
    static func expand(_ pattern: String) -> [String]? {
        guard pattern.count <= self.lengthLimit else {
            return nil
        }
        var names = [""]
        var rest = pattern[...]
        while let open = rest.firstIndex(of: "[") {
            guard let close = rest[open...].firstIndex(of: "]"),
                let values = self.values(rest[open..<close].dropFirst()),
                names.count * values.count <= ImportedInventory.hostLimit
            else {
                return nil
            }
            let head = String(rest[..<open])
            names = names.flatMap { name in values.map { name + head + $0 } }
            rest = rest[close...].dropFirst()
        }
        return names.map { $0 + rest }
    }

    private static func values(_ range: Substring) -> [String]? {
        let parts = range.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        guard (2...3).contains(parts.count), let step = parts.count == 3 ? UInt16(parts[2]) : 1, step > 0 else {
            return nil
        }
        if let first = self.letters.firstIndex(of: parts[0]), let last = self.letters.firstIndex(of: parts[1]) {
            return first > last ? nil : stride(from: first, through: last, by: Int(step)).map { self.letters[$0] }
        }
        guard let first = parts[0].isEmpty ? 0 : UInt32(parts[0]), let last = UInt32(parts[1]), first <= last,
            Int(last - first) / Int(step) < ImportedInventory.hostLimit
        else {
            return nil
        }
        let width = parts[0].hasPrefix("0") ? parts[0].count : 0
        return stride(from: Int(first), through: Int(last), by: Int(step)).map { number in
            String(repeating: "0", count: max(0, width - String(number).count)) + String(number)
        }
    }
}
