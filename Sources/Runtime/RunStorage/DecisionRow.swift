// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The stored decisions of one record.
package struct DecisionRow: Sendable {
    package let sequence: Int64
    package let body: [UInt8]
    package let checksum: Int64

    package init(sequence: Int64, body: [UInt8], recordChecksum: UInt64) {
        self.sequence = sequence
        self.body = body
        self.checksum = Int64(bitPattern: RecordChecksum.ofDecisions(body, after: recordChecksum))
    }
}
