// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

extension Site {
    /// Creates `NAME.pem` and `NAME.key` with OpenSSL; without an issuer, the certificate is an authority.
    func certify(_ name: String, by issuer: String? = nil, names: String = "IP:127.0.0.1", days: Int = 90) async throws
    {
        let signing = issuer.map {
            [
                "-CA", self.file("\($0).pem"), "-CAkey", self.file("\($0).key"), "-addext", "subjectAltName=\(names)",
                "-addext", "basicConstraints=CA:FALSE",
            ]
        }
        let words = [
            "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj", "/CN=\(name)",
            "-days", "\(days)", "-out", self.file("\(name).pem"), "-keyout", self.file("\(name).key"),
        ]
        let made = try await Running(words + (signing ?? []), program: "/usr/bin/openssl").end()
        try #require(made.status == 0, "\(made)")
    }

    func file(_ name: String) -> String {
        "\(self.project.directory)/\(name)"
    }

    var secureAddress: String { "https://127.0.0.1:\(self.port)" }

    /// Requests a path over HTTPS with curl, which prints the headers and the body.
    func curl(_ path: String, as holder: String? = nil, _ options: String...) async throws -> Selfheal.Outcome {
        let identity = holder.map { ["--cert", self.file("\($0).pem"), "--key", self.file("\($0).key")] } ?? []
        let words = ["--silent", "--show-error", "--include", "--noproxy", "*", "--cacert", self.file("ca.pem")]
        return try await Running(words + identity + options + [self.secureAddress + path], program: "/usr/bin/curl")
            .end()
    }

    /// Stops the daemon, and returns the records of its audit log.
    func auditRecords(after daemon: Running) async throws -> [JSON] {
        daemon.signal(SIGTERM)
        _ = try await daemon.end()
        return try await self.project.run("audit", "export").output.split(separator: "\n").compactMap {
            try JSON(parsing: String($0))["record"]
        }
    }
}
