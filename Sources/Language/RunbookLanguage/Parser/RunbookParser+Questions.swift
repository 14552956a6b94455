// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import RunbookYAML

/// What probes of TLS, Prometheus, DNS, JMX and Kubernetes ask.
///
/// Every key is read, also when one that is required is missing, so that all mistakes are said at once.
extension RunbookParser {
    static func tls(_ body: inout MappingReader, at span: SourceSpan) -> ProbeKindSyntax? {
        let question = TLSProbeSpec(
            address: body.template("address"),
            port: body.text("port")?.value,
            name: body.template("name")
        )
        return .tls(question, span: span)
    }

    static func prometheus(_ body: inout MappingReader) -> ProbeKindSyntax? {
        let url = body.requiredTemplate("url", because: "give the server's address, such as http://prometheus:9090")
        let query = body.requiredTemplate("query", because: "give a PromQL expression")
        guard let url, let query else {
            return nil
        }
        return .prometheus(PrometheusProbeSpec(url: url, query: query))
    }

    static func dns(_ body: inout MappingReader) -> ProbeKindSyntax? {
        let name = body.requiredTemplate("name", because: "give the name to resolve")
        let type: Spanned<DNSAddressType>? = body.word("type")
        let server = body.template("server")
        return name.map { .dns(DNSProbeSpec(name: $0, type: type?.value ?? .four, server: server)) }
    }

    static func jmx(_ body: inout MappingReader, at span: SourceSpan) -> ProbeKindSyntax? {
        let url = body.template("url")
        let port = body.text("port")?.value
        let mbean = body.requiredTemplate("mbean", because: "give the MBean's name, such as java.lang:type=Memory")
        let attribute = body.requiredTemplate(
            "attribute",
            because: "give the attribute to read, such as HeapMemoryUsage"
        )
        let path = body.template("path")
        guard let mbean, let attribute else {
            return nil
        }
        return .jmx(JMXProbeSpec(url: url, port: port, mbean: mbean, attribute: attribute, path: path), span: span)
    }
}

extension RunbookParser {
    static func kubernetes(_ body: inout MappingReader, at span: SourceSpan) -> ProbeKindSyntax? {
        let namespace = body.requiredTemplate("namespace", because: "give the namespace of the pods")
        let pod = body.template("pod")
        let selector = body.template("selector")
        return namespace.map {
            .kubernetes(KubernetesProbeSpec(namespace: $0, pod: pod, selector: selector), span: span)
        }
    }
}

extension MappingReader {
    fileprivate mutating func requiredTemplate(_ key: String, because help: String) -> TemplateSyntax? {
        self.require(key, because: help).flatMap { self.template($0, key) }
    }
}
