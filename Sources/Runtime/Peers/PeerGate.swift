// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import HTTPService
import RunVocabulary
import Synchronization

/// Admits requests from other instances, each one once, and signs the answers.
///
/// Replay protection uses no clock. A request names its receiver and the term, and a leader's process lasts one term and remembers the request numbers.
package final class PeerGate: Sendable {
    package struct Admitted: Sendable {
        package let claim: PeerClaim
        let signer: PeerSigner
    }

    private struct Session {
        /// The highest request number for each remainder modulo ``PeerGate/window``.
        var numbers: [Int: Int] = [:]
        var lastUse = 0
    }

    /// The number of later requests that may overtake a request.
    private static let window = 4_096
    /// The number of remembered sender processes; beyond it, the one that was silent longest is dropped.
    private static let sessionLimit = 256

    private let view: @Sendable () -> InstanceView
    private let memory = Mutex<(sessions: [String: Session], uses: Int)>(([:], 0))

    package init(view: @escaping @Sendable () -> InstanceView) {
        self.view = view
    }

    /// Whether the head of a request has a valid signature and was not seen before, so that its body may be large.
    package func trusts(_ head: HTTPRequest) -> Bool {
        (try? self.verify(head)).map { self.isNew($0.claim, remembering: false) } ?? false
    }

    /// Passes a valid request to `handler`, and answers any other with status 403.
    package func answer(
        _ request: HTTPRequest,
        refused: ((HTTPAnswer) -> Void)?,
        _ handler: (Admitted) async -> HTTPAnswer
    ) async -> HTTPAnswer {
        do throws(Refusal) {
            let admitted = try self.verify(request)
            guard admitted.claim.request == PeerClaim.digest(of: request) else {
                throw Refusal(text: "the signature belongs to another request")
            }
            guard self.isNew(admitted.claim, remembering: true) else {
                throw Refusal(text: "the request was received before")
            }
            var answer = await handler(admitted)
            answer.headers.append(HTTPHeader(PeerClaim.answerHeader, admitted.signer.signature(of: "\(answer.status)")))
            return answer
        } catch {
            let answer = HTTPAnswer(403, "\(error.text)\n")
            refused?(answer)
            return answer
        }
    }

    private struct Refusal: Error {
        let text: String
    }

    private func verify(_ request: HTTPRequest) throws(Refusal) -> Admitted {
        let view = self.view()
        let parts = request.header(PeerClaim.header)?.split(separator: " ") ?? []
        guard parts.count == 2, let signer = view.peerKey.map({ PeerSigner(key: $0) }),
            signer.isValid(parts[1], for: String(parts[0])), let bytes = Base64.bytes(parts[0]),
            let claim: PeerClaim = try? JSONDecoding.decode(from: JSON(parsing: bytes)), claim.number > 0
        else {
            throw Refusal(text: "the header X-Selfheal-Peer is not signed by an instance that uses the same store")
        }
        guard claim.receiver == view.own else {
            throw Refusal(
                text: "this is the instance '\(view.own)', not '\(claim.receiver)'; check the addresses "
                    + "in 'high_availability.cluster.nodes'"
            )
        }
        // A follower may not have read the newest term yet.
        guard claim.term >= view.term else {
            throw Refusal(text: "the request is from term \(claim.term), and the current term is \(view.term)")
        }
        return Admitted(claim: claim, signer: signer.answering(parts[1]))
    }

    private func isNew(_ claim: PeerClaim, remembering: Bool) -> Bool {
        self.memory.withLock { memory in
            let slot = claim.number % Self.window
            let isNew = claim.number > memory.sessions[claim.session]?.numbers[slot] ?? 0
            if isNew, remembering {
                memory.uses += 1
                let use = memory.uses
                memory.sessions[claim.session, default: Session()].numbers[slot] = claim.number
                memory.sessions[claim.session]?.lastUse = use
                if memory.sessions.count > Self.sessionLimit,
                    let oldest = memory.sessions.min(by: { $0.value.lastUse < $1.value.lastUse })
                {
                    memory.sessions[oldest.key] = nil
                }
            }
            return isNew
        }
    }
}
