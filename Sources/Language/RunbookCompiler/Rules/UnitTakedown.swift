// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary
import ShellSyntax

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
        self.add(ShellCall(arguments: arguments).withNested)
    }

    package init(script: String, environment: [String: String] = [:]) {
        self.values = environment.mapValues { [$0] }
        self.add(ShellInterpreter(of: script) == nil ? [] : ShellScript(script).calls)
    }

    private mutating func add(_ calls: [ShellCall]) {
        let local = calls.filter { !$0.isRemote }
        for call in local {
            self.addAssignments(in: call)
        }
        for call in local where call.program == "systemctl" || call.program == "service" {
            let arguments = call.arguments
            guard let known = KnownCommand(call), known.effect.takesDown || known.effect == .starts,
                !known.affectsMachine,
                !arguments.contains(where: { Self.otherManagers.contains(where: $0.hasPrefix) })
            else {
                continue
            }
            let names = arguments.filter { !$0.hasPrefix("-") && $0 != known.argument }.flatMap(self.expansions)
            self.startedUnits += known.effect == .stops ? [] : Self.literals(among: names)
            if known.effect.takesDown {
                self.units += Self.literals(among: names)
                self.hasUnknownUnits =
                    self.hasUnknownUnits || names.isEmpty || Self.literals(among: names).count < names.count
            }
            self.effect = known.effect == .stops ? .stops : self.effect
        }
    }

    private static func literals(among names: [String]) -> [String] {
        names.filter { $0.allSatisfy { $0.isLetter || $0.isNumber || "-_@.:".contains($0) } }
            .map { $0.hasSuffix(".service") ? String($0.dropLast(".service".count)) : $0 }
    }

    private mutating func addAssignments(in call: ShellCall) {
        let words = call.words.map(\.text)
        if words.count > 3, words[0] == "for" {
            let elements = words.dropFirst(3).flatMap(self.expansions)
            self.values[words[1], default: []] += elements
        }
        for name in words.first == "read" ? words.dropFirst() : [] {
            self.values[name, default: []].append("*")
        }
        for word in call.written.map(\.text) {
            if let equals = word.firstIndex(of: "=") {
                let assigned = self.expansions(of: String(word[equals...].dropFirst()))
                self.values[String(word[..<equals]), default: []] += assigned.isEmpty ? ["*"] : assigned
            }
        }
    }

    /// Replaces the first variable of a word with each of its values; an unknown one stays as it is written.
    private func expansions(of word: String) -> [String] {
        guard !word.contains("$("), !word.contains("`") else {
            return ["*"]
        }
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
