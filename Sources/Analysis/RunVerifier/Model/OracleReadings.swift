// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The candidate answers for certificates, metrics, DNS names, attributes and pods.
///
/// Each list has every answer that a condition of the plan can distinguish, followed by a timeout.
struct OracleReadings: Sendable {
    typealias Answer = (text: String, facts: [String: Fact])

    struct Answers: Sendable {
        private let answers: [Answer]

        init(_ answers: [Answer]) {
            let heard: [String: Fact] = ["answered": .bool(true), "problem": .string("")]
            self.answers = answers.map { ($0.text, heard.merging($0.facts) { $1 }) }
        }

        var count: Int { self.answers.count }

        /// Returns one answer for each combination of these fields.
        func distinct(in fields: Set<String>) -> Answers {
            var seen: Set<[String: Fact]> = []
            return Answers(self.answers.filter { seen.insert($0.facts.filter { fields.contains($0.key) }).inserted })
        }

        /// Returns `nil` for a timeout.
        func facts(_ option: Int) -> [String: Fact]? {
            self.answers.indices.contains(option) ? self.answers[option].facts : nil
        }

        func text(_ option: Int) -> String {
            self.answers.indices.contains(option) ? self.answers[option].text : "no answer"
        }
    }

    /// The maximum number of unready pods that get names.
    private static let nameLimit = 6
    /// The maximum list length.
    ///
    /// A branch that needs a longer list is reported as untried.
    private static let sizeLimit: Int64 = 1_001

    /// The kinds whose results have fields that depend on each other, so that their samples alone cannot be varied.
    private static let special: [ProbeDescriptor: @Sendable (BoundaryValues) -> [Answer]] = [
        .tls: Self.certificates, .prometheus: Self.queries, .dns: Self.names, .jmx: Self.attributes,
        .kubernetes: Self.pods,
    ]

    /// The kinds whose answers are their samples.
    static let sampled = ProbeDescriptor.generic.filter { Self.special[$0] == nil }

    private var answers: [ProbeDescriptor: Answers] = [:]

    init(_ boundaryValues: BoundaryValues) {
        for descriptor in ProbeDescriptor.generic {
            let answers = Self.special[descriptor]?(boundaryValues) ?? Self.samples(of: descriptor, boundaryValues)
            self.answers[descriptor] = Answers(answers)
        }
    }

    subscript(descriptor: ProbeDescriptor) -> Answers {
        self.answers[descriptor] ?? Answers([])
    }

    /// Returns the readings of a step, of whose results only these fields are read.
    func narrowed(to fields: Set<String>) -> OracleReadings {
        var readings = self
        readings.answers = self.answers.mapValues { $0.distinct(in: fields) }
        return readings
    }

    private static func certificates(_ boundaryValues: BoundaryValues) -> [Answer] {
        let days = BoundaryValues.Term(numbers: Set(Self.sides(of: "days_left", boundaryValues))).wholeNumbers
        return (boundaryValues.reads(anyOf: ["trusted"]) ? [true, false] : [true]).flatMap { isTrusted in
            days.map {
                (
                    "\(isTrusted ? "" : "not trusted, ")\($0) days left",
                    Self.certificate(days: $0, isTrusted: isTrusted)
                )
            }
        }
    }

    private static func queries(_ boundaryValues: BoundaryValues) -> [Answer] {
        self.series(of: self.sides(of: "value", boundaryValues), boundaryValues).map(Self.query)
    }

    private static func names(_ boundaryValues: BoundaryValues) -> [Answer] {
        self.addresses(boundaryValues).map { ("\($0.count) addresses", ["addresses": .strings($0)]) }
    }

    private static func attributes(_ boundaryValues: BoundaryValues) -> [Answer] {
        let texts = boundaryValues.everything(about: "text")?.words ?? []
        let numbers: [Answer] = self.sides(of: "value", boundaryValues).map {
            ("\($0)", ProbeDescriptor.jmx.samples.result(with: ["value": .double($0)]))
        }
        return numbers
            + (texts + (texts.isEmpty ? [] : [Self.unexpected(to: texts)])).map { ("'\($0)'", ["text": .string($0)]) }
    }

    /// Returns the list lengths to try: 0, 1, and those that its size is compared with.
    static func sizes(of field: String, _ boundaryValues: BoundaryValues) -> [Int] {
        let counted = BoundaryValues.Term(joining: boundaryValues.comparisons(of: [field]).filter(\.isCounted))
        let sizes = Set(self.wholeCuts(around: counted) + [1]).filter { (0...self.sizeLimit).contains($0) }
        return sizes.sorted().map(Int.init)
    }

    /// Returns lists of identical series, and pairs of different ones if individual series are read.
    private static func series(of values: [Double], _ boundaryValues: BoundaryValues) -> [[Double]] {
        let alike = self.sizes(of: "values", boundaryValues).dropFirst().flatMap { size in
            values.map { [Double](repeating: $0, count: size) }
        }
        let pairs =
            boundaryValues.reads(anyOf: ["values"]) ? values.flatMap { first in values.map { [first, $0] } } : []
        return [[]] + alike + pairs.filter { !alike.contains($0) }
    }

    private static func query(_ series: [Double]) -> Answer {
        let samples = series.map { Fact.Sample(labels: [:], value: $0) }
        let facts = ProbeDescriptor.prometheus.samples.result(with: ["values": .samples(samples)])
        let numbers = Set(series).sorted().map { "\($0)" }.joined(separator: " and ")
        return (
            series.count == 1 ? numbers : series.isEmpty ? "no series" : "\(series.count) series of \(numbers)", facts
        )
    }

    /// Returns the address lists to try: an unmentioned address, each mentioned one alone, and all of them.
    private static func addresses(_ boundaryValues: BoundaryValues) -> [[String]] {
        let named = boundaryValues.everything(about: "addresses")?.words ?? []
        let others = Set(self.sizes(of: "addresses", boundaryValues) + [2]).sorted().map { size in
            (0..<size).map { "192.0.2.\($0 + 1)" }
        }
        return others + named.map { [$0] } + (named.count > 1 ? [named] : [])
    }

    /// Returns every combination of pod count, ready count, restart count and status that a condition can distinguish.
    private static func pods(_ boundaryValues: BoundaryValues) -> [Answer] {
        func numbers(_ compared: BoundaryValues.Term?) -> [Int64] {
            self.wholeCuts(around: compared).filter { $0 >= 0 }
        }
        func words(_ field: String, usual: String) -> [String] {
            guard let named = boundaryValues.everything(about: field)?.words else {
                return [usual]
            }
            return [usual] + named.filter { $0 != usual } + [self.unexpected(to: named + [usual])]
        }
        let counts = Set(numbers(boundaryValues.everything(about: "pods", "ready_pods", "not_ready")) + [1]).sorted()
        var answers = [Self.pod(0, ready: 0, restarts: 0, phase: "", reason: "")]
        for pods in counts.dropFirst() {
            for ready in Set(counts.filter { $0 <= pods } + [pods - 1]).sorted() {
                for restarts in numbers(boundaryValues.everything(about: "restarts")) {
                    for phase in ready == pods ? ["Running"] : words("phase", usual: "Running") {
                        for reason in ready == pods ? [""] : words("reason", usual: "") {
                            answers.append(
                                self.pod(pods, ready: ready, restarts: restarts, phase: phase, reason: reason)
                            )
                        }
                    }
                }
            }
        }
        return answers
    }

    private static func pod(
        _ pods: Int64,
        ready: Int64,
        restarts: Int64,
        phase: String,
        reason: String
    ) -> Answer {
        let facts = ProbeDescriptor.kubernetes.samples.result(with: [
            "pods": .int(pods), "ready_pods": .int(ready), "restarts": .int(restarts), "reason": .string(reason),
            "phase": .string(phase), "not_ready": .strings((ready..<pods).prefix(Self.nameLimit).map { "pod-\($0)" }),
        ])
        let words = [phase == "Running" ? "" : phase, reason].filter { !$0.isEmpty }.map { ", '\($0)'" }.joined()
        return ("\(ready) of \(pods) pods ready\(restarts > 0 ? ", \(restarts) restarts" : "")\(words)", facts)
    }

    private static func certificate(days: Int64, isTrusted: Bool) -> [String: Fact] {
        ProbeDescriptor.tls.samples.result(with: [
            "trusted": .bool(isTrusted), "days_left": .int(days), "subject": .string(""), "issuer": .string(""),
            "protocol": .string("TLSv1.3"),
        ])
    }

    /// Returns the fewest numbers that cover a field's comparisons, because each target multiplies them.
    ///
    /// There is one on each side of every threshold, and the threshold itself if no single comparison assigns it to a
    /// side.
    static func sides(of field: String, _ boundaryValues: BoundaryValues) -> [Double] {
        let comparisons = boundaryValues.comparisons(of: [field])
        let thresholds = comparisons.flatMap(\.numbers).sorted()
        guard let least = thresholds.first, let most = thresholds.last else {
            return comparisons.isEmpty ? [0] : [-1, 0, 1]
        }
        let neighbours = zip(thresholds, thresholds.dropFirst())
        let exact =
            comparisons.filter { !$0.isOrder }.flatMap(\.numbers)
            + neighbours.filter { $1 - $0 <= 1 }.flatMap { [$0, $1] }
        return Set([least - 1, most + 1] + neighbours.map { ($0 + $1) / 2 } + exact).sorted()
    }

    /// Returns each number that the conditions mention, and one below, above and between them.
    static func cuts(around compared: BoundaryValues.Term?) -> [Double] {
        guard let sorted = compared?.numbers.union([0]).sorted() else {
            return [0]
        }
        let between = zip(sorted, sorted.dropFirst()).map { ($0 + $1) / 2 }
        let ends = [sorted.first.map { $0 - 1 }, sorted.last.map { $0 + 1 }].compactMap { $0 }
        return (sorted + between + ends).sorted()
    }

    /// Returns the integers that cover the same comparisons.
    static func wholeCuts(around compared: BoundaryValues.Term?) -> [Int64] {
        BoundaryValues.Term(numbers: Set(self.cuts(around: compared))).wholeNumbers
    }

    private static func unexpected(to words: [String]) -> String {
        words.max { $0.utf8.count < $1.utf8.count }.map { "\($0)?" } ?? ""
    }
}
