// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import LabBrokers
import Probes
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import Testing

@testable import LiveProbes

/// Tests brokers behind a proxy that requires TLS, a password or both, as real listeners do.
///
/// The proxy is written in another language with its own digests, so it does not share our bugs.
@Suite(.timeLimit(.minutes(10))) struct SecuredBrokerTests {
    private static let door = #"""
        import base64, hashlib, hmac, json, os, socket, ssl, struct, sys, threading
        wish = json.loads(sys.argv[1])
        name = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}.get(wish["mechanism"])
        salt = os.urandom(16)  # one per user, as in Kafka, so that the probe derives its keys once
        def exactly(s, count):
            data = b""
            while len(data) < count:
                more = s.recv(count - len(data))
                if not more: raise EOFError
                data += more
            return data
        def frame(s): return exactly(s, struct.unpack(">i", exactly(s, 4))[0])
        def send(s, data): s.sendall(struct.pack(">i", len(data)) + data)
        def prove(state, said):
            if wish["mechanism"] == "OAUTHBEARER":
                # As in Kafka, a refusal is a challenge, which the client acknowledges.
                if said == b"\x01": return False, b""
                if said == ("n,,\x01auth=Bearer %s\x01\x01" % wish["password"]).encode(): return True, b""
                return None, b'{"status":"invalid_token","token":"%s"}' % said[16:-2]
            if name is None:
                return said == ("\0%s\0%s" % (wish["user"], wish["password"])).encode(), b""
            if "first" not in state:
                state["first"] = said.decode()[3:]
                user, nonce = [part[2:] for part in state["first"].split(",")]
                state["user"], state["salt"] = user, salt
                state["second"] = "r=%s%s,s=%s,i=%d" % (
                    nonce, "theirs", base64.b64encode(state["salt"]).decode(), wish["iterations"])
                return None, state["second"].encode()
            end, proof = said.decode().rsplit(",p=", 1)
            salted = hashlib.pbkdf2_hmac(name, wish["password"].encode(), state["salt"], wish["iterations"])
            code = lambda key, text: hmac.new(key, text, name).digest()
            client = code(salted, b"Client Key")
            everything = ",".join([state["first"], state["second"], end]).encode()
            expected = bytes(a ^ b for a, b in zip(client, code(hashlib.new(name, client).digest(), everything)))
            known = state["user"] == wish["user"] and base64.b64decode(proof) == expected
            return known or wish["forged"], b"v=" + base64.b64encode(code(code(salted, b"Server Key"), everything))
        def serve(s, target):
            up = socket.create_connection(("127.0.0.1", target))
            try:
                if wish["certificate"]: s = context.wrap_socket(s, server_side=True)
                state, inside = {}, not wish["mechanism"]
                while not inside:
                    asked = frame(s)
                    api, version, number, length = struct.unpack(">hhih", asked[:10])
                    body, head = asked[10 + length:], struct.pack(">i", number)
                    if api == 18:
                        send(up, asked)
                        send(s, frame(up))
                    elif api == 17:
                        wanted = body[2:].decode()
                        word = wish["mechanism"].encode()
                        send(s, head + struct.pack(">hih", 0 if wanted == wish["mechanism"] else 33, 1, len(word)) + word)
                    elif api == 36:
                        # The second version has short lengths, one too large, and tags.
                        said = body[2:-1] if version >= 2 else body[4:]
                        if version >= 2 and body[1] & 0x80: said = body[3:-1]
                        inside, answer = prove(state, said)
                        error, words = (58, b"no such user, or another password") if inside is False else (0, b"")
                        if version >= 2:
                            length = len(answer) + 1
                            short = bytes([length]) if length < 128 else bytes([length & 127 | 128, length >> 7])
                            text = bytes([len(words) + 1]) + words
                            send(s, head + b"\0" + struct.pack(">h", error) + text + short + answer + b"\0" * 9)
                        else:
                            text = struct.pack(">h", len(words)) + words
                            send(s, head + struct.pack(">h", error) + text + struct.pack(">i", len(answer)) + answer + b"\0" * 8)
                        if inside is False: return
                    else:
                        return
                while True:
                    send(up, frame(s))
                    send(s, frame(up))
            except (OSError, EOFError, struct.error):
                pass
            finally:
                up.close()
                s.close()
        if wish["certificate"]:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(wish["certificate"], wish["key"])
            if wish["authorities"]:
                context.verify_mode = ssl.CERT_REQUIRED
                context.load_verify_locations(wish["authorities"])
        def listen(server, target):
            while True: threading.Thread(target=serve, args=(server.accept()[0], target), daemon=True).start()
        # The test waits for the last port, so the ports open in order.
        servers = [(socket.create_server(("127.0.0.1", port)), target) for port, target in wish["places"]]
        for pair in servers[1:]: threading.Thread(target=listen, args=pair, daemon=True).start()
        listen(*servers[0])
        """#

    private struct BrokerOptions: Encodable {
        var places: [[UInt16]] = []
        var mechanism = ""
        var user = "selfheal"
        var password = "pen,cil=ä"
        var iterations = 4_096
        /// Whether the proxy accepts every login without knowing the password.
        var forged = false
        var certificate = ""
        var key = ""
        var authorities = ""
    }

    /// Starts two brokers behind proxies, and probes both once.
    private static func healthCheck(
        _ wish: BrokerOptions,
        _ access: RunPlan.KafkaAccess,
        sasl: ClosedRange<Int16> = 0...2
    ) async throws -> [[String: Fact]] {
        var scene = ScriptedCluster(alive: [1, 2], controller: 1)
        scene.topics["orders"] = [.init(leader: 1, replicas: [1, 2], inSync: [1])]
        let stage = try ScriptedBroker(scene, brokers: [1, 2])
        defer { stage.stop() }
        var wish = wish
        for id in [1, 2] as [Int32] {
            stage.offer(id, KafkaResponses.offered.merging([17: 0...1, 36: sasl]) { $1 })
            wish.places.append([try ClosedPort.reserve(), stage.port(id)])
        }
        var inventory = Inventory(clusterName: "test", clusterID: "c1", nodes: [], services: [])
        inventory.kafka = access
        inventory.nodes = wish.places.enumerated().map { index, place in
            var node = Node(name: NodeName("kafka\(index + 1)"), host: "127.0.0.1", roles: ["kafka_broker"])
            node.id = index + 1
            node.ports = ["broker": Int(place[0])]
            return node
        }
        let words = ["-c", Self.door, String(decoding: try JSONEncoder().encode(wish), as: UTF8.self)]
        var facts: [[String: Fact]] = []
        try await ProbeFixture.serving(wish.places[1][0], "/usr/bin/python3", words) {
            let (prober, client, transfer) = (try SocketProber(), try SSHClient(), CurlTransfer())
            let runner = LiveProbeRunner(prober: prober, client: client, transfer: transfer)
            let order = ProbeRequest(
                question: .kafka([.metadata, .replication]),
                targets: ["kafka1", "kafka2"],
                timeout: .seconds(120)
            )
            facts = await runner.probe(order, in: inventory).map(\.facts)
            await transfer.shutdown()
            await client.shutDown()
            await prober.shutdown()
        }
        return facts
    }

    private static func withPassword(
        _ password: String,
        _ work: (_ source: SecretSource) async throws -> Void
    ) async throws {
        try await ProbeFixture.inDirectory { directory in
            let path = "\(directory)/password"
            let options: [FileAttributeKey: Any] = [.posixPermissions: 0o600]
            let isMade = FileManager.default.createFile(
                atPath: path,
                contents: Data("\(password)\n".utf8),
                attributes: options
            )
            try #require(isMade)
            try await work(.file(path))
        }
    }

    @Test(arguments: [
        (RunPlan.KafkaAccess.Login.Mechanism.plain, Int16(1)), (.scramSHA256, 1), (.scramSHA512, 2),
    ])
    func `a broker with SASL authentication gives the same facts`(
        mechanism: RunPlan.KafkaAccess.Login.Mechanism,
        version: Int16
    ) async throws {
        var wish = BrokerOptions()
        wish.mechanism = mechanism.rawValue
        try await Self.withPassword(wish.password) { source in
            let login = RunPlan.KafkaAccess.Login(mechanism, user: wish.user, password: source)
            for facts in try await Self.healthCheck(wish, .init(login: login), sasl: 0...version) {
                #expect(facts["serving"] == .bool(true) && facts["under_replicated"] == .int(1), "\(facts)")
                #expect(facts["problem"] == .string(""))
            }
        }
    }

    @Test func `brokers are probed over TLS only if their certificate is trusted`() async throws {
        try await ProbeFixture.inDirectory { directory in
            let certificate = try await MailSink.Certificate(in: directory)
            var wish = BrokerOptions()
            (wish.certificate, wish.key) = (certificate.certificate, certificate.key)
            let trusting = RunPlan.KafkaAccess(encryption: .init(authorities: certificate.certificate))
            for facts in try await Self.healthCheck(wish, trusting) {
                #expect(facts["serving"] == .bool(true) && facts["under_replicated"] == .int(1), "\(facts)")
            }
            for facts in try await Self.healthCheck(wish, .init(encryption: .init())) {
                #expect(facts["answered"] == nil && facts["serving"] == nil, "\(facts)")
                #expect(facts.problemText.contains("failed certificate verification"), "\(facts)")
            }
            // A plain-text probe reports that the broker expects TLS.
            for facts in try await Self.healthCheck(wish, .init()) {
                #expect(facts["serving"] == nil && facts.problemText.contains("TLS"), "\(facts)")
            }
            // A broker that requires a client certificate.
            wish.authorities = certificate.certificate
            var known = trusting
            known.encryption?.certificate = certificate.certificate
            known.encryption?.key = certificate.key
            for facts in try await Self.healthCheck(wish, known) {
                #expect(facts["serving"] == .bool(true), "\(facts)")
            }
            for facts in try await Self.healthCheck(wish, trusting) {
                #expect(facts["serving"] == nil && !facts.problemText.isEmpty, "\(facts)")
            }
        }
    }

    @Test func `TLS and SASL work together`() async throws {
        try await ProbeFixture.inDirectory { directory in
            let certificate = try await MailSink.Certificate(in: directory)
            var wish = BrokerOptions()
            (wish.certificate, wish.key) = (certificate.certificate, certificate.key)
            wish.mechanism = "SCRAM-SHA-512"
            try await Self.withPassword(wish.password) { source in
                let login = RunPlan.KafkaAccess.Login(.scramSHA512, user: wish.user, password: source)
                let access = RunPlan.KafkaAccess(
                    encryption: .init(authorities: certificate.certificate),
                    login: login
                )
                for facts in try await Self.healthCheck(wish, access) {
                    #expect(facts["serving"] == .bool(true), "\(facts)")
                }
            }
        }
    }

    // A rejected login yields no facts about the cluster, and a broker that does not know the password is not trusted.
    @Test func `a wrong password, wrong mechanism, few iterations and a forged broker are reported`() async throws {
        var wish = BrokerOptions()
        wish.mechanism = "SCRAM-SHA-256"
        func problem(_ wish: BrokerOptions, _ mechanism: RunPlan.KafkaAccess.Login.Mechanism) async throws -> String {
            var text = ""
            try await Self.withPassword("other") { source in
                let login = RunPlan.KafkaAccess.Login(mechanism, user: wish.user, password: source)
                let facts = try #require(try await Self.healthCheck(wish, .init(login: login)).first)
                #expect(facts["serving"] == nil && facts["cluster_id"] == nil, "\(facts)")
                text = facts.problemText
            }
            return text
        }
        let wrong = try await problem(wish, .scramSHA256)
        #expect(wrong.contains("SASL_AUTHENTICATION_FAILED: no such user, or another password"), "\(wrong)")
        let other = try await problem(wish, .plain)
        #expect(other.contains("UNSUPPORTED_SASL_MECHANISM: the listener supports SCRAM-SHA-256"), "\(other)")
        wish.forged = true
        let forged = try await problem(wish, .scramSHA256)
        #expect(forged.contains("the broker's SCRAM signature is invalid"), "\(forged)")
        wish.iterations = 1
        let cheap = try await problem(wish, .scramSHA256)
        #expect(cheap.contains("invalid or unsafe"), "\(cheap)")
        let login = RunPlan.KafkaAccess.Login(.plain, user: "a", password: .variable("NOBODY_HAS_SET_THIS"))
        let missing = try #require(try await Self.healthCheck(BrokerOptions(), .init(login: login)).first)
        #expect(missing.problemText.contains("NOBODY_HAS_SET_THIS"), "\(missing)")
    }

    @Test func `one token from an OAuth endpoint serves all brokers and probes`() async throws {
        var wish = BrokerOptions()
        (wish.mechanism, wish.password) = ("OAUTHBEARER", "the.right.token")
        let endpoint = try TokenEndpoint { _ in ("200 OK", #"{"access_token":"the.right.token","expires_in":3600}"#) }
        defer { endpoint.stop() }
        try await Self.withPassword("s3cr:t+") { secret in
            let source = RunPlan.KafkaAccess.TokenSource.endpoint(
                url: endpoint.url,
                scope: "kafka read",
                authorities: nil
            )
            let login = RunPlan.KafkaAccess.Login(.oauthBearer, user: "self heal", password: secret, token: source)
            for _ in 1...2 {
                for facts in try await Self.healthCheck(wish, .init(login: login)) {
                    #expect(facts["serving"] == .bool(true) && facts["under_replicated"] == .int(1), "\(facts)")
                }
            }
        }
        let credentials = Data("self%20heal:s3cr%3At%2B".utf8).base64EncodedString()
        #expect(endpoint.requests == ["Basic \(credentials) grant_type=client_credentials&scope=kafka%20read"])
    }

    @Test func `a refused token is reported in the broker's words, without the token`() async throws {
        var wish = BrokerOptions()
        (wish.mechanism, wish.password) = ("OAUTHBEARER", "the.right.token")
        let source = RunPlan.KafkaAccess.TokenSource.program(words: ["echo", "a.wrong.token"])
        let login = RunPlan.KafkaAccess.Login(.oauthBearer, user: "", password: nil, token: source)
        for facts in try await Self.healthCheck(wish, .init(login: login)) {
            #expect(facts["serving"] == nil, "\(facts)")
            #expect(
                facts.problemText.hasSuffix(#"refused the token: {"status":"invalid_token","token":"<secret>"}"#),
                "\(facts)"
            )
        }
    }
}
