// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary
import WatchSettings

/// The latest results of the load queries.
package struct LoadReading: Hashable, Sendable {
    package enum Answer: Hashable, Sendable {
        case number(Double)
        case problem(String)
    }

    /// The results by query.
    package var answers: [String: Answer]
    package var at: Instant

    package init(_ answers: [String: Answer], at moment: Instant) {
        self.answers = answers
        self.at = moment
    }
}

extension LoadRule {
    enum Finding: Hashable {
        case calm
        case busy(String)
        case unknown(String)
    }

    func judge(_ reading: LoadReading?, staleAfter: Milliseconds, at moment: Instant) -> Finding {
        guard let reading, moment.elapsed(since: reading.at) <= staleAfter else {
            return .unknown("there is no recent measurement of the cluster load")
        }
        var override = self.unless == nil ? "" : ", and the override metric is unknown"
        if let unless = self.unless, case .number(let critical) = reading.answers[unless.query] {
            guard critical <= Double(unless.above) else {
                return .calm
            }
            override = ", and the override metric is \(Self.text(critical)), not above \(unless.above)"
        }
        var finding = Finding.calm
        for load in self.loads {
            switch reading.answers[load.query] ?? .problem("it has not been queried yet") {
            case .number(let number) where number > Double(load.above):
                return .busy("\(load.name) is \(Self.text(number)), above \(load.above)\(override)")
            case .number: break
            case .problem(let problem): finding = .unknown("\(load.name) is unknown: \(problem)")
            }
        }
        return finding
    }

    private static func text(_ number: Double) -> String {
        let tenths = (number * 10).rounded()
        guard tenths.magnitude < 1e15 else {
            return "\(number)"
        }
        let whole = Int64(tenths)
        return whole % 10 == 0 ? "\(whole / 10)" : "\(tenths / 10)"
    }
}
