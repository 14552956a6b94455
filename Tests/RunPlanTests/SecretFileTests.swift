// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import Testing

@Suite struct SecretFileTests {
    @Test(
        arguments: ["a b ", "a b \n", "\u{FEFF}a b \r\n", "a b \r\n", "\n \na b \n\t\n"],
        [SecretFile.Extent.oneLine, .anyLines]
    )
    func `a file with one line that is not blank gives that line`(file: String, extent: SecretFile.Extent) throws {
        #expect(try SecretFile.text(of: Array(file.utf8), extent) == "a b ")
    }

    @Test(arguments: ["a\nb", "a\r\nb\n\n", "\n", ""])
    func `any other file is kept whole, or refused where one line is required`(file: String) throws {
        #expect(Array(try SecretFile.text(of: Array(file.utf8), .anyLines).utf8) == Array(file.utf8))
        #expect(throws: SecretFile.Problem.self) { try SecretFile.text(of: Array(file.utf8), .oneLine) }
    }

    @Test(arguments: [SecretFile.Extent.oneLine, .anyLines])
    func `a secret is complete or refused`(extent: SecretFile.Extent) throws {
        let longest = [UInt8](repeating: 65, count: SecretFile.limit)
        #expect(try SecretFile.text(of: longest, extent).utf8.count == SecretFile.limit)
        #expect(throws: SecretFile.Problem.self) { try SecretFile.text(of: longest + [65], extent) }
        #expect(throws: SecretFile.Problem.self) { try SecretFile.text(of: [65, 0xFF], extent) }
    }
}
