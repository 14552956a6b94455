// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
import Foundation
import SelfhealConfiguration
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// Tests against a mock of STS and of a bucket with Object Lock; `S3Tests` has a server check the signatures.
@Suite struct ManagedS3Tests {
    private final class Mock: Sendable {
        struct State {
            /// The tokens that were exchanged; the nth gave the access key `KEYn`.
            var tokens: [String] = []
            var requests: [String] = []
            var expiration = "2099-01-01T00:00:00Z"
            var expiredKey = "none"
            var deniedMethod = "none"
        }

        let state = Mutex(State())

        func start() throws -> ScriptedServer {
            try ScriptedServer { connection, _ in
                while let request = connection.request() {
                    let (status, body) = self.state.withLock { Self.answer(request, &$0) }
                    connection.answer(status, headers: ["ETag: \"1\""], body: body)
                }
            }
        }

        private static func answer(_ request: ScriptedConnection.Request, _ state: inout State) -> (String, String) {
            func error(_ code: String, _ message: String = "") -> (String, String) {
                ("400 Bad Request", "<Error><Code>\(code)</Code><Message>\(message)</Message></Error>")
            }
            let words = request.head[0].split(separator: " ").map(String.init)
            if words[1] == "/sts" {
                let token = request.text.components(separatedBy: "WebIdentityToken=").last ?? ""
                guard token != "stale-token", request.text.contains("RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fa&") else {
                    return error("InvalidIdentityToken", "cannot use \(token)")
                }
                state.tokens.append(token)
                let keys = "<AccessKeyId>KEY\(state.tokens.count)</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
                return (
                    "200 OK", "\(keys)<SessionToken>session</SessionToken><Expiration>\(state.expiration)</Expiration>"
                )
            }
            let authorization = request.header("authorization") ?? ""
            let key = String(authorization.drop { $0 != "=" }.dropFirst().prefix { $0 != "/" })
            state.requests.append("\(words[0]) \(key)")
            if key == state.expiredKey { return error("ExpiredToken") }
            if words[0] == state.deniedMethod { return error("AccessDenied") }
            if request.header("x-amz-security-token") != "session" || !authorization.contains("x-amz-security-token") {
                return error("InvalidAccessKeyId")
            }
            if words[0] == "PUT", request.header("content-md5") == nil { return error("InvalidRequest") }
            return ("200 OK", "<ListBucketResult><UploadId>1</UploadId></ListBucketResult>")
        }
    }

    private static func variables(_ server: ScriptedServer, _ project: Project) throws -> [String: String] {
        let url = "http://127.0.0.1:\(server.port)"
        return [
            "AWS_ENDPOINT_URL_S3": url, "AWS_ENDPOINT_URL_STS": "\(url)/sts", "AWS_ROLE_ARN": "arn:aws:iam::1:role/a",
            "AWS_WEB_IDENTITY_TOKEN_FILE": try Selfheal.write("first", "token", in: project.directory),
            "AWS_ACCESS_KEY_ID": "", "no_proxy": "*",
        ]
    }

    @Test func `keys from STS are reused until they expire, and then renewed with the current token`() async throws {
        let (mock, project) = (Mock(), try Project([:]))
        let server = try mock.start()
        defer { server.stop() }
        let variables = try Self.variables(server, project)
        let location = try BackupLocation("s3://backups/a", settings: BackupSettings(), environment: variables)
        _ = try await location.list()
        _ = try await location.list()
        _ = try Selfheal.write("second", "token", in: project.directory)
        mock.state.withLock { ($0.expiredKey, $0.expiration) = ("KEY1", "2020-01-01T00:00:00.000Z") }
        _ = try await location.list()
        _ = try await location.list()
        let state = mock.state.withLock { $0 }
        #expect(state.tokens == ["first", "second", "second"])
        #expect(state.requests == ["GET KEY1", "GET KEY1", "GET KEY1", "GET KEY2", "GET KEY3"])

        _ = try Selfheal.write("stale-token", "token", in: project.directory)
        let refused = try await Selfheal.run(["backup", "list", "s3://backups/a"], environment: variables)
        #expect(refused.status == 3 && refused.complaint.contains("InvalidIdentityToken"), "\(refused)")
        #expect(!refused.complaint.contains("stale-token"))
    }

    @Test func `a locked bucket takes a backup, and doctor tries each permission`() async throws {
        let mock = Mock()
        let server = try mock.start()
        defer { server.stop() }
        let project = try Project.withBackups(
            "storage: { type: s3, bucket: backups, endpoint: 'http://127.0.0.1:\(server.port)', key_file: key }"
        )
        let variables = try Self.variables(server, project)
        try await project.output("freeze", "--reason", "to create the store", environment: variables)
        try await project.output("backup", "create", environment: variables)
        #expect(mock.state.withLock { $0.requests.last } == "PUT KEY1")
        for (method, problem) in [("none", nil), ("PUT", "cannot write"), ("DELETE", "cannot delete")]
            as [(String, String?)]
        {
            mock.state.withLock { ($0.deniedMethod, $0.requests) = (method, []) }
            let doctor = try await Selfheal.run(project.arguments(["doctor"]), environment: variables)
            #expect(
                problem.map { doctor.output.contains("wrong: backup: \($0)") } ?? !doctor.output.contains("backup:"),
                "\(doctor)"
            )
            // An upload is aborted even after a failure.
            #expect(mock.state.withLock { $0.requests.last }?.hasPrefix("DELETE") == true)
        }
    }
}
