// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import ShellSyntax

/// The known effect of a command, regardless of what its step declares.
struct KnownCommand: Hashable, Sendable {
    private let program: String
    let argument: String?
    var effect: EffectClass
    /// The service that a service manager controls, without `.service`, if the command waits for completion.
    let service: String?
    /// The units that it takes down, as in ``EffectGuess/units``; `nil` if it may affect anything else.
    let units: [String]?
    /// Whether it ends the processes of a user or a terminal, and these do not look like a service's.
    let endsSessions: Bool
    /// The paths that `rm` or `find` wipes; `nil` for other commands.
    let paths: [String]?
    /// Whether it deletes files by their age, from directories that do not look like a service's data.
    let prunesOldFiles: Bool

    /// The name for messages, such as `systemctl stop`.
    var name: String {
        self.argument.map { "\(self.program) \($0)" } ?? self.program
    }

    /// Whether it reboots or shuts down its machine.
    var affectsMachine: Bool {
        ["reboot", "poweroff", "halt", "shutdown"].contains(self.program == "systemctl" ? self.argument : self.program)
    }

    /// Whether the program may have a known effect.
    ///
    /// This quickly rules out most commands.
    static func isKnownProgram(_ program: String) -> Bool {
        self.programs.contains(program) || program.hasPrefix("mkfs.")
    }

    /// Looks up the effect of a call, or returns `nil` if it is unknown.
    init?(_ call: ShellCall) {
        guard let program = call.program, Self.isKnownProgram(program) else {
            return nil
        }
        let rest = call.arguments
        guard let found = Self.effect(of: call, program, rest) else {
            return nil
        }
        self.program = program
        self.argument = found.argument
        self.effect = found.effect
        self.service = Self.service(of: program, rest)
        let owners = found.effect == .stops ? SessionKill.owners(program, rest) : nil
        self.endsSessions = owners != nil
        self.units = owners?.map { "processes:\($0)" } ?? Self.units(of: program, rest)
        let paths = found.effect == .wipes ? Self.paths(of: program, rest) : nil
        self.paths = paths
        self.prunesOldFiles =
            program == "find"
            && (paths ?? []).allSatisfy {
                $0.count > 1 && (!Self.isData($0) || $0.contains("backup") || Self.isDisposable($0))
            }
            && zip(rest, rest.dropFirst()).contains {
                ["-mtime", "-mmin", "-ctime", "-cmin", "-atime"].contains($0) && $1.hasPrefix("+")
            }
    }

    /// All programs that ``effect(of:_:_:)`` or a rule knows.
    private static let programs = DataStoreCommands.programs.union([
        "systemctl", "rc-service", "initctl", "supervisorctl", "service", "invoke-rc.d", "zkServer", "zookeeper-server",
        "kafka", "zookeeper", "kill", "pkill", "killall", "kafka-server-stop", "zookeeper-server-stop",
        "kafka-server-start", "zookeeper-server-start", "reboot", "poweroff", "halt", "shutdown", "docker", "podman",
        "nerdctl", "rm", "mkfs", "wipefs", "shred", "blkdiscard", "fdisk", "sgdisk", "parted", "lvremove", "vgremove",
        "zpool", "zfs", "dd", "find", "kafka-storage", "kafka-topics", "kafka-delete-records", "kafka-leader-election",
        "kafka-consumer-groups", "kafka-reassign-partitions", "kafka-preferred-replica-election", "kafka-configs",
        "zkCli", "zookeeper-shell", "kubectl", "oc", "curl", "docker-compose", "podman-compose",
    ]).union(EverydayChanges.programs)

    private typealias Found = (effect: EffectClass, argument: String?)

    private static func effect(of call: ShellCall, _ program: String, _ rest: [String]) -> Found? {
        switch program {
        case "docker", "podman", "nerdctl", "docker-compose", "podman-compose":
            self.containerEffect(of: call.subcommand, rest)
        case "kubectl", "oc": self.kubernetesEffect(of: call.subcommand, rest)
        case "find": self.searchEffect(of: call, rest)
        default:
            self.serviceEffect(of: program, rest) ?? self.diskEffect(of: program, rest)
                ?? self.clusterEffect(of: program, rest) ?? DataStoreCommands.effect(of: program, rest)
                ?? EverydayChanges.effect(of: program, rest)
        }
    }

    // MARK: Processes and hosts

    private static func serviceEffect(of program: String, _ rest: [String]) -> Found? {
        let words = rest.filter { $0.utf8.first != UInt8(ascii: "-") }
        switch program {
        case "systemctl" where words.first == "kill": return self.effect(ofSignalIn: rest).map { ($0, "kill") }
        case "systemctl", "rc-service", "initctl", "supervisorctl":
            return words.lazy.compactMap { word in self.serviceVerb(word).map { ($0, word) } }.first
        case "service", "invoke-rc.d":
            return words.dropFirst().lazy.compactMap { word in self.serviceVerb(word).map { ($0, word) } }.first
        case "zkServer", "zookeeper-server", "kafka", "zookeeper":
            return words.first.flatMap { word in self.serviceVerb(word).map { ($0, word) } }
        case "kill", "pkill", "killall":
            return rest.isEmpty || rest.first == "-l" ? nil : self.effect(ofSignalIn: rest).map { ($0, nil) }
        case "kafka-server-stop", "zookeeper-server-stop": return (.stops, nil)
        case "kafka-server-start", "zookeeper-server-start": return (.starts, nil)
        case "reboot": return (.restarts, nil)
        case "poweroff", "halt", "shutdown": return (.stops, nil)
        default: return nil
        }
    }

    private static func containerEffect(of words: [String], _ rest: [String]) -> Found? {
        switch words.first {
        case "kill": return self.effect(ofSignalIn: rest).map { ($0, "kill") }
        case "volume": return words.contains("rm") || words.contains("prune") ? (.wipes, "volume rm") : nil
        case "compose" where words.contains("down") && words[1] != "exec":
            let takesVolumes = rest.contains("-v") || rest.contains("--volumes")
            return takesVolumes ? (.wipes, "compose down -v") : (.stops, "compose down")
        case "compose" where words.count > 1 && words[1] != "compose":
            return self.containerEffect(of: Array(words.dropFirst()), rest).map { ($0.effect, "compose \(words[1])") }
        case "stop", "rm", "pause": return (.stops, words.first)
        case "restart": return (.restarts, words.first)
        case "start", "run": return (.starts, words.first)
        default: return nil
        }
    }

    /// Programs that shut down on SIGQUIT, unlike Java.
    private static let programsStoppedByQuit = ["nginx", "php-fpm", "gunicorn", "unicorn", "postgres", "uwsgi"]

    /// Parts of the names of Java servers, which exit on the signals that make other servers reload.
    private static let javaNames = ["java", "kafka", "zookeeper", "quorumpeer"]

    /// Returns the effect of a signal, or `nil` if it is harmless.
    private static func effect(ofSignalIn words: [String]) -> EffectClass? {
        switch self.signal(in: words) {
        // Signal 0 only checks that the process exists.
        case "0": nil
        // Java prints a thread dump and continues.
        case "3", "QUIT":
            words.contains { word in self.programsStoppedByQuit.contains { word.contains($0) } } ? .stops : nil
        case "1", "HUP", "10", "USR1", "12", "USR2":
            words.contains { word in self.javaNames.contains { word.lowercased().contains($0) } } ? .stops : .changes
        case "18", "CONT": .starts
        default: .stops
        }
    }

    /// The signal that is named, without its `SIG`.
    private static func signal(in words: [String]) -> Substring? {
        for (index, word) in words.enumerated() where word.hasPrefix("-") {
            let name =
                if ["-s", "-n", "--signal"].contains(word) {
                    words.dropFirst(index + 1).first?[...] ?? ""
                } else {
                    word.hasPrefix("--signal=") ? word.dropFirst("--signal=".count) : word.dropFirst()
                }
            let bare = name.hasPrefix("SIG") ? name.dropFirst(3) : name
            let isNumber = !bare.isEmpty && bare.allSatisfy(\.isNumber)
            // Uppercase options have only one letter, so a longer word is a signal name.
            if isNumber || bare.count > 2 && bare.allSatisfy({ $0.isUppercase || $0.isNumber }) {
                return bare
            }
        }
        return nil
    }

    private static func service(of program: String, _ rest: [String]) -> String? {
        let words = rest.filter { $0.utf8.first != UInt8(ascii: "-") }
        let name: String? =
            switch program {
            // These forms return without waiting.
            case "systemctl" where rest.contains("--no-block") || words.first == "kill": nil
            case "systemctl", "initctl", "supervisorctl": words.dropFirst().first
            case "service", "invoke-rc.d", "rc-service": words.first
            case "kafka-server-start": "kafka"
            default: nil
            }
        return name.map { $0.hasSuffix(".service") ? String($0.dropLast(".service".count)) : $0 }
    }

    /// The kinds of units whose stop reaches processes that they do not name.
    private static let groupingUnits = [".target", ".slice", ".scope", ".socket", ".mount", ".automount", ".device"]

    /// The options of `systemctl` that do not change which units it acts on.
    private static let plainOptions = [
        "--now", "--quiet", "-q", "--no-block", "--no-pager", "--no-ask-password", "--no-wall", "--no-warn", "--system",
        "--wait", "--full", "-l", "--",
    ]

    private static func units(of program: String, _ rest: [String]) -> [String]? {
        var words = rest.filter { !self.plainOptions.contains($0) }
        if program == "service", words.count == 2 {
            words.reverse()
        } else if program != "systemctl" {
            return nil
        }
        let units = words.dropFirst().map { $0.hasSuffix(".service") ? String($0.dropLast(".service".count)) : $0 }
        let areLiteral = units.allSatisfy { unit in
            unit.first?.isLetter == true && unit.allSatisfy { $0.isLetter || $0.isNumber || "-_@.".contains($0) }
                && !self.groupingUnits.contains { unit.hasSuffix($0) }
        }
        let verbs = ["stop", "restart", "try-restart", "reload-or-restart", "disable", "mask", "kill"]
        return areLiteral && !units.isEmpty && verbs.contains(words[0]) ? units : nil
    }

    private static func serviceVerb(_ word: String) -> EffectClass? {
        switch word {
        case "stop", "kill", "mask", "disable", "poweroff", "halt": .stops
        case "restart", "try-restart", "reload-or-restart", "force-reload", "condrestart", "reboot": .restarts
        case "start", "start-foreground": .starts
        default: nil
        }
    }

    // MARK: Disks

    private static func diskEffect(of program: String, _ rest: [String]) -> Found? {
        switch program {
        case "rm":
            let isRecursive = rest.contains { word in
                word == "--recursive" || word.hasPrefix("-") && !word.hasPrefix("--") && word.lowercased().contains("r")
            }
            let paths = rest.filter { !$0.hasPrefix("-") }
            if isRecursive {
                return paths.contains { !self.isScratch($0) } ? (.wipes, "-r") : nil
            }
            return paths.contains { $0.contains("*") && self.isData($0) } ? (.wipes, nil) : nil
        case "mkfs", "wipefs", "shred", "blkdiscard", "fdisk", "sgdisk", "parted", "lvremove", "vgremove":
            return self.onlyLists(program, rest) ? nil : (.wipes, nil)
        case let name where name.hasPrefix("mkfs."): return (.wipes, nil)
        case "zpool", "zfs": return rest.first == "destroy" ? (.wipes, "destroy") : nil
        case "dd": return rest.contains { $0.hasPrefix("of=/dev/") && $0 != "of=/dev/null" } ? (.wipes, nil) : nil
        default: return nil
        }
    }

    /// Whether a program for partitions only prints them.
    private static func onlyLists(_ program: String, _ rest: [String]) -> Bool {
        let options = rest.filter { $0.hasPrefix("-") }
        switch program {
        case "fdisk": return options.contains(where: ["-l", "-lu", "-ul", "--list", "-x", "--list-details"].contains)
        case "sgdisk": return !options.isEmpty && options.allSatisfy(["-p", "--print", "-v", "--verify"].contains)
        case "wipefs": return options.contains("-n") || options.contains("--no-act")
        case "parted":
            var commands = rest.filter { !$0.hasPrefix("-") }.dropFirst()
            commands = commands.dropFirst(commands.first == "unit" ? 2 : 0)
            return commands.isEmpty
                ? options.contains(where: ["-l", "-lm", "-ml", "-ls", "-sl", "--list"].contains)
                : commands.first == "print" && commands.dropFirst().allSatisfy(["free", "all", "devices"].contains)
        default: return false
        }
    }

    /// Returns what `find` does to the files that it finds; the other effects of `-exec` are those of its commands.
    private static func searchEffect(of call: ShellCall, _ rest: [String]) -> Found? {
        let programs = call.withNested.dropFirst().filter { $0.arguments.contains { $0.contains("$") } }
            .compactMap(\.program)
        let roots = self.paths(of: "find", rest) ?? []
        if call.findActions.deletes || programs.contains("rm"), !(rest.prefix(1) + roots).allSatisfy(self.isScratch) {
            return (.wipes, "-delete")
        }
        return programs.contains { EverydayChanges.changesFiles($0, roots) } ? (.changes, "-exec") : nil
    }

    private static func paths(of program: String, _ words: [String]) -> [String]? {
        switch program {
        case "rm": return words.filter { !$0.hasPrefix("-") }
        case "find":
            let roots = words.drop(while: ["-H", "-L", "-P"].contains).prefix {
                !$0.hasPrefix("-") && $0 != "(" && $0 != "!"
            }
            let others = words.drop { ShellCall.program($0) != "rm" }.dropFirst().filter { $0.hasPrefix("/") }
            return (roots.isEmpty ? ["."] : Array(roots)) + others
        default: return nil
        }
    }

    /// Whether a path may contain a service's data.
    private static func isData(_ path: String) -> Bool {
        let marks = [
            "version-2", "/var/lib", "kafka-logs", "kafka-data", "kafka_data", "zookeeper", "$DATA", "${DATA", "$LOGS",
            "${LOGS", "/data", "log_dir", "data_dir",
        ]
        return marks.contains { path.contains($0) }
    }

    /// Whether a path names the logs or temporary files on a data volume, such as `/srv/data/log`.
    ///
    /// Kafka and ZooKeeper call their data logs, so their directories never count.
    private static func isDisposable(_ path: String) -> Bool {
        let parts = path.split(separator: "/")
        return ["log", "logs", "tmp", "temp", "cache"].contains(parts.last ?? "") && !path.contains("kafka")
            && !self.isData(path.replacing("/data/", with: "/"))
    }

    /// Whether a directory is safe to delete as a whole.
    ///
    /// Any other may hold data, unless a variable names it.
    private static func isScratch(_ path: String) -> Bool {
        guard !self.isData(path) else {
            return false
        }
        // Applications have such directories of their own, such as `/srv/shop/tmp` and `__pycache__`.
        let isDisposable = path.split { !$0.isLetter }.contains { $0 == "tmp" || $0.hasSuffix("cache") }
        return path.hasPrefix("$") || EverydayChanges.isTemporary(path) || isDisposable && !path.contains("..")
    }

    // MARK: Clusters

    private static func clusterEffect(of program: String, _ rest: [String]) -> Found? {
        switch program {
        case "kafka-storage": return rest.first == "format" ? (.wipes, "format") : nil
        case "kafka-topics": return rest.contains("--delete") ? (.wipes, "--delete") : nil
        case "kafka-delete-records": return (.wipes, nil)
        case "kafka-leader-election":
            return rest.contains { ["unclean", "--election-type=unclean"].contains($0.lowercased()) }
                ? (.movesData, "unclean") : nil
        case "kafka-consumer-groups":
            return rest.contains("--reset-offsets") && rest.contains("--execute")
                ? (.movesData, "--reset-offsets") : nil
        case "kafka-reassign-partitions": return rest.contains("--execute") ? (.movesData, "--execute") : nil
        case "kafka-configs": return rest.contains("--alter") ? (.changes, "--alter") : nil
        case "zkCli", "zookeeper-shell":
            return rest.first { ["deleteall", "rmr", "delete"].contains($0) }.map { (.wipes, $0) }
                ?? rest.first { ["set", "create", "reconfig"].contains($0) }.map { (.changes, $0) }
        case "curl":
            let method = rest.firstIndex { $0 == "-X" || $0 == "--request" }.flatMap { rest.dropFirst($0 + 1).first }
            let changes = ["-XDELETE", "-XPUT", "-XPATCH"].contains { rest.contains($0) }
            return changes || ["DELETE", "PUT", "PATCH"].contains(method) ? (.changes, nil) : nil
        default: return nil
        }
    }

    private static func kubernetesEffect(of words: [String], _ rest: [String]) -> Found? {
        guard let verb = words.first, !rest.contains(where: { $0.hasPrefix("--dry-run") && $0 != "--dry-run=none" })
        else {
            return nil
        }
        let kind = words.dropFirst().first.map { $0.split(separator: "/").first.map(String.init) ?? $0 } ?? ""
        switch verb {
        case "delete":
            let holdsData = [
                "pvc", "pv", "persistentvolumeclaim", "persistentvolume", "namespace", "ns", "statefulset", "sts",
            ]
            return holdsData.contains(kind) ? (.wipes, "delete \(kind)") : (.restarts, "delete")
        case "drain", "scale", "cordon": return (.stops, verb)
        case "rollout": return kind == "restart" ? (.restarts, "rollout restart") : nil
        case "apply", "patch", "replace", "edit": return (.changes, verb)
        default: return nil
        }
    }
}

extension KnownCommand {
    var isDrain: Bool {
        self.name == "kubectl drain" || self.name == "kubectl cordon"
    }
}

extension EffectClass {
    /// Whether guard rails treat this effect at least as strictly as `needed`.
    func covers(_ needed: EffectClass) -> Bool {
        switch needed {
        case .reads: true
        case .starts: self != .reads
        case .changes: self != .reads
        case .stops: [.stops, .restarts, .fences, .wipes].contains(self)
        case .restarts: [.restarts, .stops, .wipes, .fences].contains(self)
        case .fences: [.fences, .wipes].contains(self)
        case .movesData: self.endangersData
        case .promotes: [.promotes, .wipes].contains(self)
        case .wipes: self == .wipes
        }
    }
}
