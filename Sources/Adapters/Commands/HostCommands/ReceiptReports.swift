// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import RunActions
import RunPlan
import Synchronization

/// A thread-safe wrapper of the parser, for the transport's callbacks.
final class ParserBox: Sendable {
    private let parser: Mutex<ReceiptAnswerParser>

    init(nonce: String, outputLimit: Int) {
        self.parser = Mutex(ReceiptAnswerParser(nonce: nonce, outputLimit: outputLimit))
    }

    var haveGroupsChanged: Bool { self.parser.withLock { $0.haveGroupsChanged } }

    func consume(_ bytes: [UInt8]) -> [ReceiptAnswerParser.Event] {
        self.parser.withLock { $0.consume(bytes) }
    }

    func finish(exitStatus: Int32?) -> ReceiptReport {
        self.parser.withLock { $0.finish(exitStatus: exitStatus) }
    }
}

package enum Nonce {
    /// An alphabet of 32 characters, so that each takes five bits.
    private static let letters = Array("abcdefghijkmnpqrstuvwxyz23456789".utf8)
    private static let length = 32
    private static let lettersOfWord = 8

    /// Returns 160 random bits, so that a command's output cannot imitate the wrapper's.
    package static func fresh() -> String {
        var generator = SystemRandomNumberGenerator()
        return String(unsafeUninitializedCapacity: Self.length) { text in
            for start in stride(from: 0, to: Self.length, by: Self.lettersOfWord) {
                // Each call to the generator is a system call, so use all bits of a word.
                var word = generator.next()
                for index in start..<(start + Self.lettersOfWord) {
                    text[index] = Self.letters[Int(word & 31)]
                    word >>= 5
                }
            }
            return Self.length
        }
    }
}

extension ReceiptReport {
    /// Whether the answer leaves the outcome open, and another query may determine it.
    var isUndecided: Bool {
        switch self.answer {
        case .running, .doubt(.unreadable): true
        default: false
        }
    }
}

extension CommandReport {
    init(_ report: ReceiptReport) {
        let ending: Ending =
            switch report.answer {
            case .done(let ending):
                switch ending.cause {
                case .exited: .exited(status: Int(ending.status))
                case .timedOut: .timedOut
                case .stopped: .stopped
                }
            case .never: .notSent(reason: "it never started, and can no longer start")
            case .refused(let refusal): .notSent(reason: "\(refusal)")
            case .doubt(let doubt): .inDoubt(reason: "\(doubt)", mayStillRun: doubt.mayStillBeRunning)
            case .running: .inDoubt(reason: "it is still running")
            case .opened, .swept, .stored: .inDoubt(reason: "the host sent an unexpected response")
            }
        self.init(
            ending,
            standardOutput: report.standardOutput.text,
            standardError: report.standardError.text,
            isOutputCut: report.standardOutput.isTruncated || report.standardError.isTruncated
        )
        self.printedBytes = report.standardOutput.printedBytes(with: report.standardError)
        self.nonUTF8 = report.standardOutput.nonUTF8(with: report.standardError)
        if case .doubt(.restarted) = report.answer {
            self.hasHostRebooted = true
        }
    }
}

extension CommandReport {
    static func inDoubtAfterStop(_ reason: String) -> CommandReport {
        CommandReport(.inDoubt(reason: "it was signalled to stop, but its exit could not be confirmed: \(reason)"))
    }
}

extension CommandReport.Ending {
    var doubt: String? {
        if case .inDoubt(let reason, _) = self { reason } else { nil }
    }
}

extension ReceiptDoubt {
    /// Whether the command may still be running, or may yet begin.
    var mayStillBeRunning: Bool {
        switch self {
        // A reboot ends all processes, and an unrecorded end means that none is left.
        case .restarted, .endNotRecorded: false
        case .anotherStore, .receiptVanished, .notConfirmedGone, .damaged, .maybeSwept, .unreadable: true
        }
    }
}

extension ReceiptCommandRunner {
    /// The timeouts for waiting on hosts.
    package struct RetrySettings: Sendable {
        /// The time beyond the command's own timeout that the host may take to answer, including connecting.
        package var slack = Duration.seconds(20)
        /// The time that a local command may take to start.
        ///
        /// Beyond it something is hung, such as a mount whose server is gone.
        package var start = Duration.seconds(10)
        /// How long to try to stop a command before it is reported as in doubt.
        package var stop = Duration.seconds(60)

        package init() {}
    }
}

/// Exponential backoff for polling an unreachable host.
struct Backoff {
    private var next = Duration.milliseconds(250)
    private let longest: Duration

    init(longest: Duration) {
        self.longest = longest
    }

    /// Sleeps for the next delay, and returns `false` if the task was cancelled.
    mutating func rest() async -> Bool {
        defer { self.next = min(self.next * 2, self.longest) }
        return (try? await Task.sleep(for: min(self.next, self.longest))) != nil
    }
}

extension ReceiptOutput {
    /// The output as text, with a marker where it was truncated.
    ///
    /// A character that was split by the truncation is dropped.
    var text: String {
        guard self.isTruncated else {
            return String(decoding: self.head, as: UTF8.self)
        }
        let head = self.head.droppingCutCharacter
        let tail = self.tail.drop { $0 & 0b1100_0000 == 0b1000_0000 }
        return String(decoding: head, as: UTF8.self) + CommandReport.gap + String(decoding: tail, as: UTF8.self)
    }

    /// Returns the names of a command's streams that are not UTF-8, given its error output.
    func nonUTF8(with errors: ReceiptOutput) -> [String]? {
        OutputText.nonUTF8(among: ["stdout": self.head, "stderr": errors.head])
    }

    /// Returns the size of both streams of a command, or `nil` if neither was truncated or a size is unknown.
    func printedBytes(with other: ReceiptOutput) -> Int? {
        guard self.isTruncated || other.isTruncated, let size = self.size, let otherSize = other.size else {
            return nil
        }
        return size + otherSize
    }
}

extension [UInt8] {
    /// The bytes without a trailing partial character.
    var droppingCutCharacter: ArraySlice<UInt8> {
        guard let start = self.suffix(4).lastIndex(where: { $0 & 0b1100_0000 != 0b1000_0000 }) else {
            return self[...]
        }
        let length =
            switch self[start] {
            case 0b1100_0000...0b1101_1111: 2
            case 0b1110_0000...0b1110_1111: 3
            case 0b1111_0000...0b1111_0111: 4
            default: 1
            }
        return start + length > self.count ? self[..<start] : self[...]
    }
}
