// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ServerFixtures
import TestSupport
import Testing

@Suite struct RemoteBackupTests {
    @Test func `a backup without a key is sent to a bucket only on request`() async throws {
        let server = try ClosedPort()
        let project = try Project(["selfheal.yaml": "cluster: {}"])
        #expect(try await project.run("freeze", "--reason", "a store to back up").status == 0)
        let variables = [
            "AWS_ACCESS_KEY_ID": "AK", "AWS_SECRET_ACCESS_KEY": "SK",
            "AWS_ENDPOINT_URL": "http://127.0.0.1:\(server.port)",
        ]
        let words = ["backup", "create", "--to", "s3://backups/a"]
        let refused = try await Selfheal.run(project.arguments(words), environment: variables)
        #expect(refused.status == 2 && refused.complaint.contains("--key-file"), "\(refused)")
        let sent = try await Selfheal.run(project.arguments(words + ["--no-encryption"]), environment: variables)
        #expect(sent.status == 3 && sent.complaint.contains("127.0.0.1"), "\(sent)")
    }
}
