// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Formats receipt lines for the local supervisor, which has no shell.
///
/// `ShellText+Receipt.swift` documents the format.
package enum ReceiptLine {
    /// Returns the line that claims an effect for a process, identified by its id and start tick.
    package static func claim(term: Int64, at moment: HostMoment, process: Int32, birth: Int64) -> String {
        "v1 claimed \(term) \(moment.boot) \(moment.sinceBoot.centiseconds) \(process) \(birth) .\n"
    }

    /// Returns the line for the `pid` file that prevents the command from starting.
    package static func seal(because reason: String, at moment: HostMoment) -> String {
        "v1 sealed \(reason) \(moment.boot) \(moment.sinceBoot.centiseconds) 0 .\n"
    }

    /// A placeholder as long as a status line.
    ///
    /// It reserves space, so that the status can still be written if the disk fills up.
    package static let room = "." + String(repeating: " ", count: 62) + "\n"
}
