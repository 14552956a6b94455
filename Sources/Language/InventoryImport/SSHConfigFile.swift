// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealConfiguration

/// An OpenSSH client configuration, in which the first value of each keyword applies.
package struct SSHConfigFile {
    private struct Setting {
        /// The keyword as written.
        let keyword: String
        let arguments: [String]
        let place: SourceLine

        var isProxyCommand: Bool { self.keyword.lowercased() == "proxycommand" }
        /// `ProxyCommand` shares the key of `ProxyJump`, because the first of the two applies.
        var key: String { self.isProxyCommand ? "proxyjump" : self.keyword.lowercased() }
        var subject: String { "keyword \(self.keyword.quotedIfPlain)" }

        /// Parses `Keyword value` or `Keyword=value`.
        init?(_ line: Substring, at place: SourceLine) {
            let keyword = line.prefix { !$0.isWhitespace && $0 != "=" }
            let rest = line.dropFirst(keyword.count).trimmed
            guard let arguments = rest.dropFirst(rest.hasPrefix("=") ? 1 : 0).words, !arguments.isEmpty else {
                return nil
            }
            (self.keyword, self.arguments, self.place) = (String(keyword), arguments, place)
        }
    }

    private struct Block {
        let patterns: [String]
        let place: SourceLine
        var settings: [Setting] = []
    }

    private static let convertedKeys: Set<String> = ["hostname", "user", "port", "identityfile", "proxyjump"]

    private var blocks: [Block]
    /// The indices of the blocks that name each host without a wildcard.
    private var blocksByName: [String: [Int]] = [:]
    private var wildcardBlocks = [0]
    private var aliases: [(name: String, place: SourceLine)] = []
    private var usedBlocks: Set<Int> = [0]
    private(set) var result = ImportedInventory()

    static func isOne(_ source: SourceText) -> Bool {
        source.lines.contains { place, line in
            guard let setting = Setting(line, at: place) else {
                return false
            }
            return ["host", "match", "include"].contains(setting.key) && !setting.arguments[0].contains("=")
        } && !source.lines.contains { $0.text.hasPrefix("[") }
    }

    /// Converts each host that a `Host` line names without a wildcard.
    package static func convert(_ source: SourceText) throws(ImportFailure) -> ImportedInventory {
        var file = try Self(source)
        var names: Set<String> = []
        for (alias, place) in file.aliases {
            guard let (host, jumps) = file.resolve(JumpHost(address: alias)) else {
                let reason = "its HostName, Port, ProxyJump or ProxyCommand cannot be converted"
                file.result.omit("host \(alias.quotedIfPlain)", at: place, because: reason)
                continue
            }
            let node = ImportedNode(name: alias, host: host.address, login: host.login, jumps: jumps)
            file.result.add(node, at: place, names: &names)
        }
        for (index, block) in file.blocks.enumerated() where !file.usedBlocks.contains(index) {
            if !block.patterns.isEmpty {
                file.result.omit("the Host block", at: block.place, because: "its patterns match no named host")
            }
        }
        return file.result
    }

    init(_ source: SourceText) throws(ImportFailure) {
        self.blocks = [Block(patterns: ["*"], place: source.whole)]
        for (place, line) in source.lines {
            guard let setting = Setting(line, at: place) else {
                // The settings below a broken header would apply to the previous host.
                guard !["host", "match"].contains(line.prefix(while: \.isLetter).lowercased()) else {
                    throw ImportFailure("expected patterns after the keyword, with closed quotes", at: place)
                }
                self.result.omit("the line", at: place, because: "expected a keyword and a value, with closed quotes")
                continue
            }
            switch setting.key {
            case "host": self.begin(setting.arguments, at: place)
            case "match" where setting.arguments == ["all"]: self.begin(["*"], at: place)
            case "match":
                self.begin([], at: place)
                self.result.omit("the Match block", at: place, because: "only ssh can evaluate its conditions")
            case "include":
                self.result.omit(setting.subject, at: place, because: "import the included files separately")
            case "userknownhostsfile", "globalknownhostsfile":
                self.result.omit(setting.subject, at: place, because: "name the file under 'ssh.known_hosts'")
            case let key where Self.convertedKeys.contains(key):
                self.blocks[self.blocks.count - 1].settings.append(setting)
            default: self.result.omit(setting.subject, at: place, because: "it has no equivalent that can be imported")
            }
            guard max(self.aliases.count, self.blocks.count - 1) <= ImportedInventory.hostLimit else {
                throw ImportFailure("the file has more than \(ImportedInventory.hostLimit) hosts; split it", at: place)
            }
        }
    }

    private mutating func begin(_ patterns: [String], at place: SourceLine) {
        let names = patterns.filter { !$0.contains { "*?!".contains($0) } }
        for name in names {
            if self.blocksByName[name] == nil {
                self.aliases.append((name, place))
            }
            self.blocksByName[name, default: []].append(self.blocks.count)
        }
        if names.count < patterns.count {
            self.wildcardBlocks.append(self.blocks.count)
        }
        self.blocks.append(Block(patterns: patterns, place: place))
    }

    /// Returns the settings that apply to a host, by lowercase keyword.
    private mutating func settings(of name: String) -> [String: Setting] {
        var found: [String: Setting] = [:]
        for index in Set(self.wildcardBlocks + (self.blocksByName[name] ?? [])).sorted() {
            let matching = self.blocks[index].patterns.filter { Self.matches($0.drop { $0 == "!" }, name[...]) }
            guard !matching.isEmpty, !matching.contains(where: { $0.hasPrefix("!") }) else {
                continue
            }
            self.usedBlocks.insert(index)
            for setting in self.blocks[index].settings {
                if found[setting.key] == nil {
                    found[setting.key] = setting
                } else if setting.key == "identityfile" {
                    let reason = "a node has one key, so hosts with an earlier IdentityFile do not use it"
                    self.result.omit(setting.subject, at: setting.place, because: reason)
                }
            }
        }
        return found
    }

    /// Applies the file to a host, whose own login and jump hosts take precedence.
    ///
    /// Returns `nil` if the route to the host is unknown, because a guess could send commands to another machine.
    mutating func resolve(_ given: JumpHost, over ownHops: [JumpHost]? = nil, depth: Int = 0) -> (JumpHost, [JumpHost])?
    {
        let settings = self.settings(of: given.address)
        var host = given
        host.address = settings["hostname"]?.arguments[0].replacing("%h", with: given.address) ?? given.address
        host.login.user = given.login.user ?? self.value(settings["user"]) { $0.isAccount ? $0 : nil }
        host.login.port = given.login.port ?? settings["port"]?.arguments[0].asPort
        let identityFile = self.value(settings["identityfile"]) { text in
            let path = text.replacing("%d", with: "~").replacing("%h", with: host.address)
            return path.isKeyPath && path != "none" ? path : nil
        }
        host.login.identityFile = given.login.identityFile ?? identityFile
        guard Characters.isHost(host.address), settings["port"] == nil || host.login.port != nil,
            depth <= JumpHost.limit,
            let hops = ownHops ?? self.hops(settings["proxyjump"], remoteUser: host.login.user)
        else {
            return nil
        }
        var jumps: [JumpHost] = []
        // A wildcard block may name the jump host as its own jump host.
        for hop in hops.prefix(while: { $0.address != given.address }) {
            guard let (jump, before) = self.resolve(hop, over: jumps.isEmpty ? nil : [], depth: depth + 1) else {
                return nil
            }
            jumps += before + [jump]
        }
        return jumps.count <= JumpHost.limit ? (host, jumps) : nil
    }

    /// Returns the jump hosts of a `ProxyJump` or `ProxyCommand`, or `nil` if it cannot be converted.
    private mutating func hops(_ setting: Setting?, remoteUser: String?) -> [JumpHost]? {
        guard let setting, setting.isProxyCommand else {
            return JumpHost.chain(setting?.arguments[0] ?? "none")
        }
        let proxy = SSHArguments.proxy(setting.arguments, remoteUser: remoteUser)
        self.result.omit(sshOptions: proxy.unconverted, at: setting.place)
        guard case .jumps(let hops) = proxy.route else {
            self.result.omit(setting.subject, at: setting.place, because: SSHRoute.limits)
            return nil
        }
        return hops
    }

    private mutating func value(_ setting: Setting?, _ convert: (String) -> String?) -> String? {
        let value = setting.flatMap { convert($0.arguments[0]) }
        if let setting, value == nil {
            self.result.omit(setting.subject, at: setting.place, because: "its value is invalid or has a token")
        }
        return value
    }

    /// Matches a pattern in which `*` stands for any characters and `?` for one.
    private static func matches(_ pattern: Substring, _ name: Substring) -> Bool {
        var (pattern, name) = (pattern, name)
        var star: (pattern: Substring, name: Substring)?
        while let character = name.first {
            if pattern.first == "*" {
                pattern = pattern.dropFirst()
                star = (pattern, name)
            } else if pattern.first == character || pattern.first == "?" {
                (pattern, name) = (pattern.dropFirst(), name.dropFirst())
            } else if let last = star {
                (pattern, name) = (last.pattern, last.name.dropFirst())
                star = (pattern, name)
            } else {
                return false
            }
        }
        return pattern.allSatisfy { $0 == "*" }
    }
}
