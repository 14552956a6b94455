// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    @Suite struct HostPrincipalTests {
        @Test func `a host certificate without principals is reported, and refused in a new project`() async throws {
            let host = try await ServiceHost(hasCertificate: true)
            defer { host.stop() }
            try #require(try await Selfheal.run("init", host.directory).status == 0)
            _ = try Selfheal.write("@cert-authority * \(host.text(of: "ca.pub"))", "known_hosts", in: host.directory)
            let strict = host.text(of: "selfheal.yaml")
                .replacing("# nodes:", with: "nodes: [{ name: web1, host: 127.0.0.1 }]")
                .replacing("# user: deploy", with: "user: \(NSUserName())\n  port: \(host.port.port)")
                .replacing("# identity_file: ~/.ssh/id_ed25519", with: "identity_file: user_key")
                .replacing("# known_hosts:", with: "known_hosts:")
            _ = try Selfheal.write(strict, "selfheal.yaml", in: host.directory)
            let refused = try await host.project.run("doctor", "--format", "json")
            #expect(refused.status == 1 && refused.output.contains("'require_host_principals' refuses"), "\(refused)")
            #expect(!host.text(of: "sshd.log").contains("Accepted publickey"))

            let lenient = strict.replacing("require_host_principals: true", with: "")
            _ = try Selfheal.write(lenient, "selfheal.yaml", in: host.directory)
            let warned = try await host.project.run("doctor", "--format", "json")
            #expect(warned.status == 0 && warned.output.contains("has no principals, so it is valid"), "\(warned)")
        }
    }
}
