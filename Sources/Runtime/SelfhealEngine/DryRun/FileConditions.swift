// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunVocabulary
import RunbookCompiler
import RunbookSource

/// The paths, rights and users that a command needs once it has started, and the programs and syntax of a script.
struct FileConditions {
    /// The most things that a host is asked about for one command.
    private static let limit = 64

    /// The programs that change an account, with their common options that take no value.
    private static let accountFlags = [
        "usermod": ["-L", "-U", "--lock", "--unlock"], "userdel": ["-r", "-f", "-rf", "--remove", "--force"],
        "passwd": ["-l", "-u", "-d", "-e", "--lock", "--unlock", "--delete", "--expire"], "chage": ["-l", "--list"],
    ]

    /// The programs of a `file` step that a small image may lack.
    private static let fileTools = ["mktemp", "sha256sum", "stat", "sync"]

    private enum Need {
        /// `earlier` has the paths that precede the command, which may be those of its own script.
        case path(PathUse.Need, earlier: Footprint)
        case program(String)
        case user(String)
        case root(program: String)
        case syntax(String)
    }

    private var needs: [(need: Need, isOpen: Bool)] = []
    /// Whether the command is a probe's, to which a missing file may be the answer.
    private let isProbe: Bool
    private let user: String
    private let shell: String

    /// `words` are those of the host's earlier changes, which may name a program or a user that they install.
    ///
    /// A file that `isUnchanged` is not validated.
    init(
        of act: Action,
        as user: String,
        after footprint: Footprint,
        words: Set<String>,
        isProbe: Bool,
        isUnchanged: Bool
    ) {
        let outline = ScriptOutline(act.command, act.setting)
        (self.isProbe, self.user) = (isProbe, user)
        self.shell = act.setting.file == nil ? outline.script?.shell ?? "sh" : "sh"
        var (earlier, words) = (footprint, words)
        var isOpen = footprint.isOpen(at: act.step, on: act.target)
        guard act.setting.toolSite == nil else {
            return
        }
        if let file = act.setting.file {
            let inside = file.path.reversed().drop { $0 != "/" }.reversed() + ".selfheal"
            let use = PathUse(program: "touch", [String(inside)], outputs: [])
            self.needs = use.needs.map { (.path($0, earlier: earlier), isOpen) }
            let validation = file.validation.flatMap {
                isUnchanged ? nil : ScriptOutline(.arguments(["sh", "-ec", $0]), .init())
            }
            self.needs += validation?.script.map { [(.syntax($0.text), false)] } ?? []
            let validators = (validation?.uses ?? []).filter { !$0.command.isOptional }
            for (word, name) in Self.fileTools.map({ ($0, $0) }) + validators.flatMap(\.sought)
            where !words.contains(name) && !act.setsPath {
                self.add(program: word, isOpen: isOpen && (word != name || words.contains("install")), earlier)
            }
            return
        }
        if let directory = act.setting.directory {
            let needs = PathUse(program: "cd", [directory], outputs: []).needs
            self.needs += needs.map { (.path($0, earlier: earlier), isOpen) }
        }
        // The text of a script file stays out of the process list, and `shopt` changes the grammar.
        if let text = outline.script?.text, act.setting.scriptFile == nil, !text.contains("shopt") {
            self.needs.append((.syntax(text), false))
        }
        let knowsPath = !act.setsPath
        for use in outline.uses {
            // ``StartConditions`` asks about the program of a plain command.
            if outline.script != nil || isProbe, knowsPath, !use.command.isOptional {
                for (word, name) in use.sought where !words.contains(name) {
                    self.add(program: word, isOpen: isOpen && (word != name || words.contains("install")), earlier)
                }
            }
            if let name = use.program?.name, !use.command.isOptional {
                if !use.isElevated, act.effectClass.isMutating,
                    PrivilegedPrograms.needsRoot(name, use.arguments.compactMap { $0 })
                {
                    self.needs.append((.root(program: name), false))
                }
                if let account = Self.account(changedBy: name, use.arguments), !words.contains(account),
                    use.command.mustSucceed, act.expected == nil
                {
                    self.needs.append((.user(account), isOpen))
                }
            }
            for var need in use.use.needs where !use.command.isOptional && act.expected == nil {
                need.doubt = need.doubt ?? (use.command.mustSucceed ? nil : "but the script would go on")
                need.right = use.isElevated && !use.command.outputs.contains(need.path) ? .none : need.right
                self.needs.append((.path(need, earlier: earlier), isOpen))
            }
            earlier.add(paths: use.use.made ?? use.arguments.compactMap { $0 }.filter { $0.hasPrefix("/") })
            words.formUnion(use.arguments.compactMap { $0?.split(separator: "/").last.map(String.init) })
            isOpen = isOpen || use.use.made == nil
        }
        self.needs = Array(self.needs.prefix(Self.limit))
    }

    /// Returns the existing user that a command needs, if that is clearly its last word.
    private static func account(changedBy program: String, _ arguments: [String?]) -> String? {
        let words = arguments.compactMap { $0 }
        guard let flags = self.accountFlags[program], words.count == arguments.count, let name = words.last,
            name.first?.isLetter == true, name.allSatisfy({ $0.isLetter || $0.isNumber || "-_.".contains($0) }),
            !words.contains(where: ["-R", "--root", "-P", "--prefix"].contains)
        else {
            return nil
        }
        return words.dropLast().last.map { !$0.hasPrefix("-") || flags.contains($0) } == false ? nil : name
    }

    private mutating func add(program: String, isOpen: Bool, _ earlier: Footprint) {
        if program.hasPrefix("/") {
            self.needs.append((.path(PathUse.Need(path: program), earlier: earlier), isOpen))
        } else if program == "[[" || program.allSatisfy({ $0.isLetter || $0.isNumber || "._-".contains($0) }) {
            self.needs.append((.program(program), isOpen))
        }
    }

    var questions: [HostFact.Question] {
        self.needs.map { entry in
            switch entry.need {
            case .path(let need, _): .path(need.path)
            case .program(let name): .program(name)
            case .user(let name): .user(name)
            case .root: .root
            case .syntax(let text): .syntax(text)
            }
        }
    }

    /// The command that asks a host, or `nil` if there is nothing to ask.
    var query: [String]? {
        self.needs.isEmpty ? nil : HostFact.query(self.questions, shell: self.shell)
    }

    /// Returns the first certain obstacle, or else the first doubtful one.
    func obstacle(in facts: [HostFact]) -> StartConditions.Finding? {
        guard facts.count == self.needs.count else {
            return nil
        }
        let findings = zip(self.needs, facts).compactMap { self.finding($0.need, $1, isOpen: $0.isOpen) }
        return findings.first { $0.doubt == nil } ?? findings.first
    }

    private func finding(_ need: Need, _ fact: HostFact, isOpen: Bool) -> StartConditions.Finding? {
        let doubt = isOpen ? "unless an earlier step creates it" : nil
        switch (need, fact) {
        case (.path(let need, let earlier), .path(let found)): return self.finding(need, found, earlier, doubt: doubt)
        case (.program(let name), .absent): return .init(text: "the program '\(name)' is missing", doubt: doubt)
        case (.user(let name), .absent): return .init(text: "the user '\(name)' does not exist", doubt: doubt)
        case (.root(let program), .absent):
            let doubt = ["systemctl", "reboot"].contains(program) ? "unless polkit allows it" : nil
            return .init(text: "'\(program)' needs root, and the step runs as \(self.user)", doubt: doubt)
        case (.syntax, .invalid(let reason)): return .init(text: "the shell rejects the script: \(reason)")
        default: return nil
        }
    }

    private func finding(
        _ need: PathUse.Need,
        _ found: HostFact.Path,
        _ earlier: Footprint,
        doubt: String?
    ) -> StartConditions.Finding? {
        let parts = need.path.split(separator: "/")
        let depth = min(found.path.split(separator: "/").count, parts.count)
        let isBlocked = depth < parts.count && found.isDirectory && !found.rights.contains("x")
        let missing = depth < parts.count && !isBlocked ? Array(parts[...depth]) : nil
        // The first component tells a file from other names, such as the path of a URL.
        guard !earlier.explains(parts, missing: missing), !need.isGuess || depth > 0 else {
            return nil
        }
        let isRequired = parts.count - depth > need.spare
        let hedge = doubt ?? need.doubt
        if let missing {
            let text = "'/\(missing.joined(separator: "/"))' does not exist"
            let (name, isLast) = (String(parts[depth]), depth + 1 == parts.count)
            let meant = found.names.first { DidYouMean.isSlip(name, for: $0) }
            // The name of a new file is free, but a new directory beside one of nearly the same name is suspect.
            if let meant, isRequired || need.isGuess || need.spare == .max {
                let isInput = need.isGuess ? need.right == .none && isLast && name.contains(".") : isRequired
                let isCertain = isInput && doubt == nil
                return .init(text: "\(text), but '\(meant)' does", doubt: isCertain ? nil : "so it may be misspelt")
            }
            if isRequired, need.isGuess {
                let isQuiet = self.isProbe || doubt != nil || need.right == .write
                return isQuiet ? nil : .init(text: text, doubt: PathUse.Need.mayBeUnneeded)
            }
            if isRequired {
                return self.isProbe ? nil : .init(text: text, doubt: hedge)
            }
        }
        // A directory that is there already needs no `mkdir -p`.
        guard need.spare != .max || depth < parts.count,
            let verb = found.refusal(of: need.right, isBlocked: isBlocked, isWhole: depth == parts.count)
        else {
            return nil
        }
        let text = "the user \(self.user) cannot \(verb) '\(found.path)'"
        return .init(text: text, doubt: doubt.map { _ in "unless an earlier step allows it" } ?? hedge)
    }
}

extension HostFact.Path {
    /// Returns what the user may not do here.
    fileprivate func refusal(of right: PathUse.Need.Right, isBlocked: Bool, isWhole: Bool) -> String? {
        switch right {
        case .none: nil
        case _ where isBlocked: "enter"
        case .read: self.rights.contains("r") ? nil : "read"
        // A file can be replaced through its directory.
        case .write:
            self.rights.contains("w") || self.rights.contains("p") && (isWhole || !self.isDirectory) ? nil : "write"
        }
    }
}

extension Action {
    fileprivate var setsPath: Bool {
        let own: [Variable] = if case .script(_, let variables) = self.command { variables } else { [] }
        return (self.setting.environment + own).contains { $0.name == "PATH" }
    }
}
