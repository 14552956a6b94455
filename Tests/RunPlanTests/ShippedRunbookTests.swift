// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunPlan
import RunVocabulary
import Testing

@Suite struct ShippedRunbookTests {
    static let directory = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../runbooks")
        .standardizedFileURL

    static let names: [String] = {
        let all = (try? FileManager.default.subpathsOfDirectory(atPath: directory.path())) ?? []
        return all.filter { $0.hasSuffix(".yaml") && !$0.hasSuffix(".test.yaml") }.sorted()
    }()

    @Test func `shipped runbooks are found`() {
        #expect(!Self.names.isEmpty)
    }

    @Test(arguments: [
        "zookeeper_quorum_loss", "cascade_failure", "kraft_quorum_loss", "restart_service", "multi_dc_failover",
        "multi_dc_failback",
    ])
    func `a recovery has few list expressions, and short lines`(name: String) throws {
        let text = try String(contentsOf: Self.directory.appending(path: "\(name).yaml"), encoding: .utf8)
        #expect(text.matches(of: /\.(filter|map|exists|exists_one|all|sortBy)\(/).count <= 10)
        #expect(text.split(separator: "\n").filter { $0.count > 120 } == [])
    }

    @Test(arguments: Self.names)
    func `a shipped runbook has no diagnostics, and its plan round-trips through JSON`(name: String) throws {
        let text = try String(contentsOf: Self.directory.appending(path: name), encoding: .utf8)
        let plan = try plan(of: text, path: name)
        #expect(plan.runbook == name.dropLast(".yaml".count))
        let read = try JSONDecoding.decode(Plan.self, from: try JSONEncoding.encode(plan))
        #expect(read == plan)
        #expect(read.digest == plan.digest)
    }
}
