// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunbookSource
import RunbookYAML

/// Parses probes.
extension RunbookParser {
    static let probes = KeyTable.probeKinds.names

    func requiredProbe(_ reader: inout MappingReader) -> ProbeKindSyntax? {
        guard let (pair, second) = reader.choice(of: Self.probes) else {
            let stray = Self.strayKeys(&reader)
            if stray != nil || !reader.hasMisspelling(of: Self.probes) {
                self.sink.report(
                    .noProbe(
                        in: reader.what,
                        probes: Self.probes,
                        keys: stray?.meant,
                        at: stray?.span ?? reader.span
                    )
                )
            }
            return nil
        }
        if let second {
            self.sink.report(.severalProbes(in: reader.what, at: second.key.span, first: pair.key.span))
        }
        let table = KeyTable.probeKinds.section(pair.key.text)
        guard var body = MappingReader(pair.value, kind: "", name: pair.key.text, keys: table, sink: self.sink) else {
            return nil
        }
        defer { body.finish() }
        if let descriptor = ProbeDescriptor.generic(named: pair.key.text) {
            return self.call(of: descriptor, &body).map { .generic($0, span: pair.key.span) }
        }
        switch pair.key.text {
        case "tcp":
            return self.port(body.requiredText("port", because: "give a port name or number"), body).map {
                .tcp(port: $0)
            }
        case "http":
            return .http(
                url: body.template("url"),
                port: self.port(body.text("port"), body),
                path: body.template("path"),
                span: pair.key.span
            )
        case "zookeeper": return .zookeeper(ask: body.texts("ask") ?? [])
        case "kafka": return .kafka(ask: body.texts("ask") ?? [])
        default:
            let become = body.take("become").flatMap { self.become($0, body) }
            guard let words = body.require("command", because: "give a read-only command as a list of words") else {
                return nil
            }
            if words.sequence?.isEmpty ?? false {
                self.sink.report(
                    .wrongShape("command", needed: "a list of words", shape: .list, found: words, help: nil)
                )
            }
            return body.templates("command").map { .ssh(command: $0, become: become) }
        }
    }

    /// Validates a port, which is a name or a number from 1 to 65535.
    private func port(_ text: Spanned<String>?, _ reader: MappingReader) -> Spanned<String>? {
        if let text, let number = Int(text.value), !(1...65_535).contains(number) {
            self.sink.report(.outOfRange("port", number, 1...65_535, at: text.span))
        }
        return reader.plain(text, "port")
    }

    /// Detects probe keys without their probe kind, as in `probe: { targets: brokers, port: 9092 }`, and suggests the
    /// correct form.
    private static func strayKeys(_ reader: inout MappingReader) -> (meant: String, span: SourceSpan)? {
        let owners = [
            ("http", ["url", "path", "port"]), ("tcp", ["port"]), ("zookeeper", ["ask"]), ("ssh", ["command"]),
            ("prometheus", ["query"]),
        ]
        guard
            let (probe, keys) = owners.first(where: {
                reader.keySpan($0.1[0]) != nil || $0.0 == "http" && reader.keySpan("path") != nil
            })
        else {
            return nil
        }
        let pairs = reader.claim(keys)
        let values = pairs.map { "\($0.key.text): \($0.value.scalar?.text ?? "…")" }
        return pairs.first.map { ("\(probe): { \(values.joined(separator: ", ")) }", $0.key.span) }
    }
}
