// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Records which receipt store each host had when a run first started a command there.
///
/// A missing receipt proves that a command never ran only in the store where it would have been claimed. That store's
/// incarnation is therefore persisted before the first command, and a restarted engine sends it with its inquiries.
///
/// Each instance belongs to one run, whose pinned inventory maps a node name to one host. All of a run's commands on a
/// host use one receipt store. If that store is recreated, the run starts nothing more there.
package protocol IncarnationMemory: Sendable {
    func incarnation(at place: String) async throws -> String?
    /// Persists an incarnation, and returns when it is durable.
    func remember(_ incarnation: String, at place: String) async throws
    /// Whether the incarnation was read for this run just now, so that it need not be checked again.
    func wasJustRead(at place: String) -> Bool
    /// Whether engines on several machines drive the run, each with its own local receipts.
    var isShared: Bool { get }
}

extension IncarnationMemory {
    package func wasJustRead(at place: String) -> Bool {
        false
    }

    package var isShared: Bool {
        false
    }
}

extension LocalSupervisor {
    /// The place and incarnation of this machine's receipts, or `nil` if no engine of this term has used them.
    package func pin(ofReceiptsIn directory: String, term: Term) -> (place: String, text: String)? {
        let receipts = LocalReceiptStore(directory: directory, term: Int64(clamping: term.number))
        let known = self.spares.incarnation(of: receipts) ?? (receipts.isOurs ? receipts.incarnation : nil)
        return known.map { (ReceiptCommandRunner.Place.thisMachine, ReceiptPin($0, boot: ThisMachine.boot).text) }
    }
}
