// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HostCommands
import Synchronization

/// Remembers the incarnations of receipt directories for the duration of a test.
final class FakeIncarnations: IncarnationMemory {
    private let places: Mutex<[String: String]> = Mutex([:])
    private let isFresh: Bool

    /// With `isFresh`, a runner does not read a remembered incarnation from its host again.
    init(isFresh: Bool = false) {
        self.isFresh = isFresh
    }

    func wasJustRead(at place: String) -> Bool {
        self.isFresh && self.places.withLock { $0[place] != nil }
    }

    func incarnation(at place: String) async throws -> String? {
        self.places.withLock { $0[place] }
    }

    func remember(_ incarnation: String, at place: String) async throws {
        self.places.withLock { $0[place] = incarnation }
    }
}
