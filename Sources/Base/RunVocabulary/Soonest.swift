// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Tracks the earliest of several optional instants.
public struct Soonest: Hashable, Sendable {
    public var moment: Instant?

    public init() {}

    public mutating func add(_ other: Instant?) {
        if let other, self.moment.map({ other < $0 }) ?? true {
            self.moment = other
        }
    }
}
