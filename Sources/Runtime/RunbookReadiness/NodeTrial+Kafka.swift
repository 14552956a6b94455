// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Tries Kafka's version and tools.
extension NodeTrial {
    /// The time limit for a tool, which retries a wrong address or protocol for a minute before it fails.
    private static let toolTimeout = Milliseconds.seconds(90)
    /// The tool that tests the connection, because it needs no ACL and every version has it.
    private static let testTool = "kafka-topics"
    /// Lists the topics, and on failure prints the innermost cause without its stack trace.
    private static let connectionScript = #"""
        output=$(run_tool "$1" --list 2>&1) && exit
        printf '%s\n' "$output" | grep '^[^[:space:]]' | tail -n 1
        exit 1
        """#

    /// The broker's distribution and version, if it was asked and has answered.
    var product: String? {
        guard case .string(let name)? = self.version?["distribution"] else {
            return nil
        }
        let title = name.prefix(1).uppercased() + name.dropFirst()
        return if case .string(let number)? = self.version?["version"] { "\(title) \(number) or later" } else { title }
    }

    mutating func query(_ name: String) async -> Verdict {
        if self.version == nil {
            self.version = await self.ask(.kafka([.version]))
        }
        guard case .strings(let unsupported)? = self.version?["unsupported"] else {
            return .untried(Self.silentBroker)
        }
        guard let entry = unsupported.first(where: { $0.hasPrefix("\(name): ") }) else {
            return .passed
        }
        return .flawed(
            .init(
                summary: "the broker does not support the query '\(name)'",
                cause: String(entry.dropFirst("\(name): ".count)),
                remedy: "remove these runbooks from 'watch'"
            )
        )
    }

    func tool(_ name: String, _ need: Need) async -> Verdict {
        let reply = await self.shell(#"check_tool "$1""#, name, for: need)
        // The shell's status for a missing program; any other failure is the container engine's.
        let isMissing = reply.status == 127
        let place = need.tools.map { "\($0.directory) \($0.site(on: self.node, in: self.inventory).text)" } ?? ""
        return reply.verdict(
            isMissing
                ? .init(summary: "tools are missing in \(place)", cause: name, remedy: "correct 'settings.kafka_bin'")
                : .init(summary: "the tools in \(place) cannot be started", cause: reply.line)
        )
    }

    func connection(_ need: Need) async -> Verdict {
        guard !self.verdicts.contains(where: { $0.key.tools == need.tools && $0.value.isFailure }),
            await self.tool(Self.testTool, need) == .passed
        else {
            return .untried("a tool or its properties file is missing")
        }
        guard await self.ask(.kafka([.metadata]))["serving"] == .bool(true) else {
            return .untried(Self.silentBroker)
        }
        let reply = await self.shell(Self.connectionScript, Self.testTool, for: need, timeout: Self.toolTimeout)
        let flaw = Verdict.Flaw(
            summary: "Kafka's tools cannot list the topics, although the broker is serving",
            cause: reply.line,
            remedy: "check 'settings.bootstrap' and 'settings.command_config', and that the tools find Java"
        )
        return reply.verdict(flaw)
    }

    private static let silentBroker = "the broker is not serving"
}
