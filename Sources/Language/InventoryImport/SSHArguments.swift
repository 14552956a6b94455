// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealConfiguration

/// The way to a host, as `ProxyJump` or `ProxyCommand` gives it.
enum SSHRoute {
    /// The jump hosts; none for a direct connection.
    case jumps([JumpHost])
    /// A route that Selfheal cannot take, such as a proxy program.
    case unknown

    static let limits =
        "only ProxyJump, and a ProxyCommand that runs 'ssh -W %h:%p' or 'ssh HOST nc %h %p', are converted"
}

/// The arguments of an `ssh` command, in which the first value of each option applies.
struct SSHArguments {
    /// The options of OpenSSH that take a value.
    private static let valueLetters = "BbcDEeFIiJLlmOoPpQRSWw"
    private static let keywords: [Character: String] = [
        "i": "identityfile", "J": "proxyjump", "l": "user", "p": "port",
    ]
    private static let relays: Set<Substring> = ["nc", "ncat", "netcat", "nc.openbsd", "nc.traditional"]

    private(set) var login = SSHLogin()
    private(set) var hostName: String?
    private(set) var route: SSHRoute?
    /// The value of `-F`.
    private(set) var configurationFile: String?
    /// The names of the options that were not converted, for messages.
    private(set) var unconverted: [String] = []
    /// The value of `-W`.
    private var forward: String?
    /// The destination, and the words of the remote command.
    private(set) var operands: [String] = []
    /// The user of the final host, for which `%r` stands.
    private let remoteUser: String?
    /// The number of `ProxyCommand` options around these arguments.
    private let depth: Int

    init(_ words: [String], remoteUser: String?, depth: Int = 0) {
        self.remoteUser = remoteUser
        self.depth = depth
        var rest = words[...]
        while let word = rest.popFirst() {
            // Options may follow the destination, but not the remote command.
            guard word.hasPrefix("-"), self.operands.count < 2 else {
                self.operands.append(word)
                continue
            }
            let option = word.dropFirst().drop { !Self.valueLetters.contains($0) }
            if let letter = option.first {
                self.apply(letter, option.count > 1 ? String(option.dropFirst()) : rest.popFirst() ?? "")
            }
        }
    }

    /// Converts a `ProxyCommand` that runs `ssh` to reach the host through another.
    static func proxy(
        _ command: [String],
        remoteUser: String?,
        depth: Int = 0
    ) -> (route: SSHRoute, unconverted: [String]) {
        let words = Self.program(command)
        guard words != ["none"] else {
            return (.jumps([]), [])
        }
        guard depth < JumpHost.limit, words.first?.split(separator: "/").last == "ssh" else {
            return (.unknown, [])
        }
        let ssh = Self(Array(words.dropFirst()), remoteUser: remoteUser, depth: depth + 1)
        guard ssh.relaysToHost, let hop = ssh.destination,
            case .jumps(let before) = ssh.route ?? SSHRoute.jumps([])
        else {
            return (.unknown, [])
        }
        let route: SSHRoute = before.count < JumpHost.limit ? .jumps(before + [hop]) : .unknown
        return (route, ssh.unconverted + (ssh.configurationFile == nil ? [] : ["'-F'"]))
    }

    /// Returns the words of a shell command, without `exec` and a redirection of its errors.
    private static func program(_ command: [String]) -> [String] {
        let words = command.count == 1 ? command[0][...].words ?? [] : command
        return words.drop { $0 == "exec" }.filter { !["2>", "/dev/null", "2>/dev/null"].contains($0) }
    }

    /// Whether the command connects its input and output to the host and port that it is given.
    private var relaysToHost: Bool {
        let words = Self.program(Array(self.operands.dropFirst()))
        guard let program = words.first?.split(separator: "/").last else {
            return self.forward == "%h:%p" || self.forward == "[%h]:%p"
        }
        if program == "socat" {
            return words.count == 3 && ["-", "stdio"].contains(words[1].lowercased())
                && words[2].lowercased() == "tcp:%h:%p"
        }
        // Other options, such as -x, would add a proxy.
        let others = words.dropFirst().filter { word in
            !word.allSatisfy(\.isNumber) && !["-w", "-q", "-N", "-4", "-6"].contains(where: { word.hasPrefix($0) })
        }
        return Self.relays.contains(program) && others == ["%h", "%p"]
    }

    private var destination: JumpHost? {
        guard let text = self.operands.first?.replacing("%r@", with: self.remoteUser.map { "\($0)@" } ?? ""),
            let chain = JumpHost.chain(text), chain.count == 1
        else {
            return nil
        }
        return JumpHost(address: self.hostName ?? chain[0].address, login: self.login.filled(from: chain[0].login))
    }

    private mutating func apply(_ letter: Character, _ value: String) {
        if let keyword = Self.keywords[letter] {
            return self.apply(keyword: keyword, value, named: "'-\(letter)'")
        }
        switch letter {
        case "W": self.forward = value
        case "F": self.configurationFile = value
        case "o":
            let keyword = String(value.prefix { $0 != "=" && !$0.isWhitespace })
            let argument = value.dropFirst(keyword.count).drop { $0 == "=" || $0.isWhitespace }
            self.apply(keyword: keyword.lowercased(), String(argument), named: keyword.quotedIfPlain)
        default: self.unconverted.append("'-\(letter)'")
        }
    }

    private mutating func apply(keyword: String, _ value: String, named name: String) {
        switch keyword {
        case "user" where value == "%r": self.login.user = self.login.user ?? self.remoteUser
        case "user" where value.isAccount: self.login.user = self.login.user ?? value
        case "identityfile" where value.isKeyPath && self.login.identityFile == nil: self.login.identityFile = value
        case "port" where value.asPort != nil: self.login.port = self.login.port ?? value.asPort
        case "hostname" where Characters.isHost(value): self.hostName = self.hostName ?? value
        case "port", "hostname", "?": self.route = .unknown
        case "proxyjump" where self.route == nil: self.route = JumpHost.chain(value).map { .jumps($0) } ?? .unknown
        case "proxycommand" where self.route == nil:
            let command = self.depth == 0 ? value : value.replacing("%%", with: "%")
            let proxy = Self.proxy([command], remoteUser: self.remoteUser, depth: self.depth)
            self.route = proxy.route
            self.unconverted += proxy.unconverted
        default: self.unconverted.append(name)
        }
    }
}
