// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunVocabulary
import ShellSyntax

/// The files that the commands which a dry run has not executed would have made by now.
///
/// Paths count for all hosts, because hosts may share a file system.
struct Footprint {
    private var paths: Set<[Substring]> = []
    /// The places that have had a command whose files are unknown.
    private var openPlaces: Set<NodeName?> = []
    /// The latest visit of each step whose files are unknown.
    private var openSteps: [String: StepKey] = [:]
    /// The visit whose paths are not among the others yet, so that they do not excuse its own further targets.
    private var latest: (step: StepKey, paths: [String])?

    mutating func add(_ act: Action) {
        if let latest = self.latest, latest.step != act.step {
            self.add(paths: latest.paths)
            self.latest = nil
        }
        let outline = ScriptOutline(act.command, act.setting)
        let lists = act.setting.file.map { [$0.path.contains("${{") ? nil : [$0.path]] } ?? outline.uses.map(\.use.made)
        let isKnown = !lists.contains(nil) && (outline.isComplete || act.setting.file != nil)
        let paths = lists.flatMap { $0 ?? [] } + (isKnown ? [] : outline.paths)
        self.latest = (act.step, Array(Set((self.latest?.paths ?? []) + paths)))
        // A drain changes a balancer, and no files.
        if !isKnown, act.traffic.drained.isEmpty, act.traffic.returned.isEmpty {
            self.openPlaces.insert(act.target)
            self.addUnknown(act.step)
        }
    }

    /// Records a step during which any file may appear, such as a manual step or a wait.
    mutating func addUnknown(_ step: StepKey) {
        self.openSteps[step.path] = step
    }

    mutating func add(paths: [String]) {
        self.paths.formUnion(paths.map { $0.split(separator: "/") }.filter { !$0.isEmpty })
    }

    /// Returns the footprint that a command of this step meets.
    func before(_ step: StepKey?) -> Footprint {
        var footprint = self
        if let latest = self.latest, latest.step != step {
            footprint.add(paths: latest.paths)
        }
        return footprint
    }

    /// Whether a command may have made files that it does not name; other hosts' turns in a loop do not count.
    func isOpen(at step: StepKey, on place: NodeName?) -> Bool {
        self.openPlaces.contains(place)
            || self.openSteps.values.contains { $0 != step && !$0.isInIteration(before: step) }
    }

    /// Whether a command names the path, a directory around it, or something in the `missing` directory.
    func explains(_ path: [Substring], missing: [Substring]?) -> Bool {
        self.paths.contains { made in
            // With a symbolic link, one file has two paths.
            path.starts(with: made) || missing.map { made.starts(with: $0) || made.suffix(2) == $0.suffix(2) } == true
        }
    }
}

extension ScriptOutline {
    /// A command without the programs that only wrap it.
    struct Use {
        let command: Command
        /// The program as it is written, and its name.
        let program: (word: String, name: String)?
        let arguments: [String?]
        /// Whether a prefix such as sudo runs it, with other rights and another `PATH`.
        let isElevated: Bool
        /// The programs that the step's own `PATH` must have: the first prefix, and the program unless it is sought elsewhere.
        let sought: [(word: String, name: String)]
        let use: PathUse
    }

    var uses: [Use] {
        self.commands.map { command in
            func program(at index: Int) -> (word: String, name: String)? {
                (command.words.dropFirst(index).first ?? nil).map { ($0, String($0.split(separator: "/").last ?? "")) }
            }
            let call = ShellCall(arguments: command.words.map { $0 ?? "?" })
            let end = call.start(afterPrefixesUpTo: .otherUser)
            // A prefix without a command is the program.
            let start = end < command.words.count ? end : 0
            let (prefix, arguments) = (command.words[..<start], Array(command.words.dropFirst(start + 1)))
            let isElevated = start > call.start(afterPrefixesUpTo: .same)
            // An unknown word may be an option, and then the next word is no program.
            let isSought = !isElevated && prefix.allSatisfy { $0?.hasPrefix("PATH=") == false }
            let sought = (start > 0 && prefix.first != "sudo" ? [0] : []) + (isSought ? [start] : [])
            return Use(
                command: command,
                program: program(at: start),
                arguments: arguments,
                isElevated: isElevated,
                sought: sought.compactMap(program),
                use: PathUse(
                    program: command.words.isEmpty ? "echo" : program(at: start)?.name ?? "",
                    arguments,
                    outputs: command.outputs,
                    prefixArguments: Array(prefix.dropFirst())
                )
            )
        }
    }
}
