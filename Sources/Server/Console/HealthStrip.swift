// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI

/// Places a node's health, holds and runs on a time axis, in hundredths of a percent of its width.
struct HealthStrip {
    struct Bar: Equatable {
        let x: Int64
        let width: Int64
    }

    static let width: Int64 = 10_000
    /// A shorter outage, hold or run is widened to this, so that it stays visible.
    static let minimumWidth: Int64 = 40
    /// A label closer to an end would be cut.
    private static let labelMargin: Int64 = 900

    let since: Int64
    let until: Int64

    init(lasting length: Int64, until: Int64) {
        self.since = until - length
        self.until = until
    }

    /// Returns the bar of a time, or `nil` if it is outside the axis.
    func bar(from start: Int64, to end: Int64, isWidened: Bool = true) -> Bar? {
        guard end >= self.since, start <= self.until else {
            return nil
        }
        let (left, right) = (self.position(of: start), self.position(of: end))
        let width = max(right - left, isWidened ? Self.minimumWidth : 1)
        return Bar(x: min(left, Self.width - width), width: width)
    }

    /// Returns the multiples of `step` that have room for a label.
    func ticks(every step: Int64) -> [(at: Int64, x: Int64)] {
        stride(from: (self.since / step + 1) * step, to: self.until, by: Int(step))
            .map { (at: $0, x: self.position(of: $0)) }
            .filter { (Self.labelMargin...Self.width - Self.labelMargin).contains($0.x) }
    }

    /// Returns the milliseconds of each health on the axis, and the rest as `unobserved`.
    func totals(of spans: [HealthSpan]) -> (observed: [String: Int64], unobserved: Int64) {
        var totals: [String: Int64] = [:]
        for span in spans where span.until > self.since {
            totals[span.health, default: 0] += max(min(span.until, self.until) - max(span.since, self.since), 0)
        }
        return (totals, self.until - self.since - totals.values.reduce(0, +))
    }

    /// Formats a position or a width for SVG.
    static func percent(_ value: Int64) -> String {
        "\(value / 100).\(value % 100 / 10)\(value % 10)%"
    }

    private func position(of time: Int64) -> Int64 {
        (min(max(time, self.since), self.until) - self.since) * Self.width / (self.until - self.since)
    }
}
