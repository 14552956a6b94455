// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The systemd units that a rendered command or a script stops or restarts on its own host.
package struct UnitTakedown: Sendable {
    /// The number of names to which one word is expanded.
    private static let expansionLimit = 100
    /// The options with which `systemctl` addresses another manager.
    private static let otherManagers = ["--user", "-H", "--host", "-M", "--machine"]

    /// Their names, without `.service`.
    package private(set) var units: [String] = []
    /// The units that it starts or restarts, which stops those that conflict with them.
    package private(set) var startedUnits: [String] = []
    /// Whether it also has units whose names only the running script knows.
    package private(set) var hasUnknownUnits = false
    package private(set) var effect = EffectClass.restarts
    /// All values that each variable may have.
    private var values: [String: [String]]

    package init(arguments: [String], environment: [String: String] = [:]) {
        self.values = environment.mapValues { [$0] }
        self.add([arguments.map { ShellWord(text: $0, range: 0..<0) }])
    }

    package init(script: String, environment: [String: String] = [:]) {
        self.values = environment.mapValues { [$0] }
        self.add(ShellScanner.commands(in: script))
    }

    private mutating func add(_ commands: [[ShellWord]], depth: Int = RuleRegion.Command.depthLimit) {
        for command in commands {
            self.addAssignments(in: command)
        }
        for words in commands.map(KnownCommand.withoutPrefix) {
            guard let program = words.first.map({ KnownCommand.program($0.text) }), program != "ssh" else {
                continue
            }
            if ["systemctl", "service"].contains(program),
                let known = KnownCommand(program: program, words.dropFirst()),
                known.effect.takesDown || known.effect == .starts, !known.affectsMachine,
                !words.contains(where: { Self.otherManagers.contains(where: $0.text.hasPrefix) })
            {
                let operands = words.dropFirst().map(\.text).prefix { !KnownCommand.isRedirection($0) }
                    .filter { !$0.hasPrefix("-") && $0 != known.argument }
                let names = operands.flatMap(self.expansions)
                self.startedUnits += known.effect == .stops ? [] : Self.literals(among: names)
                if known.effect.takesDown {
                    self.units += Self.literals(among: names)
                    self.hasUnknownUnits =
                        self.hasUnknownUnits || names.isEmpty || Self.literals(among: names).count < names.count
                }
                self.effect = known.effect == .stops ? .stops : self.effect
            } else if depth > 0 {
                self.add(KnownCommand.nestedCommands(by: program, words.dropFirst()), depth: depth - 1)
            }
        }
    }

    private static func literals(among names: [String]) -> [String] {
        names.filter { $0.allSatisfy { $0.isLetter || $0.isNumber || "-_@.:".contains($0) } }
            .map { $0.hasSuffix(".service") ? String($0.dropLast(".service".count)) : $0 }
    }

    private mutating func addAssignments(in command: [ShellWord]) {
        let words = KnownCommand.withoutPrefix(command).map(\.text)
        if words.count > 3, words[0] == "for" {
            let elements = words.dropFirst(3).flatMap(self.expansions)
            self.values[words[1], default: []] += elements
        }
        for name in words.first == "read" ? words.dropFirst() : [] {
            self.values[name, default: []].append("*")
        }
        for word in command.map(\.text) {
            if let equals = word.firstIndex(of: "=") {
                let assigned = self.expansions(of: String(word[equals...].dropFirst()))
                self.values[String(word[..<equals]), default: []] += assigned.isEmpty ? ["*"] : assigned
            }
        }
    }

    /// Replaces the first variable of a word with each of its values; an unknown one stays as it is written.
    private func expansions(of word: String) -> [String] {
        let rest = word.drop { $0 != "$" }
        let name = rest.drop(while: "${".contains).prefix { $0.isLetter || $0.isNumber || $0 == "_" }
        var texts = [word]
        if let written = ["${\(name)}", "$\(name)"].first(where: { rest.hasPrefix($0) }),
            let values = self.values[String(name)], values.count <= Self.expansionLimit
        {
            texts = values.map { "\(word[..<rest.startIndex])\($0)\(rest.dropFirst(written.count))" }
        }
        return texts.flatMap { $0.split(whereSeparator: \.isWhitespace) }.map(String.init)
    }
}
