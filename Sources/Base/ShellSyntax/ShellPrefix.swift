// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// What a prefix changes for its command.
package enum ShellSurroundings: Comparable, Sendable {
    /// The command has the caller's files and user, as after `timeout`.
    case same
    /// The command has the caller's files, but other rights and another `PATH`, as after `sudo`.
    case otherUser
    /// Its files, its programs or its exit status may differ too, as after `chroot`.
    case other
}

/// The options of a program that runs the rest of its arguments as a command, such as `sudo` or `timeout`.
///
/// An option is named without its dashes.
struct ShellPrefix {
    typealias Option = (name: String, value: String?)

    /// The options that take a value.
    private let valued: Set<String>
    /// The number of its own operands.
    private let operands: Int
    private let surroundings: ShellSurroundings
    /// The options with which the surroundings are ``ShellSurroundings/other``.
    private let isolating: Set<String>
    /// The options with which it runs nothing, or nothing on this host.
    private let otherUses: Set<String>

    /// Each text lists options, separated by spaces.
    init(
        _ valued: String = "",
        operands: Int = 0,
        _ surroundings: ShellSurroundings = .other,
        isolating: String = "",
        otherUses: String = ""
    ) {
        func names(_ text: String) -> Set<String> { Set(text.split(whereSeparator: \.isWhitespace).map(String.init)) }
        (self.valued, self.isolating, self.otherUses) = (names(valued), names(isolating), names(otherUses))
        (self.operands, self.surroundings) = (operands, surroundings)
    }

    static let sudo = ShellPrefix(
        "C D g h p R r T t U u user group host prompt chdir chroot role type close-from command-timeout",
        .otherUser,
        isolating: "b background R chroot",
        otherUses: "e edit l list"
    )
    static let env = ShellPrefix("a u C argv0 unset chdir", .same, isolating: "C chdir")
    static let systemdRun = ShellPrefix(
        """
        u p E H M unit property setenv uid gid slice description host machine nice working-directory service-type
        on-active on-boot on-startup on-unit-active on-unit-inactive on-calendar timer-property path-property
        socket-property
        """,
        otherUses: "H M host machine"
    )
    private static let ip = ShellPrefix("n netns")

    private static let all: [String: ShellPrefix] = [
        "sudo": sudo, "env": env, "systemd-run": systemdRun,
        "doas": ShellPrefix("u", .otherUser, otherUses: "C"),
        "pkexec": ShellPrefix("u user", .otherUser),
        "run0": ShellPrefix("u g D user group chdir unit property description slice nice setenv"),
        "gosu": ShellPrefix(operands: 1, .otherUser), "su-exec": ShellPrefix(operands: 1, .otherUser),
        "setuidgid": ShellPrefix(operands: 1, .otherUser), "chpst": ShellPrefix("u U b e / C n l L m d o p f c"),
        "setpriv": ShellPrefix(
            """
            ruid euid reuid rgid egid regid groups inh-caps ambient-caps bounding-set securebits pdeathsig
            selinux-label apparmor-profile
            """,
            .otherUser,
            otherUses: "d dump"
        ),
        "command": ShellPrefix("", .same, otherUses: "v V"),
        "exec": ShellPrefix("a"),
        "time": ShellPrefix("f o format output", .same),
        "timeout": ShellPrefix("k s kill-after signal", operands: 1, .same),
        "nice": ShellPrefix("n adjustment", .same),
        "ionice": ShellPrefix("c n class classdata", .same, otherUses: "p P u"),
        "chrt": ShellPrefix("T P D sched-runtime sched-period sched-deadline", operands: 1, .same, otherUses: "p"),
        "taskset": ShellPrefix(operands: 1, .same, otherUses: "p"),
        "prlimit": ShellPrefix("o output", .same, otherUses: "p pid"),
        "choom": ShellPrefix("n adjust", .same, otherUses: "p pid"),
        "numactl": ShellPrefix(
            "i p P C N m interleave preferred preferred-many physcpubind cpunodebind membind",
            .same
        ),
        "cgexec": ShellPrefix("g", .same),
        "stdbuf": ShellPrefix("i o e input output error", .same),
        "flock": ShellPrefix("w E timeout wait conflict-exit-code", operands: 1, .same),
        "systemd-inhibit": ShellPrefix("what who why mode", .same, otherUses: "list"),
        "systemd-cat": ShellPrefix("t p identifier priority stderr-priority", .same),
        "sshpass": ShellPrefix("p f d P", .same),
        "strace": ShellPrefix("a b e E I o O p P s S u U X output"), "ltrace": ShellPrefix("a A e l n o p s u x"),
        "chroot": ShellPrefix("userspec groups", operands: 1),
        "nsenter": ShellPrefix("t S G target setuid setgid"),
        "unshare": ShellPrefix(
            "R w S G root wd setuid setgid propagation setgroups map-user map-group map-users map-groups"
        ),
        "nohup": ShellPrefix("", .same), "chronic": ShellPrefix("", .same), "unbuffer": ShellPrefix("", .same),
        "eatmydata": ShellPrefix("", .same), "fakeroot": ShellPrefix("i s l"), "tini": ShellPrefix("p e"),
        "dumb-init": ShellPrefix("r rewrite"), "builtin": ShellPrefix(), "busybox": ShellPrefix(),
        "setsid": ShellPrefix(), "run_tool": ShellPrefix(),
    ]

    /// Returns the program and its arguments, without assignments and prefixes such as `sudo -u kafka timeout 30`.
    ///
    /// It stops at a prefix that changes more than `limit`.
    static func strip(_ words: [ShellWord], upTo limit: ShellSurroundings = .other) -> ArraySlice<ShellWord> {
        var rest = words[...]
        while let word = rest.first {
            if word.assignedName != nil {
                rest.removeFirst()
            } else if let command = self.command(of: ShellCall.program(word.text), rest.dropFirst(), upTo: limit) {
                rest = command
            } else {
                break
            }
        }
        return rest
    }

    private static func command(
        of program: String,
        _ arguments: ArraySlice<ShellWord>,
        upTo limit: ShellSurroundings
    ) -> ArraySlice<ShellWord>? {
        switch program {
        case "ip" where limit == .other:
            let (_, rest) = self.ip.options(in: arguments)
            let isPrefix = ["netns", "vrf"].contains(rest.first?.text) && rest.dropFirst().first?.text == "exec"
            return isPrefix ? rest.dropFirst(3) : nil
        case "env" where self.splitText(ofEnv: arguments) != nil: return nil
        default: return self.all[program]?.command(in: arguments, upTo: limit)
        }
    }

    /// Returns the text that `env -S` splits into several words, and the arguments after it.
    static func splitText(ofEnv arguments: ArraySlice<ShellWord>) -> (text: String, rest: ArraySlice<ShellWord>)? {
        var (rest, options) = (arguments, [Option]())
        while self.splittingEnv.takeOption(from: &rest, into: &options) {
            if let (name, text) = options.last, name == "S" || name == "split-string", let text {
                // One word after the option needs no splitting, as in `#!/usr/bin/env -S bash -e`.
                let isWord = arguments[rest.startIndex - 1].text == text && !text.contains(where: \.isWhitespace)
                return isWord ? nil : (text, rest)
            }
        }
        return nil
    }

    private static let splittingEnv = ShellPrefix("a u C S argv0 unset chdir split-string")

    /// Returns the command among its arguments, or `nil` if it is used in another way.
    func command(in arguments: ArraySlice<ShellWord>, upTo limit: ShellSurroundings = .other) -> ArraySlice<ShellWord>?
    {
        let (options, operands) = self.options(in: arguments)
        let surroundings = options.contains { self.isolating.contains($0.name) } ? .other : self.surroundings
        guard surroundings <= limit, !options.contains(where: { self.otherUses.contains($0.name) }) else {
            return nil
        }
        let rest = operands.dropFirst(self.operands)
        // As in `flock FILE -c TEXT`.
        return rest.first?.text.hasPrefix("-") == true ? nil : rest
    }

    /// Returns the options before the first operand, and the rest.
    func options(in arguments: ArraySlice<ShellWord>) -> (options: [Option], rest: ArraySlice<ShellWord>) {
        var (rest, options) = (arguments, [Option]())
        while self.takeOption(from: &rest, into: &options) {}
        return (options, rest.dropFirst(rest.first?.text == "--" ? 1 : 0))
    }

    /// Returns the options and the operands of a program whose options may stand anywhere before `--`.
    func mixedOptions(in arguments: ArraySlice<ShellWord>) -> (options: [Option], operands: [ShellWord]) {
        var (rest, options, operands) = (arguments, [Option](), [ShellWord]())
        while let word = rest.first, word.text != "--" {
            if !self.takeOption(from: &rest, into: &options) {
                operands.append(rest.removeFirst())
            }
        }
        return (options, operands + rest.dropFirst())
    }

    /// Takes one word of options with its value, or returns `false` at an operand, at `--` and at the end.
    private func takeOption(from rest: inout ArraySlice<ShellWord>, into options: inout [Option]) -> Bool {
        guard let word = rest.first, word.text.hasPrefix("-"), word.text != "--" else {
            return false
        }
        rest.removeFirst()
        if word.text.hasPrefix("--") {
            let name = String(word.text.dropFirst(2).prefix { $0 != "=" })
            let attached = word.text.contains("=") ? String(word.code.drop { $0 != "=" }.dropFirst()) : nil
            options.append((name, attached ?? (self.valued.contains(name) ? rest.popFirst()?.code : nil)))
            return true
        }
        // The first letter with a value ends a group of letters, as in `-nu kafka` and `-ukafka`.
        var letters = word.code.dropFirst()
        while let name = letters.popFirst().map(String.init) {
            guard !self.valued.contains(name) else {
                options.append((name, letters.isEmpty ? rest.popFirst()?.code : String(letters)))
                break
            }
            options.append((name, nil))
        }
        return true
    }
}
