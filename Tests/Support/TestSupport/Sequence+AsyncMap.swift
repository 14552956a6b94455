// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension Sequence {
    /// Transforms the elements one after the other.
    package func asyncMap<Value>(_ transform: (Element) async throws -> Value) async rethrows -> [Value] {
        var values: [Value] = []
        for element in self {
            values.append(try await transform(element))
        }
        return values
    }
}
