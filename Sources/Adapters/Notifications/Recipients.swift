// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox

/// Sends one notice to several recipients, with one request each.
enum Recipients {
    /// Returns the notice's recipients, or else the channel's own, without duplicates.
    ///
    /// `key` is the channel's key for its own recipients.
    static func of(_ notice: OutboxMessage, own: [String], key: String) throws(ChannelFailure) -> [String] {
        var seen: Set<String> = []
        let all = (notice.recipients.isEmpty ? own : notice.recipients).filter { seen.insert($0).inserted }
        guard !all.isEmpty else {
            throw ChannelFailure(
                message: "the notification has no recipient; add '\(key)' to the channel",
                isRetriable: false
            )
        }
        return all
    }

    /// Calls `send` for each recipient within one timeout, and returns a remark about those that were refused.
    ///
    /// - Throws: A retriable failure if some recipients must be tried again, and a permanent one if all were refused.
    static func send(
        to recipients: [String],
        timeout: Duration,
        _ send: (_ recipient: String, _ timeout: Duration) async throws(ChannelFailure) -> Void
    ) async throws(ChannelFailure) -> String? {
        let deadline = ContinuousClock.now + timeout
        var (refusals, remaining, accepted) = ([String](), [String](), 0)
        var retry: ChannelFailure?
        for recipient in recipients {
            let left = deadline - .now
            guard left > .milliseconds(1), retry?.isRateLimit != true, retry?.isCancellation != true else {
                retry = retry ?? ChannelFailure(message: "no time was left for all recipients", isRetriable: true)
                remaining.append(recipient)
                continue
            }
            do throws(ChannelFailure) {
                try await send(recipient, left)
                accepted += 1
            } catch {
                var failure = error
                failure.message = "\(SanitizedText.line(recipient, limit: 100)): \(error.message)"
                if error.isRetriable || error.isCancellation {
                    failure.mayHaveArrived = error.mayHaveArrived || retry?.mayHaveArrived == true
                    retry = failure
                    remaining.append(recipient)
                } else {
                    refusals.append(failure.message)
                }
            }
        }
        let refused = SanitizedText.line(refusals.joined(separator: "; "), limit: 1_000)
        let remark = refusals.isEmpty ? nil : "partly delivered: \(refused)"
        if var retry {
            if accepted > 0 {
                (retry.remainingRecipients, retry.remark) = (remaining, remark)
            }
            throw retry
        }
        guard accepted > 0 else { throw ChannelFailure(message: refused, isRetriable: false) }
        return remark
    }
}
