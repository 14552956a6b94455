// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The rules that `sudo -l` prints.
///
/// `sudo -l COMMAND` says whether a command is allowed, but not whether it needs a password.
struct SudoListing {
    /// Each command of each rule, in order.
    private var entries: [(command: Substring, needsPassword: Bool)] = []

    init(_ lines: [Substring]) {
        guard !lines.contains(where: { $0.contains("!authenticate") }) else {
            return
        }
        for line in lines where line.drop(while: \.isWhitespace).hasPrefix("(") {
            var needsPassword = true
            for part in line.drop(while: { $0 != ")" }).dropFirst(2).split(separator: ", ") {
                let words = part.split(separator: " ")
                let tags = words.prefix { $0.hasSuffix(":") }
                needsPassword = tags.contains("PASSWD:") || needsPassword && !tags.contains("NOPASSWD:")
                self.entries.append((words.dropFirst(tags.count).joined(separator: " ")[...], needsPassword))
            }
        }
    }

    /// Whether an allowed command may need a password, by the last rule that fits it.
    func mayAskPassword(for words: [String]) -> Bool {
        // /bin and /usr/bin are often the same directory.
        let command = Self.entry(words).trimmingPrefix("/usr")
        let last = self.entries.last { entry in
            let rule = entry.command.trimmingPrefix("/usr")
            return rule == "ALL" || rule == command || rule == words[0].trimmingPrefix("/usr")
                || rule.hasSuffix("*") && command.hasPrefix(rule.dropLast())
        }
        return last?.needsPassword ?? self.entries.contains(where: \.needsPassword)
    }

    /// Writes a command in the syntax of sudoers, in which it matches only itself.
    static func entry(_ words: [String]) -> String {
        words.joined(separator: " ").map { ",:=\\#*?[]!".contains($0) ? "\\\($0)" : "\($0)" }.joined()
    }
}
