// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
import Foundation
import RunVocabulary
import SelfhealConfiguration
import ServerFixtures
import TestSupport
import Testing

@Suite struct S3Tests {
    @Test(.enabled(if: S3Server.program != nil, "SeaweedFS is not installed; 'scripts/packages test' installs it"))
    func `backups are written to a bucket, listed, restored and pruned`() async throws {
        let server = try await S3Server()
        defer { server.stop() }
        let project = try Project.withBackups(
            "enabled: false, storage: { type: s3, bucket: backups, prefix: site/a, endpoint: '\(server.url)', "
                + "access_key: '${S3_ID}', secret_key: '${S3_SECRET}', key_file: key }"
        )
        let configured = ["S3_ID": "AK", "S3_SECRET": "SK", "no_proxy": "*"]
        try await project.output("freeze", "--reason", "to create the store", environment: configured)
        let small = try await project.output("backup", "create", environment: configured)
        // This makes the backup need two parts.
        let padding = Data(repeating: UInt8(ascii: "#"), count: 17 << 20)
        try padding.write(to: URL(fileURLWithPath: project.path("note.test.yaml")))
        let large = try await project.output("backup", "create", environment: configured)
        #expect(large.hasPrefix("s3://backups/site/a/selfheal-"))
        #expect(try await project.output("backup", "verify", small, environment: configured).contains("inner.yaml"))

        var variables = [
            "AWS_ACCESS_KEY_ID": "AK", "AWS_SECRET_ACCESS_KEY": "SK", "AWS_SESSION_TOKEN": "",
            "AWS_ENDPOINT_URL_S3": server.url, "no_proxy": "*",
        ]
        let options = [
            "--store", project.path("new"), "--files", project.path("new"), "--key-file", project.path("key"),
        ]
        #expect(try await Selfheal.run(["restore", "\(large).missing"] + options, environment: variables).status == 2)
        let restored = try await Selfheal.run(["restore", large] + options, environment: variables)
        #expect(restored.status == 0 && project.data("new/note.test.yaml") == padding, "\(restored)")

        #expect(try await server.put("backups/site/ab/selfheal-20200101T000000.000Z.backup"))
        let location = try BackupLocation("s3://backups/site/a", settings: BackupSettings(), environment: variables)
        try await location.checkBucket(timeout: .seconds(120))
        let listed = try await location.list()
        #expect(listed.map { location.path(of: $0.name) } == [small, large])
        try await location.delete(listed[0].name)
        #expect(try await location.list().map { location.path(of: $0.name) } == [large])

        variables["AWS_SECRET_ACCESS_KEY"] = "wrong-secret"
        let refused = try await Selfheal.run(["backup", "list", "s3://backups/site/a"], environment: variables)
        #expect(refused.status == 3 && refused.complaint.contains("SignatureDoesNotMatch"), "\(refused)")
        #expect(!refused.complaint.contains("wrong-secret"))
    }
}
