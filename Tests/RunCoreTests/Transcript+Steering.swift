// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunVocabulary
import Testing

extension Transcript {
    @discardableResult
    mutating func pause() throws -> [String] {
        try self.send(.pauseRequested(Pause(.request, by: "lin", reason: "looking"), at: self.now))
    }

    @discardableResult
    mutating func unpause(_ kind: Continuation.Kind = .resume, after span: Milliseconds = .zero) throws -> [String] {
        try self.send(.continued(Continuation(kind, by: "lin"), at: self.now + span))
    }

    /// Completes commands until none is requested, and returns them in order; those in `failing` fail.
    @discardableResult
    mutating func drain(failing: String..., printing output: [String: String] = [:]) throws -> [String] {
        var sent: [String] = []
        while let act = self.open.lazy.compactMap({ if case .act(let act) = $0 { act } else { nil } }).first {
            sent.append(act.line)
            try self.execute(.exited(status: failing.contains(act.line) ? 1 : 0), output: output[act.line] ?? "")
        }
        return sent
    }
}
