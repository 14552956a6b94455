// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The latest unplanned exits of a node's process; each list has at most three, oldest first.
struct Exits: Hashable, Sendable, Codable {
    /// The number of exits that make a crash loop.
    static let loopLength = 3

    /// The times at which the node stopped accepting connections.
    private(set) var ofPort: [Instant] = []
    /// The exits that its service manager has shown, which may be the same ones.
    private var ofProcess: [Instant] = []

    var last: Instant? { [self.ofPort.last, self.ofProcess.last].compactMap { $0 }.max() }
    var isEmpty: Bool { self.ofPort.isEmpty && self.ofProcess.isEmpty }

    mutating func addOfPort(at moment: Instant) {
        self.ofPort = (self.ofPort + [moment]).suffix(Self.loopLength)
    }

    mutating func addOfProcess(_ count: Int, at moment: Instant) {
        self.ofProcess = (self.ofProcess + Array(repeating: moment, count: min(count, Self.loopLength))).suffix(
            Self.loopLength
        )
    }

    /// Returns the number of exits between two answers of the `service` probe.
    static func count(from old: [String: Fact], to new: [String: Fact]) -> Int {
        if new["state"] == .string(ServiceState.startLimit.rawValue), old["state"] != new["state"] {
            return self.loopLength
        } else if case .int(let before)? = old["restarts"], case .int(let count)? = new["restarts"] {
            return Int(clamping: max(count - before, 0))
        }
        return old["running"] == .bool(true) && new["running"] == .bool(false) ? 1 : 0
    }

    /// Returns the first of the exits that show a crash loop; half of the window without an exit ends it.
    func loopStart(within window: Milliseconds, at moment: Instant) -> Instant? {
        [self.ofPort, self.ofProcess].first { exits in
            guard exits.count == Self.loopLength, let first = exits.first, let last = exits.last else { return false }
            return last < first + window && moment.elapsed(since: last) * 2 < window
        }?.first
    }

    private enum CodingKeys: String, CodingKey {
        case ofPort = "of_port"
        case ofProcess = "of_process"
    }
}
