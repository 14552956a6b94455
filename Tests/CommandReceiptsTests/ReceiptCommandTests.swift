// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Testing

/// Tests the commands that are rejected before anything is sent.
@Suite struct ReceiptCommandTests {
    private func code(_ change: (inout ReceiptCommand) -> Void) throws -> ReceiptError.Code? {
        var command = ReceiptCommand(id: try ReceiptID("run-1.step"), words: ["true"], budget: .seconds(1))
        change(&command)
        let wrapper = try ReceiptWrapper(
            store: ReceiptStore(),
            term: 1,
            nonce: "0123456789abcdef",
            incarnation: nil
        )
        do {
            _ = try wrapper.start(command)
            return nil
        } catch {
            return error.code
        }
    }

    @Test(arguments: ["run-1.step", "a", "A_b.c-9", String(repeating: "x", count: 120)])
    func `valid directory names are accepted as receipt ids`(name: String) throws {
        #expect(try ReceiptID(name).text == name)
    }

    @Test(arguments: ["", ".", "..", ".terms", "-n", "a/b", "a b", "é", "a\n", String(repeating: "x", count: 121)])
    func `ambiguous receipt ids are refused`(name: String) {
        #expect(throws: ReceiptError.self) { try ReceiptID(name) }
    }

    @Test func `a valid command is accepted`() throws {
        #expect(try self.code { _ in } == nil)
    }

    @Test func `values that cannot be passed to a process are refused with their location`() throws {
        #expect(try self.code { $0.words = [] } == .malformedName)
        #expect(try self.code { $0.words = [""] } == .malformedName)
        #expect(try self.code { $0.words = ["-rf"] } == .malformedName)
        #expect(try self.code { $0.words.append(ShellWord(bytes: [65, 0])) } == .containsNUL)
        let long = ShellWord(bytes: Array(repeating: 65, count: ReceiptCommand.Limits.word + 1))
        #expect(try self.code { $0.words.append(long) } == .tooLarge)
        let longest = ShellWord(bytes: Array(repeating: 65, count: ReceiptCommand.Limits.word))
        #expect(try self.code { $0.words.append(longest) } == nil)
        #expect(try self.code { $0.words += Array(repeating: longest, count: 9) } == .tooLarge)
        #expect(try self.code { $0.workingDirectory = "tmp" } == .malformedName)
        #expect(
            try self.code { $0.standardInput = Array(repeating: 0, count: ReceiptCommand.Limits.standardInput + 1) }
                == .tooLarge
        )
    }

    @Test(arguments: ["", "1A", "A-B", "A=B", "é", "A B"])
    func `invalid variable names are refused`(name: String) throws {
        #expect(
            try self.code { $0.environment = [ReceiptCommand.Variable(name: name, value: "")] } == .malformedName
        )
    }

    @Test(arguments: ["PPID", "UID", "RANDOM", "IFS", "SELFHEAL_RUN", "h_e", "_"])
    func `variable names that the shell reserves are refused`(name: String) throws {
        #expect(try self.code { $0.environment = [ReceiptCommand.Variable(name: name, value: "")] } == .ownedByShell)
    }

    @Test func `out-of-range values are refused`() throws {
        #expect(try self.code { $0.budget = .seconds(31 * 86_400) } == .outOfRange)
        #expect(try self.code { $0.grace = .seconds(-1) } == .outOfRange)
        #expect(try self.code { $0.outputLimit = -1 } == .outOfRange)
        #expect(try self.code { $0.outputLimit = ReceiptCommand.Limits.outputPerStream } == nil)
    }

    @Test(arguments: ["", "/", "..", "a/../b", "~/x", "-x"])
    func `unsafe receipt directories are refused`(directory: String) {
        #expect(throws: ReceiptError.self) { try ReceiptStore(directory: directory) }
    }

    @Test(arguments: ["", "short", "with space 0123456", "0123456789abcde\n"])
    func `a guessable or ambiguous nonce is refused`(nonce: String) {
        #expect(throws: ReceiptError.self) {
            try ReceiptWrapper(store: ReceiptStore(), term: 1, nonce: nonce, incarnation: nil)
        }
    }

    @Test func `a term too large for shell arithmetic is refused`() {
        #expect(throws: ReceiptError.self) {
            try ReceiptWrapper(store: ReceiptStore(), term: 1 << 63, nonce: "0123456789abcdef", incarnation: nil)
        }
    }

    @Test func `the command line is the same for every command and holds no value`() throws {
        let wrapper = try ReceiptWrapper(store: ReceiptStore(), term: 1, nonce: "0123456789abcdef", incarnation: nil)
        let script = try wrapper.start(
            ReceiptCommand(id: ReceiptID("x"), words: ["echo", "it's secret"], budget: .seconds(1))
        )
        #expect(script.commandLine == #"exec sh -c 'eval "$(cat)"' selfheal"#)
        #expect(script.commandLine == wrapper.open().commandLine)
    }
}
