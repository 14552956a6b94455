// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The kinds of request on the control socket, which differ in the form of their replies.
package enum SocketRequestKind: Sendable {
    case run
    case log
    /// A request with exactly one reply.
    case single

    package init(of request: [UInt8]) {
        switch (try? JSON(parsing: request))?.members?.first?.name {
        case "carryOut", "exec": self = .run
        case "logLines", "isFollowing": self = .log
        default: self = .single
        }
    }

    /// Returns the reply which tells the client that the engine cannot be reached.
    package func unavailable(_ text: String) -> [UInt8] {
        switch self {
        case .run: (try? JSONEncoding.encode(RunProgress.refused(ControlFailure(.unavailable, text))).bytes) ?? []
        case .log: JSON.string(text).bytes
        case .single: (try? JSONEncoding.encode(OperatorAnswer.refused(text)).bytes) ?? []
        }
    }
}
