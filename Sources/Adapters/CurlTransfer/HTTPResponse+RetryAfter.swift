// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl

extension HTTPResponse {
    /// Larger values of `Retry-After` are read as this one.
    private static let maxRetrySeconds = 365.0 * 86_400

    /// The wait that `Retry-After` asks for, in seconds or as a date; `nil` if the header is absent or unreadable.
    ///
    /// A date is compared with the response's own `Date`, because the two clocks may differ, or else with `unixSeconds`.
    package func retryAfter(at unixSeconds: Int64) -> Duration? {
        guard let text = self.header("Retry-After") else { return nil }
        if let seconds = Double(text) {
            return seconds >= 0 ? .seconds(min(seconds, Self.maxRetrySeconds)) : nil
        }
        let now = self.header("Date").flatMap(Self.unixSeconds(of:)) ?? unixSeconds
        return Self.unixSeconds(of: text).map { .seconds(min(Double(max(0, $0 - now)), Self.maxRetrySeconds)) }
    }

    private static func unixSeconds(of date: String) -> Int64? {
        let seconds = unsafe curl_getdate(date, nil)
        return seconds < 0 ? nil : Int64(seconds)
    }
}
