// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary

/// The reference page of the commands, from the help that ArgumentParser dumps as JSON.
struct CommandReference {
    let root: JSON

    var text: String {
        let commands = Self.commands(below: self.root, path: "")
        let index = commands.map { path, command in
            ["[`\(path)`](#\(path.replacing(" ", with: "-")))", Self.prose(command["abstract"])]
        }
        let head = [
            Markdown.notice(source: "the command-line help"), "# Command reference",
            "Every command also takes `--help`. Most use the same [exit statuses](formats.md#exit-statuses).",
            Markdown.table(["Command", "Purpose"], index),
        ]
        return (head + commands.flatMap(Self.section)).joined(separator: "\n\n") + "\n"
    }

    private static func commands(below parent: JSON, path: String) -> [(path: String, command: JSON)] {
        self.shown(parent["subcommands"]).filter { $0["commandName"] != "help" }.flatMap { command in
            let name = path + (command["commandName"]?.stringValue ?? "")
            return [(name, command)] + self.commands(below: command, path: "\(name) ")
        }
    }

    private static func shown(_ items: JSON?) -> [JSON] {
        (items?.arrayValue ?? []).filter { $0["shouldDisplay"] != false }
    }

    private static func prose(_ text: JSON?) -> String {
        Markdown.prose(text?.stringValue ?? "")
    }

    private static func section(_ path: String, _ command: JSON) -> [String] {
        let arguments = self.shown(command["arguments"]).filter { argument in
            argument["kind"] != "flag" || !["help", "version"].contains(argument["valueName"]?.stringValue ?? "")
        }
        let rows = arguments.map { argument in
            let values = argument["allValues"]?.arrayValue?.compactMap(\.stringValue) ?? []
            let sentences = [
                self.prose(argument["abstract"]), self.prose(argument["discussion"]),
                values.isEmpty ? "" : "One of \(Markdown.list(values, "or")).",
            ]
            let initial = argument["defaultValue"]?.stringValue.map { "`\($0)`" }
            return [
                self.usage(argument), initial ?? (argument["isOptional"] == false ? "required" : ""),
                sentences.filter { !$0.isEmpty }.joined(separator: " "),
            ]
        }
        let table = rows.isEmpty ? "" : Markdown.table(["Argument", "Default", "Description"], rows)
        // Indented lines are examples, which stay as they are.
        let discussion = (command["discussion"]?.stringValue ?? "").components(separatedBy: "\n\n").map { paragraph in
            paragraph.contains("\n  ") || paragraph.hasPrefix(" ")
                ? "```\n\(paragraph)\n```" : Markdown.prose(paragraph)
        }
        return (["## \(path)", self.prose(command["abstract"])] + discussion + [table]).filter { !$0.isEmpty }
    }

    private static func usage(_ argument: JSON) -> String {
        let names = (argument["names"]?.arrayValue ?? []).map { name in
            (name["kind"] == "long" ? "--" : "-") + (name["name"]?.stringValue ?? "")
        }
        let value = argument["kind"] == "flag" ? "" : argument["valueName"]?.stringValue?.uppercased() ?? ""
        let parts = [names.joined(separator: ", "), value, argument["isRepeating"] == true ? "…" : ""]
        return "`\(parts.filter { !$0.isEmpty }.joined(separator: " "))`"
    }
}
