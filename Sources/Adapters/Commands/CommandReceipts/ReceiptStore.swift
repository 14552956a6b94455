// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The location of the receipts on a host, and the way to reach its shell.
package struct ReceiptStore: Hashable, Sendable {
    package static let defaultDirectory = ".selfheal/effects"

    /// An absolute path, or a path relative to the home directory of the user who owns the receipts.
    ///
    /// Terms are kept here, so engines with independent terms must not share a directory. It must be on a local disk: a
    /// shared mount answers *in doubt* on every host except the one that wrote the receipt.
    package let directory: String
    /// The words before `sh`, such as `sudo -n -H -u kafka --`.
    ///
    /// They apply to everything, including receipts and killing, so the same user runs and stops a command.
    package let become: [String]

    package init(
        directory: String = Self.defaultDirectory,
        become: [String] = []
    ) throws(ReceiptError) {
        let parts = directory.split(separator: "/", omittingEmptySubsequences: true)
        guard !parts.isEmpty, !parts.contains(".."), !directory.hasPrefix("-"), !directory.hasPrefix("~"),
            directory.utf8.count <= 1_024
        else {
            throw ReceiptError(
                code: .malformedName,
                message:
                    "'\(directory)' is not a valid receipt directory; use an absolute path, or one below the "
                    + "home directory"
            )
        }
        guard !directory.utf8.contains(0), !become.contains(where: { $0.utf8.contains(0) }) else {
            throw ReceiptError(code: .containsNUL, message: "the receipt directory or its 'become' contains a NUL byte")
        }
        self.directory = directory
        self.become = become
    }
}

/// The data that a transport sends: one shell command line, and bytes for its standard input, which must then be
/// closed.
///
/// The line is short and the same for every command. Everything else is sent as input, which has no length limit and
/// does not appear in `ps`. Truncated input is a shell syntax error, so it runs nothing.
package struct RemoteScript: Hashable, Sendable {
    package var commandLine: String
    package var standardInput: [UInt8]

    package init(commandLine: String, standardInput: [UInt8]) {
        self.commandLine = commandLine
        self.standardInput = standardInput
    }
}
