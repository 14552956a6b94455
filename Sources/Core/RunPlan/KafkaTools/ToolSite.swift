// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The place where a step with `uses` finds Kafka's tools and files, for one target.
package struct ToolSite: Hashable, Sendable, Codable {
    enum Place: Hashable, Sendable, Codable {
        case host
        /// The script runs on the host, and its tools run in this container.
        case container(engine: ContainerEngine, name: String)
        case local

        private enum CodingKeys: String, CodingKey {
            case host = "host"
            case container = "container"
            case local = "local"
        }

        private enum ContainerCodingKeys: String, CodingKey {
            case engine = "engine"
            case name = "name"
        }
    }

    private enum CodingKeys: String, CodingKey {
        case tools = "tools"
        case place = "place"
        case bootstrap = "bootstrap"
        case become = "become"
    }

    let tools: KafkaTools
    var place: Place
    var bootstrap: String
    /// The user that the container engine needs, in place of the node's default.
    package internal(set) var become: Become?

    /// Whether the step runs on the engine's machine instead of its target.
    package var isLocal: Bool { self.place == .local }

    /// The place, as in `in the podman container kafka`.
    package var text: String {
        switch self.place {
        case .host: "on the node's host"
        case .container(let engine, let name): "in the \(engine.rawValue) container \(name)"
        case .local: "on the engine's machine"
        }
    }

    /// The place and the settings, which previews show and retries compare.
    package var summary: String {
        guard !self.tools.names.isEmpty else {
            return "files \(self.text)"
        }
        let config = self.tools.commandConfig.isEmpty ? "" : ", command_config \(self.tools.commandConfig)"
        return "tools from \(self.tools.directory) \(self.text), bootstrap \(self.bootstrap)\(config)"
    }
}
