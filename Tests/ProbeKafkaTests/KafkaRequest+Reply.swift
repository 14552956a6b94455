// Selfheal
// SPDX-License-Identifier: Apache-2.0

@testable import ProbeKafka

extension KafkaRequest {
    /// Decodes a response, and ignores its throttle time.
    func reply(in frame: [UInt8], version: Int16, correlation: Int32) throws(KafkaWireError) -> Reply {
        try self.response(in: frame, version: version, correlation: correlation).reply
    }
}
