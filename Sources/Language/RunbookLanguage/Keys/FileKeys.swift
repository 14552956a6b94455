// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables

extension KeyTable {
    static let file = KeyTable(
        "file",
        including: [.targeting],
        [
            Key("local", .bool, "Whether the file is on the engine's machine instead of on targets."),
            Key("path", .text, required: true, "The absolute path of the file. Its directory must exist."),
            Key("content", .text, "The whole text of the file. It can contain secrets."),
            Key("content_file", .string, "A file of the project that holds the content, relative to the runbook."),
            Key("owner", .text, "The user that owns the file. By default a file keeps its own."),
            Key("group", .text, "The group of the file. By default a file keeps its own."),
            Key(
                "validate",
                .text,
                "A shell command that must accept the file \"$CANDIDATE\" before that replaces anything."
            ),
            Key(
                "mode",
                .text(matching: "^[0-7]{3,4}$", label: "octal mode"),
                "The permissions, such as \"0640\". By default a file keeps its own, and a new one gets 0644, or 0600 with a secret."
            ),
            Key(
                "become",
                .become,
                "The user that writes the file, through sudo, or 'none' for the login user."
            ),
            Key(
                "batch",
                .table(.batch),
                "The batching. By default targets are written one at a time, and the first failure stops the step."
            ),
        ],
        rules: [.exactlyOne(of: ["content", "content_file"])]
    )
}
