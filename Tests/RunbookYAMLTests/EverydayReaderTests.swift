// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import Testing

@testable import RunbookYAML

/// Whatever the quick reader takes, libyaml must read in the same way.
@Suite struct EverydayReaderTests {
    /// A little of all that it knows.
    private static let sample = """
        # a comment
        runbook: first_one
        title: It's "quoted" – sonst nichts
        empty:
        list:
        - a b
        - 'it''s'
        -
        - - x
          - y: 1
            z: [1, two, {a: b, c: "d, e"}]
        - k: v   # why
          m:
            - n
        steps:
          - id: s0
            run: { targets: kafka, command: ["sh", -c, 'x: y'], t: java.lang:type=Memory }
            script: |
              set -e

                echo "a # b"
              done
            message: >-
              one
              two

              three
            when: a && b == "c"

          - "q r": 5s
            last: http://x/y?z
        end: -1

        """

    private static func isTaken(_ text: String) -> Bool {
        YAMLDocument.everydayTree(of: SourceFile(path: "a", text: text), YAMLLimits()) != nil
    }

    @Test func `it takes what runbooks are written in`() {
        #expect(Self.isTaken(Self.sample))
        #expect(Self.isTaken("---\na: b\n"))
    }

    @Test(arguments: [
        "", "a: b", "a: &x b\n", "a: *x\n", "a: !!str b\n", "a: b\na: c\n", "<<: { a: b }\n", "a: b\n  c\n",
        "a: [b,\n  c]\n",
        "a:\tb\n", "a: b\r\n", "a: b: c\n", "a: 'b\n", "? a\n: b\n", "a: b\n---\nc: d\n", "%YAML 1.2\n---\na: b\n",
        "a: [b\n",
        "a: {port:80}\n", "a: >\n  b\n   c\n", "a: |2\n    b\n", "a: \"\\x41\"\n", "a: b\n c: d\n", "- a\nb: c\n",
        "a: b # c\rd: e\n", "# c\rd: e\na: b\n", "...\n",
    ])
    func `it leaves to libyaml what is rare or wrong`(text: String) {
        #expect(!Self.isTaken(text))
    }

    @Test func `it reads the same as libyaml, whatever character is added or taken away`() {
        let sample = Array(Self.sample.utf8)
        var taken = 0
        for index in sample.indices {
            for byte in [nil] + " \n:-#'\"[},|".utf8.map({ $0 }) {
                var changed = sample
                if let byte {
                    changed.insert(byte, at: index)
                } else {
                    changed.remove(at: index)
                }
                guard let file = SourceFile(path: "a", utf8: changed),
                    let tree = YAMLDocument.everydayTree(of: file, YAMLLimits())
                else {
                    continue
                }
                taken += 1
                // At the end of a document the quick reader gives up.
                let document = YAMLDocument.parse(SourceFile(path: "a", text: file.text + "...\n"))
                #expect(document.diagnostics == [], "\(file.text)")
                #expect(document.root == tree, "\(file.text)")
            }
        }
        #expect(taken > 1_000)
    }
}
