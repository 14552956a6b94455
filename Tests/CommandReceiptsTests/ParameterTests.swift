// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Foundation
import TestSupport
import Testing

/// Tests that generated values arrive byte for byte through every supported shell.
///
/// Each shell gets ten thousand values, or a hundred thousand with `SELFHEAL_TORTURE` set. Most are passed as
/// arguments, many per program, and a few as variables and input.
@Suite struct ParameterTests {
    static let count = ProcessInfo.processInfo.environment["SELFHEAL_TORTURE"] == nil ? 10_000 : 100_000
    private static let pieces = [
        "'", "\"", "\\", "$", "`", "$(id)", "${IFS}", ";", "&&", "|", "\n", "\r", "\t", " ", "-", "--", "-n", "-rf",
        "~",
        "*", "?", "[a]", "{a,b}", "!", "#", "%", "%s", "%n", "=", "<", ">", "(", ")", "\\n", "\\0", "é", "日本", "🚑",
        "\u{202E}", "\u{7F}", "'\\''", "EOF", "$'\\x41'", "\\c", "--help", "/", ".",
    ]

    /// Generates a value from any byte except NUL, shell syntax, leading dashes, multibyte text and invalid UTF-8.
    private static func value(_ generator: inout TestSupport.SeededGenerator) -> [UInt8] {
        let length = Int.random(in: 0..<12, using: &generator)
        var bytes: [UInt8] = Int.random(in: 0..<4, using: &generator) == 0 ? [UInt8(ascii: "-")] : []
        for _ in 0..<length {
            if Bool.random(using: &generator) {
                bytes += pieces[Int.random(in: 0..<self.pieces.count, using: &generator)].utf8
            } else {
                bytes.append(UInt8.random(in: 1...255, using: &generator))
            }
        }
        return bytes
    }

    @Test(arguments: ["sh", "dash", "bash", "busybox sh"])
    func `generated words arrive byte for byte`(shell: String) async throws {
        var generator = TestSupport.SeededGenerator(seed: 20_261_121)
        let batch = 2_000
        for _ in 0..<(Self.count / batch) {
            let values = (0..<batch).map { _ in Self.value(&generator) }
            var program = PlainProgram(
                ["sh", "-c", "printf '%s\\0' \"$@\"; printf '%s\\0' \"$LAST\"; exec cat", "sh"]
                    + values.map { ShellWord(bytes: $0) },
                timeout: .seconds(600)
            )
            program.environment = [ReceiptCommand.Variable(name: "LAST", value: ShellWord(bytes: values[0]))]
            program.standardInput = values[1] + [0] + values[2]
            let nonce = "n0ncen0ncen0ncen0nce"
            var parser = PlainAnswerParser(nonce: nonce, outputLimit: 1 << 20)
            parser.consume(try await Self.run(program.script(nonce: nonce), through: shell), from: .standardOutput)
            let output = parser.standardOutput.head
            let expected = values + [values[0]]
            #expect(output == Array(expected.map { $0 + [0] }.joined()) + values[1] + [0] + values[2])
        }
    }

    private static func run(_ script: RemoteScript, through shell: String) async throws -> [UInt8] {
        let directory = FileManager.default.temporaryDirectory.appending(path: "selfheal-words-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        // The shell under test is both the login shell and the one that reads the program.
        let words = shell.split(separator: " ").map(String.init)
        let link = directory.appending(path: "sh")
        let program = try #require(
            ["/bin", "/usr/bin"].map { "\($0)/\(words[0])" }.first { FileManager.default.isExecutableFile(atPath: $0) }
        )
        try FileManager.default.createSymbolicLink(atPath: link.path, withDestinationPath: program)
        let input = directory.appending(path: "in")
        let output = directory.appending(path: "out")
        try Data(script.standardInput).write(to: input)
        let line =
            "PATH=\(directory.path):/usr/bin:/bin; export PATH; \(script.commandLine) <\(input.path) >\(output.path) 2>/dev/null"
        let status = try await runProgram("/bin/sh", ["-c", line])
        #expect(status == 0)
        return Array(try Data(contentsOf: output))
    }
}
