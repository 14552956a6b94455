// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunActions

/// A host's answer to ``WriteConditions``; asking changes nothing.
struct WriteFacts {
    enum Key: String {
        /// The ids of the step's user and of its groups.
        case user, groups
        /// The ids of the present file's owner and group.
        case file
        /// The id of the group that the directory gives to new files.
        case inherited
        /// The id of the step's `owner` or `group`, or no number if the name does not exist.
        case owner, group
        case freeKibibytes
        /// The directory is not writable.
        case closed
        case link, special, unreadable, mount, immutable, noCopies
    }

    /// Prints a key and its numbers on each line.
    private static let script = #"""
        directory=${1%/*}/
        echo user $(id -u)
        echo groups $(id -G)
        if [ -L "$1" ]; then
            echo link
        elif [ -f "$1" ]; then
            echo file $(stat -c '%u %g' "$1")
            [ -r "$1" ] || echo unreadable
            cut -d ' ' -f 5 /proc/self/mountinfo | grep -qxF -- "$1" && echo mount
            lsattr -d "$1" | cut -d ' ' -f 1 | grep -q '[ia]' && echo immutable
        elif [ -e "$1" ]; then
            echo special
        fi
        [ ! -d "$directory" ] || [ -w "$directory" ] || echo closed
        [ ! -g "$directory" ] || echo inherited $(stat -c %g "$directory")
        case $2 in '') ;; *[!0-9]*) echo owner $(id -u -- "$2") ;; *) echo owner "$2" ;; esac
        case $3 in
        '') ;;
        *[!0-9]*) command -v getent >/dev/null && echo group $(getent group "$3" | cut -d : -f 3) ;;
        *) echo group "$3" ;;
        esac
        case $4 in /*) copies=$4 ;; *) copies=$HOME/$4 ;; esac
        until [ -e "$copies" ]; do copies=$(dirname "$copies"); done
        [ -d "$copies" ] && [ -w "$copies" ] || echo noCopies
        df -Pk "$directory" | sed -nE '2s/.* [1-9][0-9]* +[0-9]+ +([0-9]+) +[0-9]+% .*/freeKibibytes \1/p'
        exit 0
        """#

    private var numbers: [Key: [Int]] = [:]

    subscript(key: Key) -> [Int]? { self.numbers[key] }

    func has(_ key: Key) -> Bool { self.numbers[key] != nil }

    static func query(for needs: WriteConditions) -> [String] {
        [
            "sh", "-c", self.script, "selfheal-write", needs.file.path, needs.owner ?? "", needs.group ?? "",
            needs.copies,
        ]
    }

    /// Reads the output of ``query(for:)``.
    init(in output: String) {
        for words in output.split(separator: "\n").map({ $0.split(separator: " ") }) {
            if let key = words.first.flatMap({ Key(rawValue: String($0)) }) {
                self.numbers[key] = words.dropFirst().compactMap { Int($0) }
            }
        }
    }

    /// Answers for the engine's user on this machine.
    init(local needs: WriteConditions) {
        let path = needs.file.path
        var groups = [gid_t](repeating: 0, count: Int(max(getgroups(0, nil), 0)))
        groups = groups.prefix(Int(max(getgroups(Int32(groups.count), &groups), 0))) + [getegid()]
        self.numbers = [.user: [Int(geteuid())], .groups: groups.map { Int($0) }]
        var (status, disk) = (stat(), statvfs())
        switch lstat(path, &status) == 0 ? status.st_mode & S_IFMT : nil {
        case nil: break
        case S_IFLNK: self.numbers[.link] = []
        case S_IFREG:
            self.numbers[.file] = [Int(status.st_uid), Int(status.st_gid)]
            self.numbers[.unreadable] = access(path, R_OK) == 0 ? nil : []
            self.numbers[.immutable] = access(path, W_OK) != 0 && errno == EPERM ? [] : nil
            self.numbers[.mount] = Self.isMountPoint(path) ? [] : nil
        default: self.numbers[.special] = []
        }
        let directory = Self.directory(of: path)
        if stat(directory, &status) == 0, status.st_mode & S_ISGID != 0 {
            self.numbers[.inherited] = [Int(status.st_gid)]
        }
        self.numbers[.closed] = access(directory, W_OK) == 0 || errno == ENOENT ? nil : []
        if statvfs(directory, &disk) == 0, disk.f_blocks > 0 {
            self.numbers[.freeKibibytes] = [Int(clamping: disk.f_bavail &* disk.f_frsize / 1_024)]
        }
        if let name = needs.owner {
            self.numbers[.owner] = (Int(name) ?? getpwnam(name).map { Int($0.pointee.pw_uid) }).map { [$0] } ?? []
        }
        if let name = needs.group {
            self.numbers[.group] = (Int(name) ?? getgrnam(name).map { Int($0.pointee.gr_gid) }).map { [$0] } ?? []
        }
        if let home = getenv("HOME").map({ String(cString: $0) }), home.hasPrefix("/") {
            var copies = "\(home)/\(needs.copies)"
            while copies != "/", access(copies, F_OK) != 0 {
                copies = Self.directory(of: String(copies.dropLast()))
            }
            self.numbers[.noCopies] = access(copies, W_OK) == 0 ? nil : []
        }
    }

    /// Returns the path up to and including its last slash.
    private static func directory(of path: String) -> String {
        String(path.reversed().drop { $0 != "/" }.reversed())
    }

    private static func isMountPoint(_ path: String) -> Bool {
        guard let stream = fopen("/proc/self/mountinfo", "re") else {
            return false
        }
        var (line, capacity): (UnsafeMutablePointer<CChar>?, Int) = (nil, 0)
        defer {
            free(line)
            fclose(stream)
        }
        while getline(&line, &capacity, stream) > 0, let line {
            if String(cString: line).split(separator: " ").dropFirst(4).first == path[...] {
                return true
            }
        }
        return false
    }
}
