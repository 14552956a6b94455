// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    @Suite struct DemoTests {
        @Test(arguments: ["quorum", "data"])
        func `the demo runs unattended and leaves nothing behind`(story: String) async throws {
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            let demo = try await Selfheal.run("lab", "demo", "--story", story, "--take-down", "--folder", directory)
            #expect(demo.status == 0, "\(demo)")
            #expect(demo.complaint.contains("healthy: one leader, 3 of 3 serving"))
            #expect(demo.output.contains("succeeded"))
            // The daemon detected the failure by itself, and an approver let the run start.
            #expect(demo.complaint.contains("is down") && demo.complaint.contains("started: the trigger has been true"))
            #expect(demo.complaint.firstMatch(of: /size\(|\.(filter|all|exists|map)\(/) == nil, "\(demo)")
            #expect(demo.complaint.contains("Approve the start: succeeded"))
            // Approvers and readers of the log are told what is wrong.
            #expect(demo.complaint.contains("Not serving: zk1, zk2, zk3."))
            let expected = story == "data" ? "ask again before any change." : "start zookeeper on zk2 and zk3."
            #expect(demo.complaint.contains("If you approve, Selfheal expects to \(expected)"), "\(demo)")
            #expect(!demo.complaint.contains("Affected hosts"))
            let holds = story == "data" ? "data lost" : "data intact"
            #expect(demo.complaint.contains("zk2, zk3: no answer, \(holds)"))
            #expect(!FileManager.default.fileExists(atPath: directory))
            _ = try await Selfheal.run("lab", "down", "--folder", directory)
        }
    }
}
