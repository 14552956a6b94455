// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A program that runs the rest of its arguments as a command, such as `sudo` or `timeout`.
struct ShellPrefix {
    /// The letters and the names of the options that take a value.
    var letters = ""
    var names: [String] = []
    /// The number of its own operands.
    var operands = 0
    /// The letters of the options with which it runs nothing.
    var otherUses = ""

    private static let all: [String: ShellPrefix] = [
        "sudo": ShellPrefix(
            letters: "CDghpRrTtUu",
            names: [
                "user", "group", "host", "prompt", "chdir", "chroot", "role", "type", "close-from", "command-timeout",
            ],
            otherUses: "el"
        ),
        "doas": ShellPrefix(letters: "u", otherUses: "C"),
        "env": ShellPrefix(letters: "uC", names: ["unset", "chdir"]),
        "command": ShellPrefix(otherUses: "vV"),
        "exec": ShellPrefix(letters: "a"),
        "time": ShellPrefix(letters: "fo", names: ["format", "output"]),
        "timeout": ShellPrefix(letters: "ks", names: ["kill-after", "signal"], operands: 1),
        "nice": ShellPrefix(letters: "n", names: ["adjustment"]),
        "ionice": ShellPrefix(letters: "cn", names: ["class", "classdata"], otherUses: "pPu"),
        "chrt": ShellPrefix(operands: 1, otherUses: "p"),
        "taskset": ShellPrefix(operands: 1, otherUses: "p"),
        "stdbuf": ShellPrefix(letters: "ioe", names: ["input", "output", "error"]),
        "flock": ShellPrefix(letters: "wE", names: ["timeout", "wait", "conflict-exit-code"], operands: 1),
        "chroot": ShellPrefix(names: ["userspec", "groups"], operands: 1),
        "nsenter": ShellPrefix(letters: "tSG", names: ["target"]),
        "systemd-run": ShellPrefix(letters: "upE", names: ["unit", "property", "setenv", "uid", "gid", "slice"]),
        "builtin": ShellPrefix(), "busybox": ShellPrefix(), "nohup": ShellPrefix(), "setsid": ShellPrefix(),
        "run_tool": ShellPrefix(),
    ]

    /// Returns the program and its arguments, without assignments and prefixes such as `sudo -u kafka timeout 30`.
    static func strip(_ words: [ShellWord]) -> ArraySlice<ShellWord> {
        var rest = words[...]
        while let word = rest.first {
            if word.assignedName != nil {
                rest.removeFirst()
            } else if let command = self.all[ShellCall.program(word.text)]?.command(in: rest.dropFirst()) {
                rest = command
            } else {
                break
            }
        }
        return rest
    }

    /// Returns the command among its arguments, or `nil` if it is used in another way.
    func command(in arguments: ArraySlice<ShellWord>) -> ArraySlice<ShellWord>? {
        var rest = arguments
        while let option = rest.first?.text, option.hasPrefix("-") {
            rest.removeFirst()
            if option == "--" {
                break
            } else if option.hasPrefix("--") {
                rest = rest.dropFirst(self.names.contains(String(option.dropFirst(2))) ? 1 : 0)
                continue
            }
            // The first letter with a value ends a group of letters, as in `-nu kafka` and `-ukafka`.
            let flags = option.dropFirst().prefix { !self.letters.contains($0) }
            guard !flags.contains(where: { self.otherUses.contains($0) }) else {
                return nil
            }
            rest = rest.dropFirst(flags.count + 2 == option.count ? 1 : 0)
        }
        rest = rest.dropFirst(self.operands)
        // As in `flock FILE -c TEXT`.
        return rest.first?.text.hasPrefix("-") == true ? nil : rest
    }
}
