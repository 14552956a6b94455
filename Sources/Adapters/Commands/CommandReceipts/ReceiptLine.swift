// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The lines of a receipt, for whoever writes one without a shell; `ShellText+Receipt.swift` says what they mean.
package enum ReceiptLine {
    /// Who claims an effect: a process, by its number and the tick of its birth.
    package static func claim(term: Int64, at moment: HostMoment, process: Int32, birth: Int64) -> String {
        "v1 claimed \(term) \(moment.boot) \(moment.sinceBoot.centiseconds) \(process) \(birth) .\n"
    }

    /// Why it must not begin, under the name `pid`.
    package static func seal(because reason: String, at moment: HostMoment) -> String {
        "v1 sealed \(reason) \(moment.boot) \(moment.sinceBoot.centiseconds) 0 .\n"
    }

    /// As long as a status: it keeps the room for one, so that a disk that fills up later cannot take it away.
    package static let room = "." + String(repeating: " ", count: 62) + "\n"
}
