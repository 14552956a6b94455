// Selfheal
// SPDX-License-Identifier: Apache-2.0

// What probes of TLS, Prometheus, DNS, JMX and Kubernetes ask. Their texts have one of three shapes: as the runbook writes them, as the plan has
// them, and resolved for one look. `mapTexts` leads from each to the next, and looks at every text even when one gives nothing.

/// A handshake, and what the certificate says.
package struct TLSProbeSpec<Text: Sendable>: Sendable {
    /// `host:port`; nothing when `port` says it for each target.
    package var address: Text?
    package var port: String?
    /// Whose certificate it must be, where that is not the host.
    package var name: Text?

    package init(address: Text?, port: String?, name: Text?) {
        self.address = address
        self.port = port
        self.name = name
    }

    /// Nothing when one of the texts gives nothing.
    package func mapTexts<New>(_ transform: (Text) -> New?) -> TLSProbeSpec<New>? {
        let (address, name) = (self.address.mapped(transform), self.name.mapped(transform))
        guard let address, let name else {
            return nil
        }
        return TLSProbeSpec<New>(address: address, port: self.port, name: name)
    }

    package var texts: [Text] { [self.address, self.name].compactMap { $0 } }

    private enum CodingKeys: String, CodingKey {
        case address = "address"
        case port = "port"
        case name = "name"
    }
}

/// An instant query.
package struct PrometheusProbeSpec<Text: Sendable>: Sendable {
    /// Of the server, without `/api/v1`.
    package var url: Text
    package var query: Text

    package init(url: Text, query: Text) {
        self.url = url
        self.query = query
    }

    /// Nothing when one of the texts gives nothing.
    package func mapTexts<New>(_ transform: (Text) -> New?) -> PrometheusProbeSpec<New>? {
        let (url, query) = (transform(self.url), transform(self.query))
        guard let url, let query else {
            return nil
        }
        return PrometheusProbeSpec<New>(url: url, query: query)
    }

    package var texts: [Text] { [self.url, self.query] }

    private enum CodingKeys: String, CodingKey {
        case url = "url"
        case query = "query"
    }
}

/// The addresses of a name.
package struct DNSProbeSpec<Text: Sendable>: Sendable {
    package var name: Text
    package var type: DNSAddressType
    /// An address, with or without a port; nothing when the system's servers are asked.
    package var server: Text?

    package init(name: Text, type: DNSAddressType, server: Text?) {
        self.name = name
        self.type = type
        self.server = server
    }

    /// Nothing when one of the texts gives nothing.
    package func mapTexts<New>(_ transform: (Text) -> New?) -> DNSProbeSpec<New>? {
        let (name, server) = (transform(self.name), self.server.mapped(transform))
        guard let name, let server else {
            return nil
        }
        return DNSProbeSpec<New>(name: name, type: self.type, server: server)
    }

    package var texts: [Text] { [self.name] + [self.server].compactMap { $0 } }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case type = "type"
        case server = "server"
    }
}

package enum DNSAddressType: String, Hashable, Sendable, Codable, CaseIterable {
    case four = "A"
    case six = "AAAA"
}

/// An attribute of an MBean, through Jolokia.
package struct JMXProbeSpec<Text: Sendable>: Sendable {
    /// Of the agent; nothing when `port` says it for each target.
    package var url: Text?
    package var port: String?
    package var mbean: Text
    package var attribute: Text
    /// Into a composite value: `used`, or `HeapMemoryUsage/used`.
    package var path: Text?

    package init(url: Text?, port: String?, mbean: Text, attribute: Text, path: Text?) {
        self.url = url
        self.port = port
        self.mbean = mbean
        self.attribute = attribute
        self.path = path
    }

    /// Nothing when one of the texts gives nothing.
    package func mapTexts<New>(_ transform: (Text) -> New?) -> JMXProbeSpec<New>? {
        let (url, path) = (self.url.mapped(transform), self.path.mapped(transform))
        let (mbean, attribute) = (transform(self.mbean), transform(self.attribute))
        guard let url, let path, let mbean, let attribute else {
            return nil
        }
        return JMXProbeSpec<New>(url: url, port: self.port, mbean: mbean, attribute: attribute, path: path)
    }

    package var texts: [Text] {
        [self.url].compactMap { $0 } + [self.mbean, self.attribute] + [self.path].compactMap { $0 }
    }

    private enum CodingKeys: String, CodingKey {
        case url = "url"
        case port = "port"
        case mbean = "mbean"
        case attribute = "attribute"
        case path = "path"
    }
}

/// Whether pods are ready: one of them, or all that have certain labels.
package struct KubernetesProbeSpec<Text: Sendable>: Sendable {
    package var namespace: Text
    package var pod: Text?
    /// Labels as `kubectl --selector` takes them.
    package var selector: Text?

    package init(namespace: Text, pod: Text? = nil, selector: Text? = nil) {
        self.namespace = namespace
        self.pod = pod
        self.selector = selector
    }

    /// Nothing when one of the texts gives nothing.
    package func mapTexts<New>(_ transform: (Text) -> New?) -> KubernetesProbeSpec<New>? {
        let (pod, selector) = (self.pod.mapped(transform), self.selector.mapped(transform))
        guard let namespace = transform(self.namespace), let pod, let selector else {
            return nil
        }
        return KubernetesProbeSpec<New>(namespace: namespace, pod: pod, selector: selector)
    }

    package var texts: [Text] {
        [self.namespace] + [self.pod, self.selector].compactMap { $0 }
    }

    private enum CodingKeys: String, CodingKey {
        case namespace = "namespace"
        case pod = "pod"
        case selector = "selector"
    }
}

extension TLSProbeSpec: Equatable where Text: Equatable {}
extension TLSProbeSpec: Hashable where Text: Hashable {}
extension TLSProbeSpec: Codable where Text: Codable {}
extension PrometheusProbeSpec: Equatable where Text: Equatable {}
extension PrometheusProbeSpec: Hashable where Text: Hashable {}
extension PrometheusProbeSpec: Codable where Text: Codable {}
extension DNSProbeSpec: Equatable where Text: Equatable {}
extension DNSProbeSpec: Hashable where Text: Hashable {}
extension DNSProbeSpec: Codable where Text: Codable {}
extension JMXProbeSpec: Equatable where Text: Equatable {}
extension JMXProbeSpec: Hashable where Text: Hashable {}
extension JMXProbeSpec: Codable where Text: Codable {}
extension KubernetesProbeSpec: Equatable where Text: Equatable {}
extension KubernetesProbeSpec: Hashable where Text: Hashable {}
extension KubernetesProbeSpec: Codable where Text: Codable {}

// As a scenario's answer and a record of what was done name them.
extension TLSProbeSpec<String> {
    package var place: String { self.address ?? self.port ?? "" }
}

extension JMXProbeSpec<String> {
    /// `java.lang:type=Memory HeapMemoryUsage/used`.
    package var place: String { "\(self.mbean) \(self.attribute)\(self.path.map { "/\($0)" } ?? "")" }
}

extension KubernetesProbeSpec<String> {
    /// `kafka/kafka-0`, or `kafka app=kafka`.
    package var place: String {
        self.pod.map { "\(self.namespace)/\($0)" } ?? "\(self.namespace) \(self.selector ?? "")"
    }

    /// Whether a namespace or a pod can be called so.
    package static func isName(_ text: String) -> Bool {
        let isPlain = text.utf8.allSatisfy { byte in
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
                || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) || byte == UInt8(ascii: "-")
                || byte == UInt8(ascii: ".")
        }
        let ends = [text.utf8.first, text.utf8.last]
        return isPlain && (1...253).contains(text.utf8.count)
            && !ends.contains(UInt8(ascii: "-")) && !ends.contains(UInt8(ascii: "."))
    }
}

extension Optional {
    /// What is absent stays absent; nothing at all when what is there gives nothing.
    fileprivate func mapped<New>(_ transform: (Wrapped) -> New?) -> New?? {
        guard let value = self else {
            return .some(nil)
        }
        return transform(value).map { .some($0) }
    }
}
