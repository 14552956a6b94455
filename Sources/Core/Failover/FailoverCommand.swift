// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An operation of `selfheal failover`, which runbooks send as a local command.
package enum FailoverCommand: Hashable, Sendable {
    /// Takes the lock, if it is free and this cluster is still the active one.
    case lock(active: String)
    case unlock
    /// Creates the missing topics, sets the groups' offsets, and records the end offsets of the target.
    case handOver(source: String, target: String)
    /// Makes the stopped mirror from the source begin with the records that were written there since its handover.
    case positionMirror(source: String, target: String)
    case switchClients(String, to: String, share: Int)
    case record(active: String)
    /// Records that a planned move has succeeded.
    case recordSuccess(active: String)
    /// Takes the records of a cluster that were never copied off the status; it needs no lock.
    case closeUncopied(cluster: String)

    package static let prefix = ["selfheal", "failover"]
    package static let usage = """
        lock ACTIVE | unlock | hand-over SOURCE TARGET | position-mirror SOURCE TARGET | \
        switch consumers|producers TARGET PERCENT | record ACTIVE | record-success ACTIVE | close-uncopied CLUSTER
        """

    /// Reads the words after ``prefix``.
    package init?(_ words: [String]) {
        switch (words.first, words.count) {
        case ("lock", 2): self = .lock(active: words[1])
        case ("unlock", 1): self = .unlock
        case ("hand-over", 3): self = .handOver(source: words[1], target: words[2])
        case ("position-mirror", 3): self = .positionMirror(source: words[1], target: words[2])
        case ("record", 2): self = .record(active: words[1])
        case ("record-success", 2): self = .recordSuccess(active: words[1])
        case ("close-uncopied", 2): self = .closeUncopied(cluster: words[1])
        case ("switch", 4):
            guard ["consumers", "producers"].contains(words[1]), let share = Int(words[3]), (1...100).contains(share)
            else {
                return nil
            }
            self = .switchClients(words[1], to: words[2], share: share)
        default: return nil
        }
    }
}
