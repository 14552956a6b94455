// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LocalPrograms
import RunPlan
import RunVocabulary
import SecretSources

/// Runs a plug-in.
///
/// Whatever goes wrong leaves the result unknown, because it says nothing about the node.
struct PluginProbe {
    private struct Unusable: Error {
        let reason: String
        var kind = ProbeFailureKind.incomplete
    }

    private static let protocolVersion: JSON = 1

    let call: ProbeCall<String>
    let node: Node?
    let timeout: Milliseconds

    func facts() async -> [String: Fact] {
        guard let words = CommandWords.split(self.call[required: "command"]) else {
            return .failed(.unconfigured, "the command has a relative path or an unclosed quote")
        }
        let start = ContinuousClock.now
        do {
            var facts = self.call.descriptor == .nagios ? try await self.runNagios(words) : try await self.run(words)
            facts["answered"] = .bool(true)
            facts["problem"] = .string("")
            facts["latency"] = .span(Milliseconds(ContinuousClock.now - start))
            return facts
        } catch {
            return .failed(error.kind, "\(ProblemPhrase.failedPlugin)\(words[0])' \(error.reason)")
        }
    }

    private func run(_ words: [String]) async throws(Unusable) -> [String: Fact] {
        var secret: Secret<String>?
        do {
            secret = try self.call["secret"].flatMap(SecretSource.init(reference:)).map {
                (source) throws(SecretReading.Problem) in
                try SecretReading.read(source, extent: .anyLines)
            }
        } catch {
            throw Unusable(reason: "has no secret: \(error.message)", kind: .unconfigured)
        }
        let request: JSON = [
            "version": Self.protocolVersion, "target": self.node.map(Self.json) ?? .null,
            "input": self.call["input"].map { .string($0) } ?? .null,
            "secret": secret.map { .string($0.reveal()) } ?? .null,
            "timeout_ms": .int(self.timeout.count),
        ]
        let secrets = secret.map { [$0] } ?? []
        let output = try await self.execute(words, input: request.bytes + [UInt8(ascii: "\n")])
        let masked = LiveProbeRunner.masking(
            secrets,
            in: ["stdout": .string(output.standardOutput), "stderr": .string(output.summary)]
        )
        guard output.status == 0 else {
            throw Unusable(reason: masked["stderr"]?.text ?? "")
        }
        guard let reply = try? JSON(parsing: masked["stdout"]?.text ?? ""), reply.members != nil else {
            throw Unusable(reason: "did not print one JSON object")
        }
        let (healthy, message) = (reply["healthy"] ?? .null, reply["message"] ?? "")
        guard healthy.isNull || healthy.boolValue != nil, let text = message.stringValue else {
            throw Unusable(reason: "printed a 'healthy' that is not a boolean, or a 'message' that is not a string")
        }
        var facts: [String: Fact] = ["stdout": .string(reply.text), "message": .string(Self.firstLine(of: text))]
        facts[OutputText.nonUTF8Fact] = output.isUTF8 ? nil : .strings(["stdout"])
        facts["healthy"] = healthy.boolValue.map { .bool($0) }
        return facts
    }

    private func runNagios(_ words: [String]) async throws(Unusable) -> [String: Fact] {
        var words = words
        for (macro, value) in [("$HOSTADDRESS$", self.node?.host), ("$HOSTNAME$", self.node?.name.text)]
        where words.contains(where: { $0.contains(macro) }) {
            guard let value else {
                throw Unusable(reason: "needs a target for \(macro)")
            }
            words = words.map { $0.replacing(macro, with: value) }
        }
        let output = try await self.execute(words, input: [])
        // Performance data follows the bar.
        let message = Self.firstLine(of: String(output.standardOutput.prefix { $0 != "|" }))
        // An interpreter that crashes also exits with 1 or 2, but prints only to standard error.
        guard ProbeDescriptor.nagiosStates.indices.contains(output.status), output.status == 0 || !message.isEmpty
        else {
            throw Unusable(
                reason: message.isEmpty
                    ? output.summary : "exited with status \(output.status): \(MetricText.cut(message))"
            )
        }
        return ["state": .string(ProbeDescriptor.nagiosStates[output.status]), "message": .string(message)]
    }

    private func execute(_ words: [String], input: [UInt8]) async throws(Unusable) -> LocalProgram.Output {
        do {
            return try await LocalProgram(plugin: words).run(input: input, within: self.timeout.duration)
        } catch {
            let kind: ProbeFailureKind = error.isTimeout ? .silent : error.hasStarted ? .incomplete : .unconfigured
            throw Unusable(reason: error.message, kind: kind)
        }
    }

    private static func firstLine(of text: String) -> String {
        String(text.plainOutput.prefix { $0 != "\n" })
    }

    private static func json(_ node: Node) -> JSON {
        [
            "name": .string(node.name.text), "host": .string(node.host), "id": node.id.map { .int(Int64($0)) } ?? .null,
            "roles": .array(node.roles.map { .string($0) }), "datacenter": .string(node.datacenter),
            "rack": .string(node.rack),
            "ports": .object(node.ports.sorted { $0.key < $1.key }.map { JSONMember($0.key, .int(Int64($0.value))) }),
            "labels": .object(node.labels.sorted { $0.key < $1.key }.map { JSONMember($0.key, .string($0.value)) }),
        ]
    }
}
