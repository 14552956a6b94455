// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HostCommands
import ProjectFiles
import RunVocabulary
import SSHClient

/// Shows scanned host keys, and pins the new ones after confirmation.
struct HostKeyPinning {
    /// Whether the user has passed ``flag``, which confirms in advance.
    let isConfirmed: Bool
    let flag: String
    /// Prints the line of one host.
    let show: (String) -> Void

    /// Prints the findings, pins the new keys, and returns whether all are pinned now.
    func handle(_ findings: [HostKeyScanner.Finding]) -> Bool {
        var isComplete = true
        var lines: [String: [String]] = [:]
        for finding in findings {
            switch finding.result {
            case .failure(let error):
                self.show("failed   \(finding.label)")
                Terminal.printMessage(error.message)
                isComplete = false
            case .success(let scanned):
                let shown = "\(finding.label)  \(scanned.key.type) \(scanned.key.fingerprint)"
                switch (scanned.state, finding.knownHosts) {
                case (.pinned, _): self.show("pinned   \(shown)")
                case (.new, let path?):
                    self.show("new      \(shown)")
                    if case let line = "\(finding.entry) \(scanned.key)", lines[path]?.contains(line) != true {
                        lines[path, default: []].append(line)
                    }
                case (.new, nil):
                    self.show("new      \(shown)")
                    Terminal.printMessage(
                        "help: set 'ssh.known_hosts' and scan again, or add 'host_key: \(scanned.key)'"
                    )
                    isComplete = false
                case (.refused(let reason), let path):
                    self.show("CHANGED  \(shown)")
                    Terminal.printMessage(reason)
                    let command = path.map { " (ssh-keygen -R '\(finding.entry)' -f '\($0)')" } ?? ""
                    Terminal.printMessage(
                        "help: if the change is expected, remove the old key\(command) and scan again"
                    )
                    isComplete = false
                }
            }
        }
        for (path, lines) in lines.sorted(by: { $0.key < $1.key }) {
            isComplete = self.pin(lines, in: path) && isComplete
        }
        return isComplete
    }

    private func pin(_ lines: [String], in path: String) -> Bool {
        let keys = lines.count.counted("new key")
        guard self.isConfirmed || Self.confirm("Pin \(keys) in \(path)? [y/N] ") else {
            Terminal.printMessage("\(keys) not pinned; to pin, answer 'y' at a terminal or pass \(self.flag)")
            return false
        }
        do throws(TextFile.Problem) {
            try NewFile.createDirectory(TextFile.directory(of: path))
            try NewFile.append(lines: lines, to: path)
        } catch {
            Terminal.printMessage("\(path) was not written: \(error.reason)")
            return false
        }
        Terminal.printMessage("pinned \(keys) in \(path)")
        return true
    }

    private static func confirm(_ question: String) -> Bool {
        guard Terminal.isInteractive else {
            return false
        }
        Terminal.printMessage("Compare each fingerprint with 'ssh-keygen -lf' of the key in its host's /etc/ssh.")
        Terminal.prompt(question)
        defer { Terminal.endPrompt() }
        return ["y", "yes"].contains(readLine()?.lowercased().filter { !$0.isWhitespace } ?? "")
    }
}
