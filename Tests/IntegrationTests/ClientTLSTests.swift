// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Calls a server by its address, whose certificate has another name, and which demands a client certificate.
@Suite struct ClientTLSTests {
    private static let keys = "ca_file: shop.pem, certificate: me.pem, key: me.key, server_name: shop.example.com"

    /// Answers 200 to everything, and prints the server name, the `Host` header and the path.
    private static let program = """
        import http.server, ssl, sys
        directory, port = sys.argv[1], int(sys.argv[2])
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                sys.stdout.write(f"{self.connection.sni} {self.headers['Host']} {self.path}\\n")
                sys.stdout.flush()
                body = b'{"data": {}, "ListBucketResult": "<ListBucketResult>"}'
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)
            do_POST = do_GET
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(directory + "/shop.pem", directory + "/shop.key")
        context.load_verify_locations(directory + "/me.pem")
        context.verify_mode = ssl.CERT_REQUIRED
        context.sni_callback = lambda connection, name, _: setattr(connection, "sni", name)
        server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        print("ready", flush=True)
        server.serve_forever()
        """

    /// Runs the server while `work` runs, and returns what it printed.
    private static func serving(
        names: String = "DNS:shop.example.com",
        _ work: (Project, _ port: UInt16) async throws -> Void
    ) async throws -> String {
        let (project, port) = (try Project(["token": "t"]), try ClosedPort())
        defer { withExtendedLifetime((project, port)) {} }
        for name in ["shop", "me"] {
            let words =
                "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=\(name) "
                + "-addext subjectAltName=\(names) -keyout \(project.directory)/\(name).key -out \(project.directory)/\(name).pem"
            try #require(try await runProgram("/usr/bin/openssl", words.split(separator: " ").map(String.init)) == 0)
        }
        let server = try Running(["-c", self.program, project.directory, "\(port.port)"], program: "/usr/bin/python3")
        defer { server.signal(SIGKILL) }
        try await server.writes("ready")
        try await work(project, port.port)
        server.signal(SIGKILL)
        return try await server.end().output
    }

    private static func run(_ words: [String], in project: Project, _ settings: String) async throws -> Selfheal.Outcome
    {
        let cluster = "cluster: { name: shop, nodes: [{ name: web1, host: 127.0.0.1, monitors: [] }] }"
        _ = try Selfheal.write("\(cluster)\n\(settings)\n", "selfheal.yaml", in: project.directory)
        return try await Selfheal.run(project.arguments(words), environment: ["no_proxy": "*", "SECRET": "secret"])
    }

    private static func probe(_ port: UInt16, in project: Project, _ keys: String) async throws -> String {
        let words = ["probe", "http", "web1", "--port", "\(port)", "--path", "/health", "--format", "json"]
        return try await self.run(words, in: project, "endpoints: [{ url: 'https://*:\(port)', \(keys) }]").description
    }

    @Test func `every section that names a server takes the same TLS keys`() async throws {
        var host = ""
        let seen = try await Self.serving { project, port in
            host = "127.0.0.1:\(port)"
            let settings = """
                endpoints: [{ url: "https://*:\(port)", \(Self.keys) }]
                notifications: { channels: { hook: { kind: webhook, url: "https://\(host)/hook", \(Self.keys) } } }
                kubernetes: { url: "https://\(host)/kubernetes", \(Self.keys) }
                consul: { url: "https://\(host)/consul", \(Self.keys) }
                vault: { url: "https://\(host)/vault", token: "${SECRET}", \(Self.keys) }
                disaster_recovery:
                  backup:
                    storage: { type: s3, bucket: bucket, endpoint: "https://\(host)", access_key: id,
                      secret_key: "${SECRET}", encryption: false, \(Self.keys) }
                """
            let runbook = """
                runbook: call
                targets: { web: { nodes: [web1] } }
                steps:
                  - { id: probe, probe: { targets: web, http: { port: \(port), path: /probe } } }
                  - { id: request, request: { url: "https://\(host)/request" } }
                  - { id: pods, probe: { kubernetes: { namespace: shop, pod: web } } }
                  - { id: tell, notify: { channels: [hook], message: done } }
                """
            _ = try Selfheal.write(runbook, "call.yaml", in: project.directory)
            let run = try await Self.run(["run", "call.yaml"], in: project, settings)
            #expect(run.status == 0, "\(run)")
            _ = try await Self.run(["doctor"], in: project, settings)
        }
        for path in ["/probe", "/request", "/kubernetes/", "/hook", "/consul/v1/", "/vault/v1/", "/bucket/"] {
            #expect(seen.contains("shop.example.com \(host) \(path)"), "\(seen)")
        }
    }

    @Test func `a Host header names the certificate, and a wrong name or a missing certificate fails`() async throws {
        let seen = try await Self.serving { project, port in
            let keys = "ca_file: shop.pem, certificate: me.pem, key: me.key"
            _ = try await Self.probe(port, in: project, "\(keys), headers: { Host: shop.example.com }")
            for (more, problem) in [
                ("server_name: other.example.com", "failed certificate verification"),
                ("headers: { Host: other.example.com }", "other.example.com"),
                ("server_name: 'https://shop.example.com'", "'server_name' is not a valid name"),
            ] {
                let output = try await Self.probe(port, in: project, "\(keys), \(more)")
                #expect(output.contains(problem), "\(output)")
            }
            let anonymous = try await Self.probe(port, in: project, "ca_file: shop.pem, server_name: shop.example.com")
            #expect(!anonymous.contains("\"status\""), "\(anonymous)")
        }
        #expect(seen == "ready\nshop.example.com shop.example.com /health\n")
    }

    @Test func `with a Host header, a certificate for the URL's host is still accepted`() async throws {
        let seen = try await Self.serving(names: "IP:127.0.0.1") { project, port in
            let keys = "ca_file: shop.pem, certificate: me.pem, key: me.key, headers: { Host: shop.example.com }"
            _ = try await Self.probe(port, in: project, keys)
        }
        #expect(seen == "ready\nNone shop.example.com /health\n")
    }
}
