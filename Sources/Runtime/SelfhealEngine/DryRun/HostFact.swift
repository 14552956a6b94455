// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// A host's answer to one of the questions of ``FileConditions``; asking changes nothing.
enum HostFact {
    enum Question {
        case path(String)
        case program(String)
        case user(String)
        /// Whether the step's user is root.
        case root
        case syntax(String)
    }

    /// The longest part of a path that the user can see.
    struct Path {
        let path: String
        /// `r`, `w` and `x`, `d` for a directory, and `p` if the directory above it is writable.
        let rights: String
        /// Its entries, if it is not the whole path.
        let names: [String]

        var isDirectory: Bool { self.rights.contains("d") }
    }

    case fine
    case absent
    case invalid(String)
    case path(Path)

    /// The most entries of a directory that are compared with a missing name.
    private static let nameLimit = 500

    /// Takes pairs of a kind and a text, and prints one line for each.
    private static let script = #"""
        shell=$1
        shift
        while [ $# != 0 ]; do
            case $1 in
            program) command -v -- "$2" >/dev/null && echo fine || echo absent ;;
            user) id -u -- "$2" >/dev/null 2>&1 && echo fine || echo absent ;;
            root) [ "$(id -u)" = 0 ] && echo fine || echo absent ;;
            syntax) problem=$("$shell" -n -c "$2" 2>&1) && echo fine || printf 'invalid %s\n' "$problem" | head -n 1 ;;
            path)
                at=$2 rights=-
                until [ -e "$at" ] || [ -L "$at" ] || [ "$at" = / ]; do at=${at%/*}; at=${at:-/}; done
                for right in r w x d; do test "-$right" "$at" && rights=$rights$right; done
                above=${at%/}
                [ ! -w "${above%/*}/" ] || rights=${rights}p
                printf 'path %s %s ' "$rights" "$at"
                [ "$at" = "$2" ] || QUOTING_STYLE=literal ls -A "$at/" 2>/dev/null | head -n \#(HostFact.nameLimit) | tr '\n' /
                echo ;;
            esac
            shift 2
        done
        """#

    /// Returns the command that asks; it runs in the script's own shell, whose builtins count as programs.
    static func query(_ questions: [Question], shell: String) -> [String] {
        let pairs = questions.flatMap { question -> [String] in
            switch question {
            case .path(let path): ["path", path]
            case .program(let name): ["program", name]
            case .user(let name): ["user", name]
            case .root: ["root", "-"]
            case .syntax(let text): ["syntax", text]
            }
        }
        return [shell, "-c", self.script, "selfheal-files", shell] + pairs
    }

    static func all(in output: String) -> [HostFact] {
        output.split(separator: "\n").map { line in
            let words = line.split(separator: " ", maxSplits: 3).map(String.init)
            switch words.first {
            case "absent": return .absent
            case "invalid": return .invalid(words.dropFirst().joined(separator: " "))
            case "path" where words.count > 2:
                let names = words.dropFirst(3).flatMap { $0.split(separator: "/") }.map(String.init)
                return .path(Path(path: words[2], rights: words[1], names: names))
            default: return .fine
            }
        }
    }

    /// Answers for the engine's user on this machine, where no shell is asked about a script.
    init(local question: Question) {
        switch question {
        case .program, .syntax: self = .fine
        case .user(let name): self = getpwnam(name) == nil ? .absent : .fine
        case .root: self = geteuid() == 0 ? .fine : .absent
        case .path(let whole):
            var (parts, status) = (whole.split(separator: "/"), stat())
            func path(_ parts: some Sequence<Substring>) -> String { "/" + parts.joined(separator: "/") }
            let count = parts.count
            while !parts.isEmpty, lstat(path(parts), &status) != 0 {
                parts.removeLast()
            }
            let at = path(parts)
            let isDirectory = stat(at, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
            let tests: [(String, Bool)] = [
                ("r", access(at, R_OK) == 0), ("w", access(at, W_OK) == 0), ("x", access(at, X_OK) == 0),
                ("d", isDirectory), ("p", access(path(parts.dropLast()), W_OK) == 0),
            ]
            let rights = tests.filter(\.1).map(\.0).joined()
            self = .path(Path(path: at, rights: rights, names: parts.count < count ? Self.names(in: at) : []))
        }
    }

    private static func names(in directory: String) -> [String] {
        guard let stream = opendir(directory) else {
            return []
        }
        defer { closedir(stream) }
        var names: [String] = []
        while names.count < self.nameLimit, let entry = readdir(stream) {
            let start = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            names.append(String(cString: start.assumingMemoryBound(to: CChar.self)))
        }
        return names
    }
}
