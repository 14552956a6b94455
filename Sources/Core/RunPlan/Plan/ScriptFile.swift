// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The name, arguments and neighbours of a project's script, whose text is in its command.
///
/// An argument is a template in a plan, and a text in an action.
package struct ScriptFile<Argument: Hashable & Sendable & Codable>: Hashable, Sendable, Codable {
    /// The normalized path from the runbook's directory.
    package var path: String
    package var arguments: [Argument]
    package var neighbours: [ScriptNeighbour]

    package init(path: String, arguments: [Argument], neighbours: [ScriptNeighbour]) {
        self.path = path
        self.arguments = arguments
        self.neighbours = neighbours
    }

    /// The path and the text of each neighbour, for comparisons.
    package var neighbourTexts: [String] {
        self.neighbours.flatMap { [$0.path, $0.text] }
    }

    package func with(arguments: [String]) -> ScriptFile<String> {
        ScriptFile<String>(path: self.path, arguments: arguments, neighbours: self.neighbours)
    }

    private enum CodingKeys: String, CodingKey {
        case path = "path"
        case arguments = "arguments"
        case neighbours = "neighbours"
    }
}

/// A file of the project that is sent with a script.
package struct ScriptNeighbour: Hashable, Sendable, Codable {
    /// The normalized path from the runbook's directory.
    package var path: String
    package var text: String

    package init(path: String, text: String) {
        self.path = path
        self.text = text
    }

    /// Whether it is a program, and not data.
    package var isScript: Bool {
        self.text.unicodeScalars.drop { $0 == "\u{FEFF}" }.starts(with: "#!".unicodeScalars)
            || [".sh", ".bash"].contains(where: self.path.hasSuffix)
    }

    private enum CodingKeys: String, CodingKey {
        case path = "path"
        case text = "text"
    }
}
