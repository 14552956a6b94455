// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary

/// Prometheus and Jolokia (JMX) probes, which both return JSON over HTTP.
extension LiveProbeRunner {
    func askPrometheus(
        _ asked: ProbeCall<String>,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard let base = Self.base(of: asked[required: "url"]) else {
            return .failed(.unconfigured, Self.invalidBase.text)
        }
        let url = "\(base)/api/v1/query?query=\(WebURL.escaped(asked[required: "query"]))&timeout=\(timeout.count)ms"
        return await self.askForJSON(HTTPRequest(url: url), in: inventory, timeout, PrometheusAnswer.facts)
    }

    func askJolokia(
        _ asked: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        let url: String
        if let whole = asked.address {
            guard let base = Self.base(of: whole) else {
                return .failed(.unconfigured, Self.invalidBase.text)
            }
            url = "\(base)/"
        } else {
            guard let node, let name = asked.port, let port = node.port(named: name).flatMap({ UInt16(exactly: $0) })
            else {
                return .failed(.unconfigured, "the node has no port '\(asked.port ?? "")'")
            }
            url = inventory.url(of: node, port: port, path: "/jolokia/")
        }
        let members = [
            JSONMember("type", "read"), JSONMember("mbean", .string(asked[required: "mbean"])),
            JSONMember("attribute", .string(asked[required: "attribute"])),
        ]
        let body = JSON.object(members + (asked["path"].map { [JSONMember("path", .string($0))] } ?? []))
        let request = HTTPRequest(
            method: "POST",
            url: url,
            headers: [HTTPHeader("Content-Type", "application/json")],
            body: body.bytes
        )
        return await self.askForJSON(request, in: inventory, timeout, JolokiaAnswer.facts)
    }

    func askForJSON(
        _ request: HTTPRequest,
        in inventory: Inventory,
        _ timeout: Milliseconds,
        _ read: (_ status: Int, _ json: JSON) -> [String: Fact]
    ) async -> [String: Fact] {
        await self.send(request, in: inventory, timeout) { response in
            do throws(JSONError) {
                return read(response.status, try JSON(parsing: response.body))
            } catch {
                let kind = response.header("Content-Type") ?? "no content type"
                let hint = [401, 403].contains(response.status) ? "; check 'endpoints' in the configuration" : ""
                return ["problem": .string("status \(response.status) and no JSON (\(kind)): \(error)\(hint)")]
            }
        }
    }

    /// The problem with a URL that ``base(of:)`` refuses; the URL is left out, because it may hold a password.
    static let invalidBase = Fact.string("the URL must start with http:// or https://, and must not contain '?' or '#'")

    /// Returns the base URL without a trailing slash.
    static func base(of url: String) -> String? {
        guard url.hasPrefix("http://") || url.hasPrefix("https://"), !url.contains("?"), !url.contains("#") else {
            return nil
        }
        var base = url[...]
        while base.hasSuffix("/") { base = base.dropLast() }
        return String(base)
    }
}

/// The response of `/api/v1/query`.
enum PrometheusAnswer {
    /// The maximum number of series kept from one query.
    static let seriesLimit = 1_000

    static func facts(_ status: Int, _ json: JSON) -> [String: Fact] {
        guard json["status"]?.stringValue == "success" else {
            let kind = json["errorType"]?.stringValue ?? "status \(status)"
            let text = json["error"]?.stringValue ?? "the response has neither 'success' nor an error"
            return ["problem": .string(MetricText.cut("\(kind): \(text)"))]
        }
        if let warning = self.missingData(json) {
            return ["problem": .string(MetricText.cut("the result may be incomplete: \(warning)"))]
        }
        guard let kind = json["data"]?["resultType"]?.stringValue, let result = json["data"]?["result"] else {
            return ["problem": .string("not Prometheus: the response has no result")]
        }
        switch kind {
        case "scalar":
            guard let value = self.number(result) else { break }
            return [
                "problem": .string(""), "value": .double(value), "values": .samples([.init(labels: [:], value: value)]),
            ]
        case "vector":
            guard let series = result.arrayValue else { break }
            guard series.count <= self.seriesLimit else {
                let text =
                    "the query returned \(series.count) series, and the limit is \(self.seriesLimit); "
                    + "aggregate them"
                return ["problem": .string(text)]
            }
            let samples = series.compactMap(self.sample)
            guard samples.count == series.count else { break }
            var facts: [String: Fact] = ["problem": .string(""), "values": .samples(samples)]
            facts["value"] =
                samples.count == 1
                ? .double(samples[0].value) : .unknown("the query gives \(samples.count) series instead of one")
            return facts
        default:
            return [
                "problem": .string(
                    MetricText.cut("the query returned a \(kind) instead of an instant vector or a scalar")
                )
            ]
        }
        return ["problem": .string("not Prometheus: a \(kind) in an unexpected format")]
    }

    /// The server's warnings that it could not read all data; `nil` if there are none.
    ///
    /// Warnings that start with "PromQL" are advice about the query. VictoriaMetrics sets `isPartial` instead.
    private static func missingData(_ json: JSON) -> String? {
        let warnings = (json["warnings"]?.arrayValue ?? []).map { $0.stringValue ?? $0.text }
            .filter { !$0.hasPrefix("PromQL") }
        guard warnings.isEmpty else {
            return warnings.joined(separator: "; ")
        }
        return json["isPartial"]?.boolValue == true ? "the server marked it as partial" : nil
    }

    private static func sample(_ series: JSON) -> Fact.Sample? {
        // A native histogram has no 'value'.
        guard let labels = series["metric"]?.members, let value = series["value"].flatMap(self.number) else {
            return nil
        }
        let texts = labels.compactMap { label in label.value.stringValue.map { (label.name, $0) } }
        return Fact.Sample(labels: Dictionary(texts, uniquingKeysWith: { $1 }), value: value)
    }

    /// Returns the value of a timestamp-value pair such as `[1435781451.781, "1.5"]`.
    private static func number(_ pair: JSON) -> Double? {
        guard pair.arrayValue?.count == 2, let text = pair[1]?.stringValue else {
            return nil
        }
        switch text {
        case "NaN": return .nan
        case "+Inf", "Inf": return .infinity
        case "-Inf": return -.infinity
        default: return Double(text)
        }
    }
}

/// Jolokia's response to `read`.
enum JolokiaAnswer {
    static func facts(_ status: Int, _ json: JSON) -> [String: Fact] {
        guard let own = json["status"]?.intValue else {
            return ["problem": .string("not Jolokia: status \(status), and the response has no 'status'")]
        }
        guard own == 200, let value = json["value"] else {
            let text = json["error"]?.stringValue ?? "the response has no value"
            return ["problem": .string(MetricText.cut("status \(own): \(text)"))]
        }
        var facts: [String: Fact] = ["problem": .string("")]
        switch value {
        case .int, .largeInt, .double:
            facts["value"] = value.doubleValue.map { .double($0) }
            facts["text"] = .string(value.text)
        case .bool(let bool): facts["text"] = .string("\(bool)")
        case .string(let text):
            facts["text"] = .string(text)
            // Numbers that JSON cannot represent are sent as strings.
            if text == "NaN" { facts["value"] = .double(.nan) }
        case .null: facts["problem"] = .string("the attribute has no value (null)")
        case .object(let members):
            let names = members.prefix(10).map(\.name).joined(separator: ", ")
            facts["problem"] = .string(MetricText.cut("the value is composite; select a field with 'path': \(names)"))
        case .array: facts["problem"] = .string("the value is a list; select an element with 'path'")
        }
        return facts
    }
}

enum MetricText {
    /// The maximum length of a server's message.
    private static let lengthLimit = 500

    static func cut(_ text: String) -> String {
        text.count > self.lengthLimit ? "\(text.prefix(self.lengthLimit))…" : text
    }
}
