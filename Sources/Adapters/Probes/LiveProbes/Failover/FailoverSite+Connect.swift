// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Failover
import RunPlan
import RunVocabulary

/// Reads and positions a mirror that runs in Kafka Connect.
extension FailoverSite {
    /// The URL of each connector that copies into a cluster, by name; empty for a dedicated MirrorMaker.
    func connectors(into cluster: String) -> [String: String] {
        var urls: [String: String] = [:]
        for node in self.nodes("mirror", of: cluster) {
            guard let url = node.labels["connect_url"] else { continue }
            let base = String(url.reversed().drop { $0 == "/" }.reversed())
            for name in LiveProbeRunner.names(in: node.labels["connectors"])
            where name.first != "."
                && name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "_.->".contains($0)) })
            {
                urls[name] = "\(base)/connectors/\(name.replacing(">", with: "%3E"))"
            }
        }
        return urls
    }

    func addConnectors(into cluster: String, to state: inout TargetState) async {
        for (name, url) in self.connectors(into: cluster).sorted(by: { $0.key < $1.key }) {
            do throws(FailoverProblem) {
                let response = try await self.send("GET", "\(url)/status")
                guard let status = response.json, let own = status["connector"]?["state"]?.stringValue else {
                    throw FailoverProblem(response.summary)
                }
                state.connectors[name] = own.printable
                for task in status["tasks"]?.arrayValue ?? [] {
                    state.failedTasks["\(name)-\(task["id"]?.intValue ?? 0)"] = TargetState.error(in: task)
                }
            } catch {
                state.unknown.append("the connector \(name) (\(error.message))")
                return
            }
        }
    }

    /// Sets the offsets of the stopped source connector, and returns `false` if the mirror does not run in Connect.
    func positionConnector(at offsets: [MirrorOffset], _ direction: Direction) async throws(FailoverProblem) -> Bool {
        var isPositioned = false
        let connectors = self.connectors(into: direction.target)
        for (name, url) in connectors {
            let configuration = try await self.send("GET", "\(url)/config")
            guard configuration.status == 200, let kind = configuration.json?["connector.class"]?.stringValue else {
                throw FailoverProblem("the connector \(name) cannot be read: status \(configuration.status)")
            }
            guard kind.hasSuffix("MirrorSourceConnector") else { continue }
            // Connect refuses a negative offset, and begins at the start without one.
            let list = offsets.map {
                ["partition": $0.partition, "offset": $0.offset["offset"] == -1 ? .null : $0.offset] as JSON
            }
            let response = try await self.send("PATCH", "\(url)/offsets", ["offsets": .array(list)])
            guard response.status == 200 else {
                let needs = "it must be STOPPED, in Connect 3.6 or later"
                throw FailoverProblem(
                    "the offsets of the connector \(name) were not set (\(needs)): \(response.summary)"
                )
            }
            isPositioned = true
        }
        guard isPositioned || connectors.isEmpty else {
            throw FailoverProblem(
                "the label 'connectors' of the mirror in \(direction.target) names no MirrorSourceConnector"
            )
        }
        return isPositioned
    }
}
