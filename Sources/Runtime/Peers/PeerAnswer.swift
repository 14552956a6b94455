// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import RunVocabulary
import Synchronization

/// The verified answer of another instance, whose body has not been read yet.
final class PeerAnswer: Sendable {
    /// The statuses with which a listener refuses a request for its size, before it checks the signature.
    private static let sizeRefusals = [413, 414, 431]
    private static let termCheck = Duration.milliseconds(250)
    /// The most characters of an unsigned answer that are quoted.
    private static let quotedLength = 200

    let status: Int
    let headers: [HTTPHeader]
    let call: HTTPCall
    private let signer: PeerSigner
    private let watcher: Task<Void, any Error>
    private let reading = Mutex<(lines: Int, hasEnded: Bool)>((0, false))

    /// Waits for the head; the call is aborted once `isOutdated`, because a paused leader would keep it open.
    init(
        of call: HTTPCall,
        signer: PeerSigner,
        isOutdated: @escaping @Sendable () -> Bool
    ) async throws(HTTPCall.Failure) {
        let watcher = Task { [weak call] in
            while call != nil, !isOutdated() {
                try await Task.sleep(for: Self.termCheck, clock: .continuous)
            }
            call?.abort(because: "the leader has changed")
        }
        let (status, headers) = try await call.head()
        let signature = headers.first { $0.name == PeerClaim.answerHeader }?.value ?? ""
        guard signer.isValid(signature, for: "\(status)") || Self.sizeRefusals.contains(status) else {
            let text = String(decoding: (try? await call.lines()) ?? [], as: UTF8.self).plainOutput.prefix {
                $0 != "\n"
            }
            throw HTTPCall.Failure(
                "it did not accept this instance (status \(status)): \(text.prefix(Self.quotedLength))",
                mayHaveArrived: status != 403
            )
        }
        self.status = status
        self.headers = headers.filter { $0.name != PeerClaim.answerHeader }
        self.call = call
        self.signer = signer
        self.watcher = watcher
    }

    deinit {
        self.watcher.cancel()
    }

    /// Throws the text of an answer that is not a success.
    func requireSuccess() async throws(HTTPCall.Failure) {
        if self.status != 200 {
            let text = String(decoding: try await self.call.body(), as: UTF8.self).plainOutput.prefix { $0 != "\n" }
            throw HTTPCall.Failure("it answered \(self.status): \(text)", mayHaveArrived: false)
        }
    }

    /// Returns the next items from an ``ItemWriter``, which are none for a heartbeat, or `nil` after the last one.
    func items() async throws(HTTPCall.Failure) -> [JSON]? {
        var (count, hasEnded) = self.reading.withLock { $0 }
        guard !hasEnded else {
            return nil
        }
        guard let lines = try await self.call.lines() else {
            throw HTTPCall.Failure("its answer is incomplete")
        }
        var items: [JSON] = []
        for line in lines.split(separator: UInt8(ascii: "\n")) {
            let parts = line.split(separator: UInt8(ascii: " "), maxSplits: 1).map {
                String(decoding: $0, as: UTF8.self)
            }
            guard parts.count == 2, self.signer.isValid(parts[0], for: "\(count) \(parts[1])"),
                let json = try? JSON(parsing: parts[1], limits: JSONLimits(bytes: HTTPCall.bodyBytes))
            else {
                throw HTTPCall.Failure("its answer has an invalid signature")
            }
            count += 1
            hasEnded = json.isNull
            items += json.arrayValue ?? []
        }
        self.reading.withLock { $0 = (count, hasEnded) }
        return items
    }
}
