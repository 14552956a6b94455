// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary

/// The settings of tracing, from OpenTelemetry's standard environment variables.
package struct TraceSettings: Sendable {
    /// The variables that can hold the collector's credentials, which commands must not inherit.
    package static let secretVariables: Set<String> = [
        "OTEL_EXPORTER_OTLP_HEADERS", "OTEL_EXPORTER_OTLP_TRACES_HEADERS",
    ]

    /// The export request, without its body.
    let request: HTTPRequest
    package let usesJSON: Bool
    let resource: [Span.Attribute]
    /// The share of runs that are exported.
    package let ratio: Double
    /// Whether commands and requests get a `traceparent`.
    package let propagates: Bool
    let delay: Duration
    package let queueLimit: Int
    let batchLimit: Int

    package var url: String {
        self.request.url
    }

    /// Reads the settings, which are `nil` if tracing is off.
    ///
    /// A wrong variable must not keep a runbook from running. It gives a warning, and its default applies.
    package static func read(_ lookUp: @escaping (String) -> String?) -> (settings: Self?, warnings: [String]) {
        var variables = Variables(lookUp: lookUp)
        let settings = Self(&variables)
        return (settings, variables.warnings)
    }

    private init?(_ variables: inout Variables) {
        let exporters = variables.words("OTEL_TRACES_EXPORTER")
        let endpoint = variables.exporterName("ENDPOINT")
        guard variables["OTEL_SDK_DISABLED"]?.lowercased() != "true", exporters != ["none"],
            variables[endpoint] != nil || !exporters.isEmpty
        else {
            return nil
        }
        guard exporters.isEmpty || exporters.contains("otlp") else {
            variables.warn("OTEL_TRACES_EXPORTER", "must be otlp or none; tracing is off")
            return nil
        }
        let protocolName = variables.exporterName("PROTOCOL")
        guard [nil, "http/protobuf", "http/json"].contains(variables[protocolName]?.lowercased()) else {
            variables.warn(protocolName, "must be http/protobuf or http/json, usually with port 4318; tracing is off")
            return nil
        }
        let usesJSON = variables[protocolName]?.lowercased() == "http/json"
        guard let request = Self.request(to: endpoint, usesJSON: usesJSON, &variables) else {
            return nil
        }
        let queueLimit = variables.number("OTEL_BSP_MAX_QUEUE_SIZE", in: 1...1_000_000, default: 8_192)
        (self.request, self.usesJSON, self.queueLimit) = (request, usesJSON, queueLimit)
        self.batchLimit = min(
            queueLimit,
            variables.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", in: 1...10_000, default: 512)
        )
        self.delay = .milliseconds(variables.number("OTEL_BSP_SCHEDULE_DELAY", in: 0...3_600_000, default: 5_000))
        self.resource = Self.resource(&variables)
        self.ratio = Self.ratio(&variables)
        let propagators = variables.words("OTEL_PROPAGATORS")
        self.propagates = propagators.isEmpty || propagators.contains("tracecontext")
        if !self.propagates, propagators != ["none"] {
            variables.warn("OTEL_PROPAGATORS", "must contain tracecontext, or be none; no context is passed on")
        }
    }

    private static func request(to endpoint: String, usesJSON: Bool, _ variables: inout Variables) -> HTTPRequest? {
        var url = variables[endpoint] ?? "http://localhost:4318"
        if endpoint != "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT" {
            url += url.hasSuffix("/") ? "v1/traces" : "/v1/traces"
        }
        let timeout = variables.number(variables.exporterName("TIMEOUT"), in: 1...600_000, default: 10_000)
        var request = HTTPRequest(method: "POST", url: url, timeout: .milliseconds(timeout), responseLimit: 64 << 10)
        guard WebURL(url) != nil, (try? request.check()) != nil else {
            variables.warn(endpoint, "must be a URL such as http://collector:4318; tracing is off")
            return nil
        }
        request.truncatesResponse = true
        let headers = variables.exporterName("HEADERS")
        request.headers = variables.pairs(headers).map { HTTPHeader($0.key, $0.value) }
        if (try? request.check()) == nil {
            variables.warn(headers, "has an invalid header name or value, and is ignored")
            request.headers = []
        }
        request.headers.append(HTTPHeader("Content-Type", usesJSON ? "application/json" : "application/x-protobuf"))
        request.tls.authorities = variables[variables.exporterName("CERTIFICATE")]
        request.tls.certificate = variables[variables.exporterName("CLIENT_CERTIFICATE")]
        request.tls.key = variables[variables.exporterName("CLIENT_KEY")]
        let compression = variables.exporterName("COMPRESSION")
        if ![nil, "none"].contains(variables[compression]?.lowercased()) {
            variables.warn(compression, "is ignored: spans are sent uncompressed")
        }
        return request
    }

    private static func resource(_ variables: inout Variables) -> [Span.Attribute] {
        var values = Dictionary(variables.pairs("OTEL_RESOURCE_ATTRIBUTES").map { ($0.key, $0.value) }) { $1 }
        values["service.name"] = variables["OTEL_SERVICE_NAME"] ?? values["service.name"] ?? "selfheal"
        return values.sorted { $0.key < $1.key }.map { Span.Attribute($0.key, $0.value) }
    }

    /// A run has no parent span, so a parent-based sampler decides like its root sampler.
    private static func ratio(_ variables: inout Variables) -> Double {
        switch String((variables["OTEL_TRACES_SAMPLER"] ?? "always_on").lowercased().trimmingPrefix("parentbased_")) {
        case "always_on": return 1
        case "always_off": return 0
        case "traceidratio":
            if let ratio = Double(variables["OTEL_TRACES_SAMPLER_ARG"] ?? "1"), (0...1).contains(ratio) {
                return ratio
            }
            variables.warn("OTEL_TRACES_SAMPLER_ARG", "must be a number from 0 to 1; every run is traced")
        default:
            variables.warn("OTEL_TRACES_SAMPLER", "must be always_on, always_off or traceidratio; every run is traced")
        }
        return 1
    }
}

/// Parses variables and collects warnings, which never quote a value because it may be secret.
private struct Variables {
    let lookUp: (String) -> String?
    var warnings: [String] = []

    /// An empty variable counts as unset.
    subscript(name: String) -> String? {
        self.lookUp(name).flatMap { $0.isEmpty ? nil : $0 }
    }

    mutating func warn(_ name: String, _ text: String) {
        self.warnings.append("\(name) \(text)")
    }

    /// Returns the name of the exporter's variable for traces if it is set, and otherwise the general one.
    func exporterName(_ suffix: String) -> String {
        let own = "OTEL_EXPORTER_OTLP_TRACES_\(suffix)"
        return self[own] == nil ? "OTEL_EXPORTER_OTLP_\(suffix)" : own
    }

    func words(_ name: String) -> [String] {
        (self[name] ?? "").lowercased().split { $0 == "," || $0 == " " }.map(String.init)
    }

    mutating func number(_ name: String, in range: ClosedRange<Int>, default usual: Int) -> Int {
        guard let text = self[name] else {
            return usual
        }
        guard let number = Int(text), range.contains(number) else {
            self.warn(name, "must be a whole number from \(range.lowerBound) to \(range.upperBound); using \(usual)")
            return usual
        }
        return number
    }

    /// Parses `key=value,key=value`, with percent-encoded values.
    mutating func pairs(_ name: String) -> [(key: String, value: String)] {
        var pairs: [(key: String, value: String)] = []
        for item in (self[name] ?? "").split(separator: ",") {
            let parts = item.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(Self.trimmed)
            guard parts.count == 2, !parts[0].isEmpty, let value = Self.percentDecoded(parts[1]) else {
                self.warn(name, "must have the form key=value,key=value with percent-encoded values, and is ignored")
                return []
            }
            pairs.append((parts[0], value))
        }
        return pairs
    }

    private static func trimmed(_ text: Substring) -> String {
        String(text.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
    }

    private static func percentDecoded(_ text: String) -> String? {
        let parts = text.utf8.split(separator: UInt8(ascii: "%"), omittingEmptySubsequences: false)
        var bytes = Array(parts[0])
        for part in parts.dropFirst() {
            guard part.count >= 2, let byte = UInt8(String(decoding: part.prefix(2), as: UTF8.self), radix: 16) else {
                return nil
            }
            bytes.append(byte)
            bytes += part.dropFirst(2)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
