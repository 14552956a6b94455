// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Checks whether a host can run commands with receipts, without changing anything on it.
///
/// It runs the same shell code as a real command, so both give the same answer.
package struct HostInspection: Hashable, Sendable {
    package let store: ReceiptStore
    /// Random letters and digits that distinguish our lines from login output.
    package let nonce: String
    /// Absolute paths of directories that probes must be able to read, if they exist.
    package let directories: [String]

    package init(store: ReceiptStore, nonce: String, directories: [String] = []) {
        self.directories = directories
        self.store = store
        self.nonce = nonce
    }

    package var script: RemoteScript {
        var program = ShellProgram()
        program.set("h_nonce", self.nonce)
        program.set("h_folder", self.store.directory)
        program.append(.framing)
        program.append(.processes)
        program.append(.host)
        program.append(.examine)
        let arguments = self.directories.map { " " + ShellQuoting.quote($0) }.joined()
        return program.script(running: "h_examine" + arguments, through: self.store)
    }

    /// Parses the host's output, or returns `nil` if our program did not run.
    package func answer(_ output: [UInt8]) -> HostReport? {
        let mark = "\(self.nonce) "
        var portrait = HostReport()
        var hasGreeted = false
        for line in String(decoding: output, as: UTF8.self).split(separator: "\n") where line.hasPrefix(mark) {
            let words = line.dropFirst(mark.count).split(separator: " ", omittingEmptySubsequences: true).map(
                String.init
            )
            let rest = words.dropFirst().joined(separator: " ")
            switch words.first {
            case "hello": hasGreeted = rest == "1"
            case "shell": portrait.shell = rest
            case "time": portrait.secondsSinceEpoch = Int64(rest)
            case "answer":
                if case .refused(let refusal) = AnswerLine(words: words, line: String(line)).answer {
                    portrait.refusal = refusal
                }
            case "folder": portrait.directory = rest
            case "nearest": portrait.nearest = rest
            case "writable": portrait.isWritable = rest == "yes"
            case "unreadable": portrait.unreadableDirectory = rest
            case "space": portrait.freeKibibytes = Self.freeKibibytes(words)
            default: break
            }
        }
        return hasGreeted ? portrait : nil
    }

    /// Returns the number before the percentage in a line of `df -P -k`.
    ///
    /// The surrounding names may contain spaces.
    private static func freeKibibytes(_ words: [String]) -> Int64? {
        words.lastIndex { $0.hasSuffix("%") }.flatMap { $0 > 0 ? Int64(words[$0 - 1]) : nil }
    }
}

/// The information that a host reports about itself.
package struct HostReport: Hashable, Sendable {
    package var shell = ""
    package var secondsSinceEpoch: Int64?
    /// The reason that it would refuse every command.
    package var refusal: ReceiptRefusal?
    package var directory = ""
    /// The receipt directory if it exists, or else its nearest existing ancestor.
    package var nearest = ""
    package var isWritable = false
    package var freeKibibytes: Int64?
    /// The first directory that keeps the user from reading one of ``HostInspection/directories``.
    package var unreadableDirectory: String?
}

extension ShellText {
    fileprivate static let examine = ShellText(
        #"""
        h_examine() {
            h_say "time $(date +%s)"
            h_say "shell $SHELL"
            for h_wanted do
                h_near=$h_wanted
                while [ ! -e "$h_near" ] && [ "$h_near" ]; do h_near=${h_near%/*}; done
                [ -x "$h_near/" ] && { [ "$h_near" != "$h_wanted" ] || [ -r "$h_near" ]; } && continue
                h_say "unreadable $h_near"
                break
            done
            h_host || return
            h_say "folder $h_s"
            h_near=$h_s
            while [ ! -e "$h_near" ] && [ "$h_near" ]; do h_near=${h_near%/*}; done
            [ "$h_near" ] || h_near=/
            h_say "nearest $h_near"
            h_can=no
            [ -d "$h_near" ] && [ -w "$h_near" ] && [ -x "$h_near" ] && h_can=yes
            h_say "writable $h_can"
            h_say "space $(df -P -k "$h_near" | tail -n 1)"
        }
        """#
    )
}
