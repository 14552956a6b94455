// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Testing

@Suite struct PackagePinTests {
    @Test func `every resolved package is pinned to its version`() throws {
        let manifest = try Repository.file("Package.swift").text
        let pins = try Repository.file("Package.resolved").text
            .matches(of: /"location" : "https:\/\/github\.com\/([^"]+?)(?:\.git)?",[^}]*"version" : "([^"]+)"/)
        try #require(pins.count > 20)
        for pin in pins {
            let (repository, version) = (pin.1, pin.2)
            let isDirect = manifest.contains("/\(repository)\", exact: \"\(version)\"")
            let isIndirect = manifest.contains("(\"\(repository)\", \"\(version)\", ")
            #expect(isDirect || isIndirect, "add \(repository) \(version) to indirectPackages in Package.swift")
        }
    }
}
