// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import RunbookSource

/// Reports an unknown subcommand, which the parser would report only as an unexpected argument.
enum UnknownCommand {
    /// Our commands, by the words that other tools use for them.
    private static let synonyms = [
        "validate": "check", "lint": "check", "exec": "run", "execute": "run", "start": "run", "apply": "run",
        "list": "runs", "ls": "runs", "ps": "runs", "history": "runs", "daemon": "serve",
        "server": "serve", "create": "new", "setup": "init", "stop": "cancel", "abort": "cancel", "reject": "deny",
        "acknowledge": "ack",
        "version": "--version", "import": "inventory import", "scan-keys": "inventory scan-keys",
        "keyscan": "inventory scan-keys", "help": "help",
    ]
    /// The length from which the start of a command's name is taken as an abbreviation.
    private static let shortestPrefix = 3

    /// Returns the message, or `nil` if the commands exist.
    static func message(_ words: [String]) -> String? {
        var level: any ParsableCommand.Type = Selfheal.self
        var path = "selfheal"
        for word in words where word != "help" {
            let commands = level.configuration.subcommands
            guard !commands.isEmpty, !word.hasPrefix("-") else {
                return nil
            }
            guard let found = commands.first(where: { $0._commandName == word }) else {
                let names = commands.filter { $0.configuration.shouldDisplay }.map { $0._commandName }
                let isRoot = level == Selfheal.self
                let near = self.suggestion(for: word, among: names, synonyms: isRoot ? self.synonyms : [:])
                let all =
                    isRoot ? "'selfheal --help' lists the commands" : "available: \(names.joined(separator: ", "))"
                return
                    "'\(path)' has no command '\(word)'\nhelp: \(near.map { "did you mean '\(path) \($0)'?" } ?? all)"
            }
            level = found
            path += " \(word)"
        }
        return nil
    }

    private static func suggestion(for word: String, among names: [String], synonyms: [String: String]) -> String? {
        if word.hasSuffix(".yaml"), names.contains("run") {
            return "run \(word)"
        }
        if let meant = synonyms[word] {
            return meant
        }
        if let near = DidYouMean.suggestion(for: word, among: names + synonyms.keys) {
            return names.contains(near) ? near : synonyms[near]
        }
        return word.count < self.shortestPrefix ? nil : names.first { $0.hasPrefix(word) || word.hasPrefix($0) }
    }
}
