// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The paths that one simple command needs and makes, as far as its program is a common one.
struct PathUse {
    struct Need {
        enum Right { case none, read, write }

        static let mayBeUnneeded = "which the command may not need"

        var path: String
        var right = Right.none
        /// The number of last components that may be absent.
        var spare = 0
        /// Set if the command may well succeed without it.
        var doubt: String?
        /// Whether it may be absent altogether, as the argument of an unknown program or of `rm -f` may.
        var isGuess = false
    }

    /// The programs that fail unless their operands exist, with the right that they need.
    private static let readers: [String: Need.Right] = [
        "cat": .read, "head": .read, "tail": .read, "wc": .read, "sha256sum": .read, "md5sum": .read, "cmp": .read,
        "diff": .read, "du": .none, "df": .none, "ls": .none, "stat": .none, "cd": .none, "chmod": .none,
        "chown": .none, "chgrp": .none,
    ]
    private static let writers: Set<String> = ["cp", "mv", "install", "ln", "mkdir", "touch", "tee", "rm"]
    /// The programs that make no file, and whose arguments need not be files.
    private static let inert: Set<String> = [
        "echo", "printf", "set", "sleep", "test", "[", "grep", "cut", "tr", "jq", "date", "logger", "umask", "sync",
    ]
    /// The programs whose arguments are patterns, or paths in another file system.
    private static let foreign: Set<String> = [
        "docker", "podman", "nerdctl", "kubectl", "oc", "ssh", "chroot", "nsenter", "lxc", "incus", "sed", "awk",
        "hdfs", "hadoop", "etcdctl", "consul", "vault", "aws", "pgrep", "pkill",
    ]

    private(set) var needs: [Need] = []
    /// The paths that it creates, or whose rights it changes; `nil` if they are unknown.
    private(set) var made: [String]? = []

    /// Whether the program does something with files, and so is not the test of a condition.
    static func isFileProgram(_ program: String) -> Bool {
        program == "cd" || self.writers.contains(program)
    }

    init(program: String, _ arguments: [String?], outputs: [String?], prefixArguments: [String?] = []) {
        self.add(program, arguments)
        // A prefix may make a file too, as `flock` does.
        if prefixArguments.contains(where: { $0?.contains("/") == true }) {
            self.guess(prefixArguments)
        }
        for output in outputs where output?.hasPrefix("/dev/") != true {
            self.write(output)
        }
        self.needs.removeAll { !Self.isPlainPath($0.path) }
    }

    private static func isPlainPath(_ text: String) -> Bool {
        text.hasPrefix("/") && text.allSatisfy { $0.isLetter || $0.isNumber || "/._+-@".contains($0) }
            && !text.contains("/..") && !text.hasPrefix("/proc/self")
    }

    private mutating func add(_ program: String, _ arguments: [String?]) {
        let options = arguments.compactMap { $0 }.filter { $0.hasPrefix("-") }
        let operands = arguments.filter { $0?.hasPrefix("-") != true }
        let paths = operands.compactMap { $0 }.filter { $0.hasPrefix("/") }
        let letters = options.filter { !$0.hasPrefix("--") }.joined()
        func has(_ letter: Character, _ long: String) -> Bool {
            letters.contains(letter) || options.contains { $0.hasPrefix(long) }
        }
        switch program {
        case _ where program == "mkdir" || program == "install" && has("d", "--directory"):
            let spare = program == "install" || has("p", "--parents") ? Int.max : 1
            for operand in operands where operand?.hasPrefix("/") != false || paths.isEmpty {
                self.write(operand, spare: spare)
            }
        case "cp", "mv", "install", "ln":
            guard !has("t", "--target"), !has("D", "--parents"), operands.count > 1 else {
                return self.guess(arguments)
            }
            let sources = operands.dropLast().compactMap { $0 }.filter { $0.hasPrefix("/") }
            let right: Need.Right = program == "mv" ? .write : program == "ln" ? .none : .read
            self.needs += sources.map {
                Need(path: $0, right: right, doubt: has("s", "--symbolic") ? "so the link would dangle" : nil)
            }
            if has("T", "--no-target") || program == "ln" {
                return self.write(operands[operands.count - 1])
            }
            let isTree = program == "mv" || has("r", "--recursive") || has("a", "--archive") || letters.contains("R")
            self.copy(
                operands[operands.count - 2],
                to: operands[operands.count - 1],
                isTree: isTree && sources.count < 2
            )
        case "touch", "tee":
            for operand in operands where operand?.hasPrefix("/dev/") != true {
                self.write(operand)
            }
        case "rm":
            self.needs += paths.map { Need(path: $0, right: .write, isGuess: has("f", "--force")) }
        case "find":
            let roots = arguments.prefix { $0?.hasPrefix("/") == true }.compactMap { $0 }
            self.needs += roots.map { Need(path: $0, right: .read) }
            // The user may own the directories further down.
            self.needs +=
                options.contains("-delete")
                ? roots.map { Need(path: $0, right: .write, doubt: "so it may fail to delete") } : []
            self.made = options.contains { $0.hasPrefix("-exec") || $0.hasPrefix("-fprint") } ? nil : []
        case "tar": self.archive(arguments)
        case "gzip", "gunzip", "bzip2", "xz":
            self.needs += paths.map { Need(path: $0, right: .read) }
            self.made = paths.isEmpty && operands.isEmpty ? [] : nil
        case "socat":
            let sockets = operands.compactMap { $0?.split(separator: ",").first.map(String.init) }.map { address in
                ["unix-connect:", "unix:"].first(where: address.lowercased().hasPrefix).map {
                    String(address.dropFirst($0.count))
                } ?? (address.hasSuffix(".sock") ? address : "")
            }
            self.needs += sockets.map { Need(path: $0, right: .write) }
            self.made = sockets.contains(where: Self.isPlainPath) ? [] : nil
        case "sed" where !has("i", "--in-place"): break
        case _ where Self.inert.contains(program): break
        case _ where Self.foreign.contains(program): self.made = nil
        default:
            guard let right = Self.readers[program] else {
                return self.guess(arguments)
            }
            self.needs += paths.map {
                Need(path: $0, right: right, doubt: has("N", "--new-file") ? Need.mayBeUnneeded : nil)
            }
            self.made = !program.hasPrefix("ch") ? [] : paths.isEmpty ? nil : paths
        }
    }

    private mutating func write(_ path: String?, spare: Int = 1) {
        guard let path, path.hasPrefix("/") else {
            self.made = nil
            return
        }
        self.needs.append(Need(path: path, right: .write, spare: spare))
        self.made?.append(path)
    }

    /// With `isTree`, even a destination that ends with a slash may be new.
    private mutating func copy(_ source: String?, to destination: String?, isTree: Bool) {
        guard let destination, destination.hasPrefix("/") else {
            self.made = nil
            return
        }
        self.made?.append(destination)
        // The destination may be a directory, in which only the user's own file is writable.
        if let name = source?.split(separator: "/").last, name != "." {
            let isDirectory = destination.hasSuffix("/")
            let path = isDirectory ? destination + name : "\(destination)/\(name)"
            self.needs.append(Need(path: path, right: .write, spare: isDirectory && !isTree ? 1 : 2))
        }
    }

    private mutating func archive(_ arguments: [String?]) {
        let mode = (arguments.first ?? nil).flatMap { $0.hasPrefix("--") ? nil : $0 } ?? ""
        guard mode.hasSuffix("f"), arguments.count > 1, mode.contains(where: { "cxt".contains($0) }) else {
            return self.guess(arguments)
        }
        if mode.contains("c") {
            self.write(arguments[1])
        } else {
            self.needs += arguments[1].map { [Need(path: $0, right: .read)] } ?? []
            self.made = mode.contains("x") ? nil : []
        }
        for (before, word) in zip(arguments.dropFirst(), arguments.dropFirst(2)) {
            if let word, before == "-C" || mode.contains("c") && before?.hasPrefix("-") != true {
                self.needs.append(Need(path: word, right: mode.contains("x") ? .none : .read))
            }
        }
    }

    private mutating func guess(_ arguments: [String?]) {
        self.made = nil
        let values = arguments.compactMap { $0?.split(separator: "=", maxSplits: 1).last.map(String.init) }
        self.needs += values.map { Need(path: $0, spare: 1, isGuess: true) }
    }
}
