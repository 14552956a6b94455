// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// What certificates, metrics, names, attributes and pods may be found to be: every answer that a condition of the plan can tell apart, and at
/// the end of each list silence.
struct OracleReadings: Sendable {
    struct Answers: Sendable {
        private let answers: [(text: String, facts: [String: Fact])]

        init(_ answers: [(text: String, facts: [String: Fact])]) {
            let heard: [String: Fact] = ["answered": .bool(true), "problem": .string("")]
            self.answers = answers.map { ($0.text, heard.merging($0.facts) { $1 }) }
        }

        var count: Int { self.answers.count }

        /// Nothing when it is silent.
        func facts(_ option: Int) -> [String: Fact]? {
            self.answers.indices.contains(option) ? self.answers[option].facts : nil
        }

        func text(_ option: Int) -> String {
            self.answers.indices.contains(option) ? self.answers[option].text : "no answer"
        }
    }

    /// So many of the pods that are not ready have names.
    private static let nameLimit = 6

    let certificates: Answers
    let queries: Answers
    let names: Answers
    let attributes: Answers
    let pods: Answers

    init(_ conditions: [String]) {
        let days = Self.wholeNumbers(Self.cuts(in: conditions.filter { $0.contains("days_left") }))
        self.certificates = Answers(
            days.map { ("\($0) days left", Self.certificate(days: $0, isTrusted: true)) }
                + [("not trusted", Self.certificate(days: days.last ?? 0, isTrusted: false))]
        )
        let values = Self.cuts(in: conditions.filter { $0.contains("value") })
        self.queries = Answers(
            [("no series", ["values": .samples([])])]
                + values.map { value in
                    (
                        "\(value)",
                        ["value": .double(value), "values": .samples([Fact.Sample(labels: [:], value: value)])]
                    )
                }
        )
        let addresses = Self.words(in: conditions.filter { $0.contains("addresses") })
        let lists = [[], addresses.isEmpty ? ["192.0.2.1"] : addresses, ["192.0.2.1", "192.0.2.2"]]
        self.names = Answers(lists.map { ("\($0.count) addresses", ["addresses": .strings($0)]) })
        let texts = Self.words(in: conditions.filter { $0.contains(".text") })
        self.attributes = Answers(
            values.map { ("\($0)", ["value": .double($0), "text": .string("\($0)")]) }
                + (texts + (texts.isEmpty ? [] : [Self.stranger(to: texts)])).map { ("'\($0)'", ["text": .string($0)]) }
        )
        self.pods = Answers(Self.pods(in: conditions))
    }

    /// All ready, one that is not, none that is; with each number and each word that a condition compares with.
    private static func pods(in conditions: [String]) -> [(text: String, facts: [String: Fact])] {
        func facts(_ pods: Int64, ready: Int64, restarts: Int64 = 0, word: String = "Running") -> [String: Fact] {
            var facts: [String: Fact] = [
                "pods": .int(pods), "ready_pods": .int(ready), "restarts": .int(restarts), "reason": .string(""),
                "not_ready": .strings((ready..<pods).prefix(Self.nameLimit).map { "pod-\($0)" }),
            ]
            facts["ready"] = pods > 0 ? .bool(ready == pods) : nil
            facts["phase"] = pods > 0 ? .string(word) : nil
            facts["reason"] = .string(ready == pods ? "" : word)
            return facts
        }
        let named = self.wholeNumbers(self.cuts(in: conditions.filter { $0.contains("pods") })).filter { $0 >= 0 }
        var answers: [(text: String, facts: [String: Fact])] = []
        for pods in Set(named + [0, 1]).sorted() {
            for ready in Set([0, pods - 1, pods]).sorted() where ready >= 0 {
                answers.append(("\(ready) of \(pods) pods ready", facts(pods, ready: ready)))
            }
        }
        let restarts = self.cuts(in: conditions.filter { $0.contains("restarts") })
        for count in self.wholeNumbers(restarts) where count > 0 {
            answers.append(("\(count) restarts", facts(1, ready: 1, restarts: count)))
        }
        for word in self.words(in: conditions.filter { $0.contains(".phase") || $0.contains(".reason") }) {
            answers.append(("a pod that is '\(word)'", facts(1, ready: 0, word: word)))
        }
        return answers
    }

    private static func certificate(days: Int64, isTrusted: Bool) -> [String: Fact] {
        [
            "trusted": .bool(isTrusted), "days_left": .int(days),
            "not_after": .moment(Instant(milliseconds: days * 86_400_000)), "names": .strings([]),
            "subject": .string(""), "issuer": .string(""), "protocol": .string("TLSv1.3"),
        ]
    }

    /// Each number that the conditions name, and one below, above and between any two: all that comparisons can tell apart.
    private static func cuts(in conditions: [String]) -> [Double] {
        guard !conditions.isEmpty else {
            return [0]
        }
        var numbers: Set<Double> = [0]
        for condition in conditions {
            let parts = condition.split { !($0.isASCII && ($0.isNumber || $0 == ".")) }
            numbers.formUnion(parts.compactMap { Double($0) })
            numbers.formUnion(parts.filter { condition.contains("-\($0)") }.compactMap { Double($0).map { -$0 } })
        }
        let sorted = numbers.filter(\.isFinite).sorted()
        let between = zip(sorted, sorted.dropFirst()).map { ($0 + $1) / 2 }
        let ends = [sorted.first.map { $0 - 1 }, sorted.last.map { $0 + 1 }].compactMap { $0 }
        return (sorted + between + ends).sorted()
    }

    /// The whole numbers that tell apart what the conditions compare.
    static func numbers(in conditions: [String]) -> [Int64] {
        conditions.isEmpty ? [] : self.wholeNumbers(self.cuts(in: conditions))
    }

    private static func wholeNumbers(_ numbers: [Double]) -> [Int64] {
        let whole = numbers.compactMap { Int64(exactly: $0.rounded(.down)) }.filter { abs($0) < 1_000_000 }
        return Set(whole).sorted()
    }

    /// The texts in quotation marks.
    static func words(in conditions: [String]) -> [String] {
        var words: [String] = []
        for condition in conditions {
            for mark in ["'", "\""] as [Character] {
                let parts = condition.split(separator: mark, omittingEmptySubsequences: false)
                for word in stride(from: 1, to: parts.count - 1, by: 2).map({ String(parts[$0]) })
                where !words.contains(word) {
                    words.append(word)
                }
            }
        }
        return words
    }

    private static func stranger(to words: [String]) -> String {
        words.max { $0.utf8.count < $1.utf8.count }.map { "\($0)?" } ?? ""
    }
}
