// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension StepKey {
    /// The step names without iterations and visits.
    ///
    /// For `start[2]/begin#2` they are `start` and `begin`.
    package var names: [StepName] {
        self.text.utf8.split(separator: UInt8(ascii: "/")).map { Self.name($0) }
    }

    /// The step's name in its own runbook.
    ///
    /// The verifier reads it on every machine step.
    package var stepName: StepName {
        let text = self.text.utf8
        let marks = text.withContiguousStorageIfAvailable { bytes in
            bytes.contains { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "[") || $0 == UInt8(ascii: "#") }
        }
        guard marks ?? true else {
            return StepName(self.text)
        }
        let start = text.lastIndex(of: UInt8(ascii: "/")).map { text.index(after: $0) } ?? text.startIndex
        return Self.name(text[start...])
    }

    private static func name(_ part: Substring.UTF8View) -> StepName {
        let end = part.firstIndex { $0 == UInt8(ascii: "[") || $0 == UInt8(ascii: "#") } ?? part.endIndex
        return StepName(String(Substring(part[..<end])))
    }
}
