// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import SystemIO

/// A kubeconfig file, as `kubectl` reads it.
struct Kubeconfig {
    private static let sizeLimit = 4 << 20
    /// The settings that would change whom Selfheal trusts or acts as, and so cannot be ignored.
    private static let unsupported = ["insecure-skip-tls-verify", "auth-provider", "username", "as"]

    private let path: String
    private let root: YAMLNode

    init(path: String) throws(KubernetesError) {
        self.path = path
        let bytes: [UInt8]
        do throws(WholeFile.Failure) {
            bytes = try WholeFile.read(path, limit: Self.sizeLimit)
        } catch {
            throw KubernetesError("the kubeconfig \(error.message)")
        }
        let document = YAMLDocument.parse(path: path, bytes: bytes, features: .configuration)
        guard document.isUsable, let root = document.root else {
            // The parser's message could quote a credential.
            let line =
                document.diagnostics.first { !$0.span.isWholeFile }.map { " at line \($0.span.start.line)" } ?? ""
            throw KubernetesError("the kubeconfig '\(path)' is not valid YAML\(line)")
        }
        self.root = root
    }

    func login(context name: String?) async throws(KubernetesError) -> KubernetesLogin {
        guard let name = name ?? self.root.text("current-context") else {
            throw self.error("has no current context; set 'kubernetes: { context: NAME }'")
        }
        let context = try self.entry("context", named: name)
        let cluster = try self.entry("cluster", named: context.text("cluster"))
        let user = try self.entry("user", named: context.text("user"))
        for key in Self.unsupported
        where [cluster, user].contains(where: { !($0[key]?.isNull ?? true) && $0.text(key) != "false" }) {
            throw self.error("uses '\(key)', which is not supported; use a CA, and a token, a certificate or 'exec'")
        }
        guard let server = cluster.text("server"), server.hasPrefix("https://") else {
            throw self.error("has no https:// 'server' for the context '\(name)'")
        }
        var login = KubernetesLogin(url: server)
        login.serverName = cluster.text("tls-server-name")
        login.proxy = cluster.text("proxy-url")
        login.authorities = try self.pem("certificate-authority", in: cluster)
        if let certificate = try self.pem("client-certificate", in: user) {
            login.identity = .init(certificate: certificate, key: try self.pem("client-key", in: user) ?? certificate)
        }
        login.token = user.text("token").map { Secret($0) }
        if let file = user.text("tokenFile") {
            login.token = try KubernetesLogin.token(from: .file(self.resolve(file)))
        }
        if let exec = user["exec"], let command = exec.text("command") {
            var info = JSON?.none
            if exec.text("provideClusterInfo") == "true" {
                info = try self.info(about: cluster)
            }
            let path = command.contains("/") ? self.resolve(command) : command
            let plugin = CredentialPlugin(exec, command: path, cluster: info)
            let credential = try await plugin.credential()
            (login.token, login.identity) = (credential.token, credential.identity)
        }
        return login
    }

    /// Returns the `spec.cluster` of an `ExecCredential`.
    private func info(about cluster: YAMLNode) throws(KubernetesError) -> JSON {
        var members = ["server", "tls-server-name", "proxy-url", "certificate-authority-data"].compactMap { key in
            cluster.text(key).map { JSONMember(key, .string($0)) }
        }
        if cluster.text("certificate-authority-data") == nil, let file = cluster.text("certificate-authority") {
            let bytes: [UInt8]
            do throws(WholeFile.Failure) {
                bytes = try WholeFile.read(self.resolve(file), limit: Self.sizeLimit)
            } catch {
                throw self.error("has an unreadable 'certificate-authority': \(error.message)")
            }
            members.append(JSONMember("certificate-authority-data", .string(Base64.text(bytes))))
        }
        let own = cluster["extensions"]?.sequence?.first { $0.text("name") == "client.authentication.k8s.io/exec" }
        if let settings = own?["extension"] {
            members.append(JSONMember("config", settings.asJSON))
        }
        return .object(members)
    }

    /// Returns the settings of one entry of `contexts`, `clusters` or `users`.
    private func entry(_ kind: String, named name: String?) throws(KubernetesError) -> YAMLNode {
        let entries = self.root["\(kind)s"]?.sequence ?? []
        guard let name, let entry = entries.first(where: { $0.text("name") == name })?[kind] else {
            let known = entries.compactMap { $0.text("name") }.joined(separator: ", ")
            throw self.error("has no \(kind) '\(name ?? "")'; available: \(known.isEmpty ? "none" : known)")
        }
        return entry
    }

    /// Returns the PEM text of `KEY-data`, or else the path in `KEY`.
    private func pem(_ key: String, in entry: YAMLNode) throws(KubernetesError) -> String? {
        guard let data = entry.text("\(key)-data") else {
            return entry.text(key).map(self.resolve)
        }
        guard let bytes = Base64.bytes(data.filter { !$0.isWhitespace }), bytes.contains(UInt8(ascii: "\n")) else {
            throw self.error("has a '\(key)-data' that is not a PEM file in base64")
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// A relative path starts at the kubeconfig's directory.
    private func resolve(_ path: String) -> String {
        guard !path.hasPrefix("/"), let slash = self.path.lastIndex(of: "/") else {
            return path
        }
        return self.path[...slash] + path
    }

    private func error(_ text: String) -> KubernetesError {
        KubernetesError("the kubeconfig '\(self.path)' \(text)")
    }
}

extension YAMLNode {
    fileprivate var asJSON: JSON {
        if let pairs = self.mapping {
            return .object(pairs.map { JSONMember($0.key.text, $0.value.asJSON) })
        }
        guard let scalar = self.scalar else {
            return .array((self.sequence ?? []).map(\.asJSON))
        }
        switch scalar.resolved {
        case .null: return .null
        case .bool(let value): return .bool(value)
        case .int(let value): return .int(value)
        case .double(let value): return .double(value)
        case .string(let value): return .string(value)
        }
    }

    /// Returns the text under a key, unless it is missing or empty.
    func text(_ key: String) -> String? {
        self[key].flatMap { $0.isNull ? nil : $0.scalar?.text }.flatMap { $0.isEmpty ? nil : $0 }
    }
}
