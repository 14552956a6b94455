// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The identity of a run's trace.
///
/// All ids are derived from the run's id, so an engine that resumes the run continues the trace without stored state.
package struct TraceContext: Hashable, Sendable {
    /// The first 16 bytes of the SHA-256 digest of the run's id.
    let traceID: [UInt8]
    let run: RunID

    package init(of run: RunID) {
        self.run = run
        self.traceID = Array(ContentDigest(of: run.text.utf8).bytes.prefix(16))
    }

    package var text: String {
        self.traceID.hexadecimal
    }

    /// Returns the id of the span with this name, which must be unique in the run.
    func spanID(_ name: String) -> [UInt8] {
        Array(ContentDigest(of: "\(self.run)\n\(name)".utf8).bytes.prefix(8))
    }

    func spanID(of effect: EffectID) -> [UInt8] {
        self.spanID("action \(effect)")
    }

    /// Returns the W3C `traceparent` that makes an action's span the parent of the receiver's spans.
    func traceparent(of effect: EffectID, isSampled: Bool) -> String {
        "00-\(self.text)-\(self.spanID(of: effect).hexadecimal)-\(isSampled ? "01" : "00")"
    }

    /// Whether the trace is among the given share of all traces; every engine decides the same.
    package func isSampled(ratio: Double) -> Bool {
        let number = self.traceID.suffix(6).reduce(0.0) { $0 * 256 + Double($1) }
        return number < ratio * 0x1p48
    }
}

extension [UInt8] {
    var hexadecimal: String {
        let digits = Array("0123456789abcdef".utf8)
        return String(decoding: self.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }, as: UTF8.self)
    }
}
