// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ProbeZooKeeper

/// A member's answer to `srvr`.
package enum MemberAnswer: Hashable, Sendable {
    case serving(mode: ServerMode, zxid: Zxid)
    /// The member is running but has no quorum.
    case notServing
    /// Nothing listens at its port.
    case refused
    /// No readable answer arrived in time, so the state is unknown.
    case silent

    package var mode: ServerMode? {
        guard case .serving(let mode, _) = self else {
            return nil
        }
        return mode
    }

    package var zxid: Zxid? {
        guard case .serving(_, let zxid) = self else {
            return nil
        }
        return zxid
    }

    package var isServing: Bool { self.mode?.isServing == true }
}

extension MemberAnswer: CustomStringConvertible {
    package var description: String {
        switch self {
        case .serving(let mode, _): mode.name
        case .notServing: "not serving"
        case .refused: "refused"
        case .silent: "no answer"
        }
    }
}
