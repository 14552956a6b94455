// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The role that a server reports.
///
/// A leader that has lost its majority still reports `leader` for `syncLimit` ticks, so one server's answer does not
/// prove a quorum.
package enum ServerMode: Hashable, Sendable {
    case leader
    case follower
    case observer
    case standalone
    /// The server is cut off from the quorum and serves reads from its last known state.
    case readOnly
    /// A word this version of Selfheal does not know.
    case unknown(String)

    package init(_ name: some StringProtocol) {
        self =
            switch name {
            case "leader": .leader
            case "follower": .follower
            case "observer": .observer
            case "standalone": .standalone
            case "read-only": .readOnly
            default: .unknown(String(name))
            }
    }

    package var name: String {
        switch self {
        case .leader: "leader"
        case .follower: "follower"
        case .observer: "observer"
        case .standalone: "standalone"
        case .readOnly: "read-only"
        case .unknown(let name): name
        }
    }

    /// Whether the server accepts reads and writes, or `nil` for an unknown mode.
    package var isServing: Bool? {
        switch self {
        case .leader, .follower, .observer, .standalone: true
        case .readOnly: false
        case .unknown: nil
        }
    }
}
