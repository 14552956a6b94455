// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The geometry of two plots over one period: the number of problems, and the time to each recovery.
///
/// Positions are percentages of the plot's width, and of its height from the bottom.
struct ProblemPlot {
    struct Bar: Equatable {
        let start: Int64
        var recovered = 0
        var closed = 0
        var open = 0

        var count: Int { self.recovered + self.closed + self.open }
    }

    static let hour: Int64 = 3_600_000
    static let day = 24 * hour
    private static let barLimit: Int64 = 92
    private static let usualDays: Int64 = 30
    /// The lines that the axis of the recovery time can have, which are evenly spaced.
    private static let durations: [Int64] = [0, 10_000, 60_000, 600_000, hour, 6 * hour, day, 7 * day, 90 * day]

    /// The length of a bar.
    let step: Int64
    let bars: [Bar]
    /// The incidents that began in the period, newest first.
    let incidents: [ProblemHistory.Incident]
    /// The recovery times, shortest first.
    let recoveries: [Int64]

    /// Lays out a period, in bars that begin at the hours or midnights of a zone that is `offset` ahead of UTC.
    ///
    /// Without a start, the period has 30 days.
    init(_ history: ProblemHistory, period: Range<Int64>?, offset: Int64) {
        func floor(_ time: Int64, to unit: Int64) -> Int64 { CivilTime.floor(time + offset, by: unit) * unit - offset }
        let wanted = period?.lowerBound ?? 0
        let end = max(min(period?.upperBound ?? .max, history.at + 1), wanted + 1)
        let start = wanted > 0 ? wanted : floor(end - 1, to: Self.day) - (Self.usualDays - 1) * Self.day
        let unit = end - start <= 2 * Self.day ? Self.hour : Self.day
        let first = floor(start, to: unit)
        let units = (end - 1 - first) / unit + 1
        let step = unit * ((units + Self.barLimit - 1) / Self.barLimit)
        let incidents = history.incidents.filter { (start..<end).contains($0.since) }
        var bars = stride(from: first, to: end, by: Int(step)).map { Bar(start: $0) }
        for incident in incidents {
            let index = Int((incident.since - first) / step)
            if incident.isOpen {
                bars[index].open += 1
            } else if incident.recoveredAt == nil {
                bars[index].closed += 1
            } else {
                bars[index].recovered += 1
            }
        }
        (self.step, self.bars, self.incidents) = (step, bars, incidents)
        self.recoveries = incidents.compactMap(\.recoveryTime).sorted()
    }

    var median: Int64? {
        let times = self.recoveries
        return times.isEmpty ? nil : (times[(times.count - 1) / 2] + times[times.count / 2]) / 2
    }

    /// The count at the top of the plot, which is even so that the middle line is a whole number.
    var topCount: Int {
        max(2, ((self.bars.map(\.count).max() ?? 0) + 1) / 2 * 2)
    }

    /// The lines of the plot of recovery times, from zero to the first above the longest time.
    var durationLines: [Int64] {
        let top = Self.durations.firstIndex { $0 >= self.recoveries.last ?? 0 } ?? Self.durations.count - 1
        return Array(Self.durations[...max(top, 2)])
    }

    func x(of time: Int64) -> Double {
        let share = Double(time - self.bars[0].start) / Double(self.step * Int64(self.bars.count))
        return min(max(share, 0), 1) * 100
    }

    func height(ofDuration duration: Int64) -> Double {
        let lines = self.durationLines
        guard let upper = lines.dropFirst().firstIndex(where: { $0 >= duration }) else {
            return 100
        }
        let share = Double(duration - lines[upper - 1]) / Double(lines[upper] - lines[upper - 1])
        return (Double(upper - 1) + share) / Double(lines.count - 1) * 100
    }
}

extension ProblemHistory.Incident {
    var recoveryTime: Int64? {
        self.recoveredAt.map { max(0, $0 - self.since) }
    }
}
