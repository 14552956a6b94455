// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan

extension RunJournal {
    /// Returns the journal of a live run with these events, as a reader of the store gets it.
    package static func stored(_ events: [RunEvent], of binding: RunBinding) throws -> RunJournal {
        try RunJournal(deciding: events, of: binding).reread()
    }

    /// Encodes the decisions, and decodes them again.
    package func reread() throws -> RunJournal {
        var (writer, reader) = (DecisionWriter(), DecisionReader(of: self.binding))
        let entries = try zip(self.entries, 1...).map { entry, record in
            try reader.entry(for: entry.event, record: record, decisions: writer.bytes(of: entry, record: record))
        }
        return RunJournal(of: self.binding, entries: entries, bindingDigest: self.bindingDigest)
    }
}
