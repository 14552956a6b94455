// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The systemd units that a rendered command or a script is known to stop or restart on its own host.
package struct UnitTakedown: Sendable {
    /// Their names, without `.service`.
    package private(set) var units: [String] = []
    package private(set) var effect = EffectClass.restarts

    package init(arguments: [String]) {
        self.add([arguments.map { ShellWord(text: $0, range: 0..<0) }])
    }

    package init(script: String) {
        self.add(ShellScanner.commands(in: script))
    }

    private mutating func add(_ commands: [[ShellWord]], depth: Int = RuleRegion.Command.depthLimit) {
        for words in commands.map(KnownCommand.withoutPrefix) {
            guard let program = words.first.map({ KnownCommand.program($0.text) }), program != "ssh" else {
                continue
            }
            if let known = KnownCommand(program: program, words.dropFirst()), known.effect.takesDown,
                let units = known.units
            {
                self.units += units
                self.effect = known.effect == .stops ? .stops : self.effect
            } else if depth > 0 {
                self.add(KnownCommand.nestedCommands(by: program, words.dropFirst()), depth: depth - 1)
            }
        }
    }
}
