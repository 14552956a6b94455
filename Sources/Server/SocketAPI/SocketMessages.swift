// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import ControlSocket
import RunVocabulary

/// The request that starts a run, as it is sent over the socket.
package enum StartRunRequest: Hashable, Sendable, Codable {
    case carryOut(ManualRunOrder)
    case exec(AdHocOrder)
}

/// A ``ReadRequest``, as it is sent over the socket.
package struct ReadMessage: Hashable, Sendable, Codable {
    package var read: ReadRequest

    package init(_ request: ReadRequest) {
        self.read = request
    }
}

/// A result or failure of the ``ControlAPI``, reduced to what the command line prints.
package struct OperatorAnswer: Hashable, Sendable, Codable {
    package var isDone: Bool
    package var text: String
    /// The gate's digest, in the answer to a `question`.
    package var digest: String?
    /// The gate's inputs, in the answer to a `question`.
    package var inputs: [QuestionInput]?
    /// A new token or sign-in link.
    package var credential: String?
    package var tokens: [TokenEntry]?
    package var status: StatusReport?
    package var retry: RetryPreview?
    /// The order that starts the retry.
    package var order: ManualRunOrder?
    /// The result of a ``ReadRequest``.
    package var document: Document?
    /// The reason for a refusal, if the engine gave one.
    package var failure: ControlFailure?
    package var holds: [HoldEntry]?

    /// Performs a request, and turns a ``ControlFailure`` into a refusal; other errors are thrown.
    package init(_ request: () async throws -> ControlResult) async throws {
        do {
            let result = try await request()
            self = .done(result.text)
            switch result {
            case .question(_, _, _, let digest, let inputs, _): (self.digest, self.inputs) = (digest, inputs)
            case .credential(let secret, _): self.credential = secret.reveal()
            case .tokens(let tokens): self.tokens = tokens
            case .status(let report): self.status = report
            case .retry(let preview, let order): (self.retry, self.order) = (preview, order)
            case .holds(let holds): self.holds = holds
            default: break
            }
        } catch let failure as ControlFailure {
            self = .refused(failure.text)
            self.failure = failure
        }
    }

    private init(isDone: Bool, text: String) {
        self.isDone = isDone
        self.text = text
    }

    package static func done(_ text: String) -> Self {
        Self(isDone: true, text: text)
    }

    package static func refused(_ text: String) -> Self {
        Self(isDone: false, text: text)
    }
}

extension ControlLimits {
    /// The limits of an engine's socket, with room for the plan and text of a long runbook.
    package static var engine: Self {
        var limits = Self()
        limits.requestBytes = 4 << 20
        // The largest journal record, escaped once more as a JSON string.
        limits.frameBytes = 256 << 20
        return limits
    }
}
