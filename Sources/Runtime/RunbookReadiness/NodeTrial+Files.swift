// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import RunPlan

/// Tries programs, files and directories.
extension NodeTrial {
    /// The exit statuses of ``directoryScript``.
    private enum DirectoryStatus: Int64 {
        case missing = 10
        case denied
        case home
    }

    /// Prints the first directory in `$1` that lacks the right `$2`; with `$3`, none may be the home directory.
    private static let directoryScript = #"""
        LC_ALL=C
        export LC_ALL
        set -f
        IFS=,
        for directory in $(printf '%s\n' "$1" | sed 's/ *, */,/g'); do
            near=$directory
            until [ -e "$near" ] || [ "$near" = . ]; do near=$(dirname -- "$near") || exit; done
            if [ ! -d "$near" ] || { [ "$near" != "$directory" ] && [ -x "$near" ]; }; then
                printf '%s\n' "$directory"
                exit \#(DirectoryStatus.missing.rawValue)
            fi
            if ! { [ -r "$directory" ] && [ -x "$directory" ] && test "$2" "$directory"; }; then
                stat -L -c "%n belongs to '%U' and has the mode %a" -- "$directory"
                exit \#(DirectoryStatus.denied.rawValue)
            fi
            if [ -n "$3" ] && [ "$directory" -ef "$HOME" ]; then
                printf '%s\n' "$directory"
                exit \#(DirectoryStatus.home.rawValue)
            fi
        done
        """#

    func program(_ name: String, _ need: Need) async -> Verdict {
        let script = #"case $1 in */*) [ -f "$1" ] && [ -x "$1" ] ;; *) command -v -- "$1" ;; esac"#
        let summary = "'\(need.user ?? self.login)' cannot run the program '\(name)'"
        return await self.shell(script, name, for: need).verdict(
            .init(summary: summary, remedy: "install it, or correct its path")
        )
    }

    func destination(_ path: String, _ need: Need) async -> Verdict {
        let flaw = Verdict.Flaw(
            summary: "'\(need.user ?? self.login)' cannot write \(path)",
            remedy: "create its directory, or give the step a 'become' user who may write there"
        )
        let script = #"file=$(readlink -f -- "$1") && [ -w "${file%/*}/" ]"#
        return await self.shell(script, path, for: need).verdict(flaw)
    }

    func backupFolder(_ path: String, _ need: Need) async -> Verdict {
        let script = #"""
            [ -e "$1" ] || echo new
            until [ -e "$1" ] || [ "$1" = . ]; do set -- "$(dirname -- "$1")"; done
            [ -d "$1" ] && [ -w "$1" ]
            """#
        let (reply, user) = (await self.shell(script, path, for: need), need.user ?? self.login)
        let command = reply.line == "new" ? Finding.command(creating: path, for: user) : nil
        let fix = command == nil ? "grant access" : "create it with the command below"
        return reply.verdict(
            .init(
                summary: "'\(user)' cannot write to the backup_folder \(path)",
                remedy: "\(fix), or set another under 'defaults'",
                command: command
            )
        )
    }

    func file(_ setting: String, _ path: String, _ need: Need) async -> Verdict {
        let reply = await self.shell(
            #"\#(need.tools == nil ? "cat --" : "read_file") "$1" >/dev/null"#,
            path,
            for: need
        )
        let remedy = "correct 'settings.\(setting)', or the file's permissions"
        return reply.verdict(.init(summary: "\(setting) \(path) cannot be read", cause: reply.line, remedy: remedy))
    }

    func directories(_ key: String, _ paths: String, _ access: Need.Access, _ need: Need) async -> Verdict {
        guard !paths.isEmpty else {
            return .flawed(
                .init(
                    grade: .unknown,
                    summary: "the log directories were not checked",
                    remedy: "set the label '\(key)'"
                )
            )
        }
        let mapping = need.tools == nil ? "" : #"paths=$(host_paths "$1") || exit; set -- "$paths" "$2" "$3"; "#
        let keepsReceiptsAtHome = key != "data_dir" && self.node.ssh?.become?.receipts == nil
        let reply = await self.shell(
            mapping + Self.directoryScript,
            paths,
            access == .change ? "-w" : "-r",
            keepsReceiptsAtHome ? "home" : "",
            for: need
        )
        let user = need.user ?? self.login
        let (summary, remedy): (String, String?) =
            switch reply.status.flatMap(DirectoryStatus.init) {
            case .missing: ("a directory of \(key) does not exist", "correct '\(key)', or mount the disk")
            case .denied: ("'\(user)' lacks rights in \(key)", "set 'ssh.become' to the owner, or grant access")
            case .home:
                (
                    "the home of '\(user)' is in \(key), where receipts would keep Kafka from starting",
                    "set 'ssh.become.receipts' to another directory"
                )
            case nil: ("\(key) cannot be found on the host", nil)
            }
        return reply.verdict(.init(summary: summary, cause: reply.line, remedy: remedy))
    }
}
