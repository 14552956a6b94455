// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import SelfhealConfiguration

/// The cached state of one resource.
struct CacheEntry {
    /// The values, unless they were never read, were deleted or have expired.
    var fields: [String: Secret<String>]?
    var expiry = Instant(milliseconds: 0)
    /// The time of the next request.
    var due = Instant(milliseconds: 0)
    var lastUse: Instant
    /// The result of the last request, if it failed.
    var failure: SourceFailure?
    /// Whether a retry has failed too.
    var isFailureConfirmed = false
    var wasRequested = false
    /// Whether a load has inserted a value into the configuration, so that a change needs a reload.
    var isExpanded = false
    /// Whether a load was postponed until the first request has ended.
    var postponesLoad = false
    /// The callers that wait for the next request to end.
    var waiters: [@Sendable () -> Void] = []

    /// Returns `nil` until the first request has ended.
    func value(of item: Item, at now: Instant) -> Result<Secret<String>, SourceFailure>? {
        guard self.wasRequested else {
            return nil
        }
        guard let fields = self.fields, now < self.expiry else {
            let failure = self.failure ?? SourceFailure(.outage, "the server has not answered in time")
            let hasExpired = self.expiry.milliseconds > 0
            let age = hasExpired ? "the cached value expired \(now.elapsed(since: self.expiry).rounded) ago, and " : ""
            return .failure(SourceFailure(failure.kind, age + failure.message))
        }
        if let value = fields[item.field] {
            return .success(value)
        }
        let path = if case .path(let path) = item.resource { path } else { "" }
        return .failure(SourceFailure(.missing, "the secret '\(path)' has no value for the key '\(item.field)'"))
    }

    mutating func accept(_ reading: Reading, at now: Instant, _ settings: CacheSettings) {
        self.fields = reading.fields
        self.expiry = now + (reading.lifetime ?? settings.lifetime)
        self.due = now + min(settings.refresh, reading.refresh ?? settings.refresh)
        self.failure = nil
        self.isFailureConfirmed = false
    }

    mutating func fail(_ failure: SourceFailure, retryAt retry: Instant) {
        if failure.kind == .missing {
            self.fields = nil
            self.expiry = Instant(milliseconds: 0)
        }
        self.isFailureConfirmed = self.failure != nil
        self.failure = failure
        self.due = retry
    }
}
