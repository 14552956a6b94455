// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Remembers which store of receipts each host had when a run first started a command there.
///
/// "There is no receipt" means "it never ran" only in the store in which it would have been claimed. So the name of that store is durable
/// before the first command is started, and the engine that asks after a crash asks with it.
///
/// One memory belongs to one run, whose inventory is pinned: the name of a node means one host in it, whatever another run calls so. All
/// commands of a run on a host use one store of receipts; when it was deleted and begun anew, that run starts nothing more there.
package protocol IncarnationMemory: Sendable {
    func incarnation(at place: String) async throws -> String?
    /// Returns when it is durable.
    func remember(_ incarnation: String, at place: String) async throws
    /// Whether it was found there for this very run a moment ago, and need not be looked for again.
    func justFound(at place: String) -> Bool
}

extension IncarnationMemory {
    package func justFound(at place: String) -> Bool {
        false
    }
}

extension LocalSupervisor {
    /// The place and incarnation of this machine's receipts, or `nil` if no engine of this term has used them.
    package func pin(ofReceiptsIn folder: String, term: Term) -> (place: String, text: String)? {
        let receipts = LocalReceiptStore(folder: folder, term: Int64(clamping: term.number))
        let known = self.spares.incarnation(of: receipts) ?? (receipts.isOurs ? receipts.incarnation : nil)
        return known.map { (ReceiptCommandRunner.Place.thisMachine, ReceiptPin($0, boot: ThisMachine.boot).text) }
    }
}
