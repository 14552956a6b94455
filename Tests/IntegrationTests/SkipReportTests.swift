// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

@Suite struct SkipReportTests {
    @Test(
        arguments: [
            ("✔ Test \"a skipped step is reported\" passed after 0.1 seconds.", 0),
            ("➜ Test \"the limit of the process is really raised\" skipped: \"nothing to raise\"", 0),
            ("➜ Suite TansuTests skipped: \"scripts/packages test installs the broker\"", 1),
            ("➜ Test \"a full disk\" was cancelled after 0.1 seconds: \"this root may not mount\"", 1),
        ] as [(String, Int32)]
    )
    func `only a listed skip passes`(line: String, status: Int32) async throws {
        let project = try Project(["tests.log": line])
        let script = "\(Selfheal.repository)/scripts/report-skips"
        let report = try await Running(["\(project.directory)/tests.log"], program: script).end()
        #expect(report.status == status, "\(report)")
    }
}
