// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealConfiguration

/// Applies the variables of one host to its node.
struct AnsibleHost {
    /// The files that `-F` names, each parsed once.
    struct SSHFiles {
        private let read: (String) -> SourceText?
        private var paths: Set<String> = []
        fileprivate var parsed: [String: SSHConfigFile] = [:]

        init(read: @escaping (String) -> SourceText?) {
            self.read = read
        }

        var omissions: [Omission] {
            self.parsed.sorted { $0.key < $1.key }.flatMap { $0.value.result.omissions }
        }

        /// Returns whether the file can be used.
        fileprivate mutating func load(_ path: String) -> Bool {
            if self.paths.insert(path).inserted, let source = self.read(path) {
                self.parsed[path] = try? SSHConfigFile(source)
            }
            return self.parsed[path] != nil
        }
    }

    private static let trueWords = ["true", "yes", "on", "1"]
    private static let falseWords = ["false", "no", "off", "0"]
    private static let invalid = "its value is invalid"
    private static let passwordAdvice = "secrets are never copied; give sudo's password as 'ssh.become.password'"
    /// The variables with arguments for `ssh`, in the order that Ansible passes them.
    private static let argumentNames = ["ansible_ssh_args", "ansible_ssh_common_args", "ansible_ssh_extra_args"]

    private var node: ImportedNode
    private var becomes = false
    private var becomeUser: String? = "root"
    /// The jump hosts, once an SSH option has given them.
    private var hops: [JumpHost]?
    private var hostName: String?
    private var sshFile: String?

    private init(node: ImportedNode) {
        self.node = node
    }

    /// A guess could send commands to another machine, so it returns `nil` if the address is unknown, and gives a host with
    /// an unknown route a jump host that does not exist.
    static func node(
        named host: String,
        _ written: [String: AnsibleVariable],
        _ files: inout SSHFiles,
        _ result: inout ImportedInventory
    ) -> ImportedNode? {
        let variables = written.mapValues {
            $0.name.hasPrefix("ansible_") ? $0.expanded(with: written, host: host) : $0
        }
        var conversion = Self(node: ImportedNode(name: host, host: host))
        var isReachable = true
        for (name, variable) in variables.sorted(by: { $0.key < $1.key }) where !self.argumentNames.contains(name) {
            guard let reason = conversion.reasonToOmit(variable) else {
                continue
            }
            if name == "ansible_host" || name == "ansible_port" {
                result.omit(variable.subject, at: variable.place, because: reason, so: "its hosts are left out")
                isReachable = false
            } else {
                result.omit(variable.subject, at: variable.place, because: reason)
            }
            if name == "ansible_become_user" {
                conversion.becomeUser = nil
            }
        }
        for variable in self.argumentNames.compactMap({ variables[$0] }) {
            if let reason = conversion.apply(sshArguments: variable, &files, &result) {
                let consequence =
                    "its hosts have the jump host \(JumpHost.unknown.address), which you must replace or remove"
                result.omit(variable.subject, at: variable.place, because: reason, so: consequence)
                conversion.hops = [.unknown]
            }
        }
        return isReachable ? conversion.finished(&files) : nil
    }

    /// Returns the node, with the settings of the `-F` file where the variables give none.
    private func finished(_ files: inout SSHFiles) -> ImportedNode? {
        var node = self.node
        node.become = self.becomes ? self.becomeUser : nil
        node.jumps = self.hops ?? []
        if let path = self.sshFile {
            let given = JumpHost(address: node.host, login: node.login)
            guard let (host, jumps) = files.parsed[path]?.resolve(given, over: self.hops) else {
                return nil
            }
            (node.host, node.login, node.jumps) = (host.address, host.login, jumps)
        }
        node.host = self.hostName ?? node.host
        return node
    }

    /// Applies a variable, and returns the reason if it is not converted.
    private mutating func reasonToOmit(_ variable: AnsibleVariable) -> String? {
        switch variable.name {
        case "ansible_become_password": return Self.passwordAdvice
        case "ansible_become_ask_pass":
            return Self.falseWords.contains(variable.value?.lowercased() ?? "") ? nil : Self.passwordAdvice
        default: return variable.problem ?? self.apply(variable)
        }
    }

    /// Returns the reason if the variable is not converted.
    private mutating func apply(_ variable: AnsibleVariable) -> String? {
        let value = variable.value ?? ""
        switch variable.name {
        case "ansible_host":
            guard Characters.isHost(value) else { return Self.invalid }
            self.node.host = value
        case "ansible_port":
            guard let port = value.asPort else { return Self.invalid }
            self.node.login.port = port
        case "ansible_user":
            guard value.isAccount else { return Self.invalid }
            self.node.login.user = value
        case "ansible_ssh_private_key_file":
            guard value.isKeyPath else { return Self.invalid }
            self.node.login.identityFile = value
        case "ansible_become":
            guard (Self.trueWords + Self.falseWords).contains(value.lowercased()) else { return Self.invalid }
            self.becomes = Self.trueWords.contains(value.lowercased())
        case "ansible_become_user":
            guard value.isAccount else { return Self.invalid }
            self.becomeUser = value
        case "ansible_become_method": return value == "sudo" ? nil : "the imported nodes use sudo"
        case "ansible_connection":
            return ["ssh", "smart", "paramiko"].contains(value) ? nil : "Selfheal reaches nodes only over SSH"
        case "ansible_group_priority": return Int(value) == nil ? Self.invalid : nil
        case let name where name.hasPrefix("ansible_"): return "Selfheal has no such setting"
        case _ where !variable.isLabel: return "only short, plain values become labels, because others may hold secrets"
        case "datacenter": self.node.datacenter = value
        case "rack": self.node.rack = value
        default: self.node.labels[variable.name] = value
        }
        return nil
    }

    /// Applies arguments for `ssh`, and returns the reason if they leave the route unknown.
    private mutating func apply(
        sshArguments variable: AnsibleVariable,
        _ files: inout SSHFiles,
        _ result: inout ImportedInventory
    ) -> String? {
        // No user, address or path may contain '?', so an option with a template is not converted.
        var plain = variable
        plain.value = variable.value?.replacing(/\{\{[^{}]*\}\}/, with: "?")
        let words = plain.problem == nil ? plain.value?[...].words : nil
        guard let arguments = words.map({ SSHArguments($0, remoteUser: self.node.login.user) }),
            arguments.operands.isEmpty
        else {
            // Unreadable arguments may name a jump host.
            return variable.problem ?? Self.invalid
        }
        result.omit(sshOptions: arguments.unconverted, at: variable.place)
        // Ansible passes the user, port and key after 'ssh_args' and before the other arguments.
        let (own, given) = (self.node.login, arguments.login)
        self.node.login = variable.name == Self.argumentNames[0] ? given.filled(from: own) : own.filled(from: given)
        self.hostName = self.hostName ?? arguments.hostName
        if let path = arguments.configurationFile, path != "none", path != "/dev/null" {
            guard files.load(path) else {
                return "the file after '-F' cannot be read"
            }
            self.sshFile = path
        }
        guard self.hops == nil, let route = arguments.route else {
            return nil
        }
        guard case .jumps(let hops) = route else {
            return variable.problem ?? SSHRoute.limits
        }
        self.hops = hops
        return nil
    }
}
