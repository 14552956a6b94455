// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import SelfhealDaemon

@Suite struct FileStateTests {
    @Test func `an edit is read once, after it is complete`() {
        var files = FileState("a\t1\nb\t1")
        // The file is written in two steps.
        let states = ["a\t1\nb\t1", "a\t2\nb\t1", "a\t3\nb\t1", "a\t3\nb\t1"]
        let answers = states.map { files.hasSettled($0) }
        #expect(answers == [false, false, false, true])
        // The new text names another file.
        let later = "a\t3\nb\t1\nc\t7"
        files.adopt(later)
        let afterwards = (1...3).map { _ in files.hasSettled(later) }
        #expect(afterwards == [false, false, false])
    }

    @Test func `an edit while the files are read is read, too`() {
        var files = FileState("a\t1")
        let first = ["a\t2", "a\t2"].map { files.hasSettled($0) }
        files.adopt("a\t3")
        let second = ["a\t3", "a\t3"].map { files.hasSettled($0) }
        #expect([first, second] == [[false, true], [false, true]])
    }
}
