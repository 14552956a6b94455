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
        let token = reader.text("token")
        let source = token.flatMap { self.secretSource($0, "a token") }
        var tls = self.clientTLS(&reader)
        if let kubeconfig = reader.text("kubeconfig") {
            for pair in reader.pairs(of: ["url", "in_cluster", "token"] + KeyTable.clientTLS.names) {
                self.sink.report(.sameMeaning(pair.key.text, "kubeconfig", at: pair.key.span, first: kubeconfig.span))
            }
            return KubernetesAccess(
                kubeconfig: self.directories.resolve(kubeconfig),
                context: reader.text("context")?.value
            )
        }
        if let span = reader.keySpan("context") {
            self.sink.report(
                .lacking("'kubeconfig'", for: Spanned("context", at: span), help: "name the file that has it")
            )
        }
        if reader.flag("in_cluster") {
            if let url = reader.text("url"), let span = reader.keySpan("in_cluster") {
                self.sink.report(.sameMeaning("url", "in_cluster", at: url.span, first: span))
            }
            var access = KubernetesAccess.inCluster
            tls.authorities = tls.authorities ?? access.authorities
            access.token = source ?? access.token
            access.tls = tls
            return access
        }
        let help = "add 'in_cluster: true', 'kubeconfig: PATH', or the API server's address: url: https://10.96.0.1:443"
        guard let url = reader.requiredText("url", because: help) else {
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
        var access = KubernetesAccess(url: url.value, token: source)
        access.tls = tls
        return access
    }

    private static func isOnThisMachine(_ place: String) -> Bool {
        (HostAndPort(place)?.host ?? place).isLoopbackHost
    }

    /// Reads a node's `pod`.
    ///
    /// A node without SSH access is also a pod if its host is a pod's DNS name.
    func readPod(_ reader: MappingReader, of node: inout Node) {
        if let text = reader.text("pod") {
            node.pod = PodName(text: text.value)
            if node.pod == nil {
                self.sink.report(.badPod(text.value, at: text.span))
            }
        } else if node.ssh == nil {
            node.pod = PodName(host: node.host)
        }
        if let pod = node.pod {
            node.labels[PodName.label] = pod.description
        }
    }
}

extension Diagnostic {
    fileprivate static func badPod(_ text: String, at span: SourceSpan) -> Self {
        var diagnostic = self.badConfiguredName(text, what: "pod", at: span)
        diagnostic.help = "write NAMESPACE/NAME, such as kafka/kafka-0"
        return diagnostic
    }
}
