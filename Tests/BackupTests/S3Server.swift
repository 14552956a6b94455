// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport

/// A real SeaweedFS with its S3 gateway on loopback ports, and the bucket `backups`.
final class S3Server {
    /// The program, from the `PATH` or from where `scripts/packages test` installs it.
    static let program: String? = {
        let path = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map(String.init)
        return (path + ["\(Selfheal.repository)/.build/seaweedfs/bin"]).map { "\($0)/weed" }
            .first(where: FileManager.default.isExecutableFile)
    }()

    private static let services = ["s3", "master", "volume", "filer"]

    private let project: Project
    private let ports: [ClosedPort]
    private var process: TestProcess?

    var url: String { "http://127.0.0.1:\(self.ports[0].port)" }

    /// Starts the server, which accepts the access key `AK` with the secret key `SK`.
    init() async throws {
        let identity = #"{"name":"t","credentials":[{"accessKey":"AK","secretKey":"SK"}],"actions":["Admin"]}"#
        self.project = try Project(["s3.json": #"{"identities":[\#(identity)]}"#])
        let names = Self.services.flatMap { ["-\($0).port", "-\($0).port.grpc"] }
        self.ports = try names.map { _ in try ClosedPort() }
        let directory = self.project.directory
        let options = [
            "-logdir=\(directory)", "server", "-dir=\(directory)", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
            "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=20", "-s3",
            "-s3.config=\(directory)/s3.json", "-s3.port.iceberg=0", "-s3.localSocket=\(directory)/s3.sock",
            "-filer.localSocket=\(directory)/filer.sock",
            // Otherwise the first upload waits 15 seconds for an election.
            "-master.peers=none",
        ]
        self.process = try TestProcess(
            Self.program ?? "weed",
            options + zip(names, self.ports).map { "\($0)=\($1.port)" }
        )
        try await waitUntil("SeaweedFS to create the bucket") { try await self.put("backups") }
    }

    deinit {
        self.stop()
    }

    /// Creates a bucket or an empty object.
    func put(_ path: String) async throws -> Bool {
        let options = ["-fs", "--noproxy", "*", "-m", "20", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", "AK:SK"]
        return try await runProgram("/usr/bin/curl", options + ["-X", "PUT", "\(self.url)/\(path)"]) == 0
    }

    func stop() {
        if let process = self.process.take() {
            process.stop()
            for (index, service) in Self.services.enumerated() {
                unlink("/tmp/seaweedfs-\(service)-grpc-\(self.ports[2 * index + 1].port).sock")
            }
        }
    }
}
