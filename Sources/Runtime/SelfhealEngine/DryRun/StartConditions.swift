// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunActions
import RunPlan
import RunVocabulary
import ShellSyntax

/// The directory, the program, the systemd unit and the sudo rule that a command needs in order to start.
struct StartConditions {
    struct Finding {
        var text: String
        var isLogin = false
        /// The reason that it may be no obstacle, such as `unless an earlier step installs it`.
        var doubt: String?
    }

    private var directory: String?
    private var program: String?
    /// The script that the program interprets, or the program that it wraps.
    private var operand: String?
    private var unit: String?
    /// Whether an earlier change may install the unit without naming it.
    private var mayGetUnit = false
    /// Whether an earlier change may be that of a package manager, whose packages are not named after their programs.
    private var mayGetProgram = false
    /// Whether an earlier change names the program that sudo runs, and so may install it.
    private var mayGetElevatedProgram = false
    /// Whether an earlier change names a file of sudo's rules.
    private var mayGetRule = false
    /// The directory for the receipts of a user that the command becomes.
    private var receipts: String?
    /// Whether an earlier change names that directory or one around it.
    private var mayGetReceipts = false
    /// The arguments of sudo, up to the first whose value a dry run lacks.
    private var sudo: (options: [String], command: [String], isWhole: Bool)?

    /// After a change, relative paths are left out, and the directory is left to ``FileConditions``.
    ///
    /// So is a program or a unit that one of the `earlier` changes names. The rules of sudo are read in any case.
    init(of act: Action, followsChange: Bool, earlier: Set<String>) {
        if let become = act.setting.become, act.needsReceipt {
            self.receipts = become.receipts ?? ".selfheal"
            self.mayGetReceipts = earlier.names(pathAround: become.receipts ?? "/home/\(become.user)")
        }
        guard act.setting.toolSite == nil else {
            return
        }
        self.mayGetProgram = earlier.contains("install")
        let knowsDirectory = !followsChange && act.setting.directory.map(Self.isPlain) != false
        let knowsPath = !act.setting.environment.contains { $0.name == "PATH" }
        func isPrepared(_ program: String) -> Bool {
            let parts = program.split(separator: "/")
            return parts.last.map { earlier.contains(String($0)) } == true
                || parts.indices.dropFirst().contains { earlier.contains("/" + parts[...$0].joined(separator: "/")) }
        }
        func canLocate(_ program: String) -> Bool {
            Self.isPlain(program) && (program.hasPrefix("/") || (program.contains("/") ? knowsDirectory : knowsPath))
        }
        func canFind(_ program: String) -> Bool { canLocate(program) && !isPrepared(program) }
        self.directory = knowsDirectory ? act.setting.directory : nil
        if case .script(let text, _) = act.command, text.hasPrefix("#!/") {
            let interpreter = String(text.dropFirst(2).prefix { !$0.isWhitespace })
            self.program = canFind(interpreter) ? interpreter : nil
        }
        // The engine performs its own commands.
        guard case .arguments(let words) = act.command, let first = words.first, first != "selfheal" else {
            return
        }
        let isSudo = first == "sudo" || first.hasSuffix("/sudo")
        guard isSudo ? canLocate(first) : canFind(first) else {
            return
        }
        self.program = first
        self.operand = Self.operand(in: words).flatMap { canFind($0) ? $0 : nil }
        if let unit = ServiceDriver(command: words)?.unit, Self.isPlain(unit),
            earlier.isDisjoint(with: [unit, "\(unit).service"])
        {
            (self.unit, self.mayGetUnit) = (unit, followsChange)
        }
        if isSudo, let (options, command) = Self.parse(sudo: words.dropFirst()) {
            let known =
                canLocate(command[0]) && !command[0].contains("=") ? Array(command.prefix(while: Self.isPlain)) : []
            self.sudo = (options, known, known == command)
            self.mayGetElevatedProgram = isPrepared(command[0])
            self.mayGetRule = earlier.contains { $0.hasPrefix("/etc/sudoers") }
        }
    }

    /// Returns the words of a change that may name something that it installs.
    static func names(in act: Action) -> [String] {
        if let file = act.setting.file {
            return [file.path] + file.path.split(separator: "/").suffix(1).map(String.init)
        }
        return switch act.command {
        case .arguments(let words): Array(words.dropFirst())
        case .script(let text, _):
            ShellScript(text).calls.flatMap { $0.written + $0.redirections.map(\.target) }.map(\.text)
        default: []
        }
    }

    private static func operand(in words: [String]) -> String? {
        let start = ShellCall(arguments: words).start(afterPrefixesUpTo: .same)
        guard start == 0 else {
            return words[..<start].contains { $0.hasPrefix("PATH=") } ? nil : words.dropFirst(start).first
        }
        let isInterpreter = ["sh", "bash", "python3", "perl"].contains(words[0].split(separator: "/").last)
        return words.dropFirst().first.flatMap { isInterpreter && !$0.hasPrefix("-") && $0.contains("/") ? $0 : nil }
    }

    /// Whether a text has neither a placeholder nor a reference to a secret.
    private static func isPlain(_ text: String) -> Bool {
        !text.isEmpty && text.allSatisfy { $0.isLetter || $0.isNumber || "/._+-=@,: ".contains($0) }
    }

    /// Returns `nil` for other options, which may supply a password or start a shell.
    private static func parse(sudo arguments: ArraySlice<String>) -> (options: [String], command: [String])? {
        var (options, rest) = ([String](), arguments)
        while let word = rest.popFirst() {
            switch word {
            case "-n", "-E", "-H", "--": continue
            case "-u", "-g": options += [word, rest.popFirst() ?? ""]
            default: return word.hasPrefix("-") || !options.allSatisfy(self.isPlain) ? nil : (options, [word] + rest)
            }
        }
        return nil
    }

    /// The command that checks them on a host, or `nil` if there is nothing to check.
    var query: [String]? {
        guard self.directory != nil || self.program != nil || self.receipts != nil else {
            return nil
        }
        let words = ["sh", "-c", Self.script, "selfheal-which", self.directory ?? "", self.program ?? ""]
        let others = [self.operand ?? "", self.receipts ?? "", self.unit ?? ""]
        guard let (options, command, isWhole) = self.sudo else {
            return words + [""] + others
        }
        return words + [isWhole ? "whole" : "part"] + others + (command.isEmpty ? [] : options + command)
    }

    /// Reads the output of ``query``.
    func obstacle(in output: String) -> Finding? {
        guard let obstacle = Obstacle(rawValue: String(output.split(separator: "\n").last ?? "")),
            obstacle != .elevatedProgram || !self.mayGetElevatedProgram
        else {
            return nil
        }
        let doubt: String? =
            switch obstacle {
            case .unit where self.mayGetUnit, .program where self.mayGetProgram,
                .elevatedProgram where self.mayGetProgram,
                .operand where self.mayGetProgram && self.operand?.contains("/") == false:
                "unless an earlier step installs it"
            case .password where self.mayGetRule, .denied where self.mayGetRule: "unless an earlier step allows it"
            case .receipts where self.mayGetReceipts: "unless an earlier step creates it"
            default: nil
            }
        return Finding(text: self.text(of: obstacle), doubt: doubt)
    }

    /// The obstacle for the engine's user on this machine, whose sudo rules are not read.
    var localObstacle: String? {
        if let directory = self.directory, access("\(directory)/.", X_OK) != 0 {
            return self.text(of: .directory)
        }
        guard let program = self.program, let path = getenv("PATH").map({ String(cString: $0) }) else {
            return nil
        }
        guard self.files(named: program, in: path).contains(where: { access($0, X_OK) == 0 }) else {
            return self.text(of: .program)
        }
        if let operand = self.operand, self.files(named: operand, in: path).allSatisfy({ access($0, F_OK) != 0 }) {
            return self.text(of: .operand)
        }
        let elevated = self.sudo?.command.first.map {
            self.files(named: $0, in: "\(path):/usr/local/sbin:/usr/sbin:/sbin")
        }
        return !self.mayGetElevatedProgram && elevated?.allSatisfy { access($0, F_OK) != 0 && errno == ENOENT } == true
            ? self.text(of: .elevatedProgram) : nil
    }

    private func files(named program: String, in path: String) -> [String] {
        guard program.contains("/") else {
            return path.split(separator: ":").map { "\($0)/\(program)" }
        }
        return [program.hasPrefix("/") ? program : "\(self.directory ?? ".")/\(program)"]
    }

    private func text(of obstacle: Obstacle) -> String {
        switch obstacle {
        case .directory: "the directory '\(self.directory ?? "")' is missing or cannot be entered"
        case .program: "the program '\(self.program ?? "")' is missing or not executable"
        case .operand: "'\(self.operand ?? "")' is missing"
        case .unit: "systemd has no unit '\(self.unit ?? "")'"
        case .receipts: "the step's user cannot write its receipts; set 'become.receipts' to a directory of that user"
        case .password: "sudo needs a password"
        case .denied where self.sudo?.isWhole == true:
            "sudo does not allow '\(self.sudo?.command.joined(separator: " ") ?? "")'"
        case .denied: "sudo does not allow this command"
        case .elevatedProgram: "sudo cannot find the program '\(self.sudo?.command.first ?? "")'"
        }
    }
}
