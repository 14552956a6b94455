// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension StepKey {
    /// Every part of it, without iterations and visits: `start[2]/begin#2` is `start`, `begin`.
    package var names: [StepName] {
        self.text.utf8.split(separator: UInt8(ascii: "/")).map { Self.name($0) }
    }

    /// What the step is called in its own runbook; the verifier asks for it at every step of the machine.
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
