// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The size limits of a YAML file.
///
/// The defaults allow a runbook with a hundred thousand steps, and limit a small hostile file to milliseconds of work.
package struct YAMLLimits: Hashable, Sendable {
    /// The maximum file size.
    package var bytes: Int
    /// The maximum nesting depth.
    ///
    /// It also protects libyaml, whose time is quadratic in the depth.
    package var depth: Int
    /// The maximum number of values after alias expansion, not counting keys.
    ///
    /// A long file may have one for every ``bytesPerNode`` bytes, so memory grows only with the file size.
    package var nodes: Int
    /// The maximum number of keys in one mapping.
    package var keys: Int
    /// The maximum line length in bytes.
    package var line: Int
    /// The maximum number of diagnostics for one file.
    package var diagnostics: Int

    package init(
        bytes: Int = 16 << 20,
        depth: Int = 64,
        nodes: Int = 200_000,
        keys: Int = 2_000,
        line: Int = 1 << 20,
        diagnostics: Int = 100
    ) {
        self.bytes = bytes
        self.depth = depth
        self.nodes = nodes
        self.keys = keys
        self.line = line
        self.diagnostics = diagnostics
    }

    /// A safe lower bound, since runbooks average twelve bytes per value.
    package static let bytesPerNode = 8

    /// Returns the value limit for a file of this size.
    func nodes(inFileOf bytes: Int) -> Int { max(self.nodes, bytes / Self.bytesPerNode) }
}

/// The optional YAML features that a kind of file allows.
package struct YAMLFeatures: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// `<<: *defaults`, merged one level deep: keys of the mapping win, then earlier mappings of a list.
    package static let mergeKeys = Self(rawValue: 1)

    /// Runbooks allow no merge keys, so that they can be read from top to bottom.
    package static let runbook: Self = []
    package static let configuration: Self = [.mergeKeys]
}
