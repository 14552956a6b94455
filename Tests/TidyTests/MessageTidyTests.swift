// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// Tests that rewording a message cannot change a decision.
@Suite struct MessageTidyTests {
    // Adapters are exempt, because they read the messages of other programs.
    @Test func `no code searches a message for literal words`() throws {
        let search = /(?i:message|reason|problem|summary|help)\??\.(contains|hasPrefix|hasSuffix)\("[ ']*[A-Za-z]/
        for file in try Repository.swiftFiles(under: "Sources") where !file.path.hasPrefix("Sources/Adapters/") {
            for (number, line) in file.lines where line.contains("(\"") && line.contains(search) {
                Issue.record("\(file.path):\(number): use a type, such as Diagnostic.Cause or ProblemPhrase")
            }
        }
    }
}
