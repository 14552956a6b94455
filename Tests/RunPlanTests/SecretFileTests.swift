// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import Testing

@Suite struct SecretFileTests {
    @Test(arguments: [("a", "a", "a"), ("a\n", "a", "a"), ("a\r\n", "a", "a"), ("a\r\nb\n\n", "a", "a\r\nb\n")])
    func `a final line break is not part of the secret`(file: String, line: String, whole: String) throws {
        #expect(try SecretFile.text(of: Array(file.utf8), .firstLine) == line)
        #expect(try SecretFile.text(of: Array(file.utf8), .wholeFile) == whole)
    }

    @Test(arguments: [SecretFile.Extent.firstLine, .wholeFile])
    func `a secret is complete or refused`(extent: SecretFile.Extent) throws {
        let longest = [UInt8](repeating: 65, count: SecretFile.limit)
        #expect(try SecretFile.text(of: longest, extent).utf8.count == SecretFile.limit)
        #expect(throws: SecretFile.Problem.self) { try SecretFile.text(of: longest + [65], extent) }
        #expect(throws: SecretFile.Problem.self) { try SecretFile.text(of: [65, 0xFF], extent) }
    }
}
