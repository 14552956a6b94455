// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `kubernetes:`, the API's address and credentials.
extension ConfigurationReader {
    func kubernetes(_ node: YAMLNode) -> KubernetesAccess? {
        guard var reader = MappingReader(node, what: "'kubernetes'", keys: .kubernetes, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let url = reader.requiredText("url", because: "add the address of the API server: url: https://10.96.0.1:443")
        let token = reader.text("token")
        let source = token.flatMap { self.secretSource($0, "a token") }
        let authorities = reader.text("ca_file").map { self.directories.resolve($0) }
        guard let url else {
            return nil
        }
        guard let scheme = ["https://", "http://"].first(where: { url.value.hasPrefix($0) }),
            case let place = url.value.dropFirst(scheme.utf8.count).prefix(while: { $0 != "/" }), !place.isEmpty,
            url.value.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }), !url.value.contains("?"), !url.value.contains("#")
        else {
            self.sink.report(.badWebAddress(in: "'kubernetes'", at: url.span))
            return nil
        }
        if let token, scheme == "http://", !Self.isOnThisMachine(String(place)) {
            self.sink.report(.tokenInTheOpen(at: token.span, url: url.span))
        }
        return KubernetesAccess(url: url.value, token: source, authorities: authorities)
    }

    private static func isOnThisMachine(_ place: String) -> Bool {
        let host = HostAndPort(place)?.host ?? place
        return host == "localhost" || host == "::1" || host == "[::1]" || host.hasPrefix("127.")
    }

    /// Returns the pod for a Kubernetes DNS name such as `kafka-0.kafka-headless.kafka.svc.cluster.local`.
    static func pod(behind host: String) -> (name: String, namespace: String)? {
        let parts = host.split(separator: ".").map(String.init)
        guard parts.count > 3, parts[3] == "svc" else {
            return nil
        }
        return (parts[0], parts[2])
    }
}
