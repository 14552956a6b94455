// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The paths of the files that are embedded in the program.
///
/// `builtin:NAME` is a shipped runbook, and `builtin:NAME.test.yaml` is its test file.
package enum BuiltinPath {
    package static let prefix = "builtin:"

    /// Returns the part after the prefix and without `.yaml`, or `nil` if the path is an ordinary one.
    package static func name(in path: String) -> String? {
        guard path.hasPrefix(self.prefix) else {
            return nil
        }
        let name = path.dropFirst(self.prefix.count)
        return String(name.hasSuffix(".yaml") ? name.dropLast(".yaml".count) : name)
    }

    /// Resolves a reference in the file at `path`, or returns `nil` if it refers to an ordinary file.
    ///
    /// An embedded file can refer only to embedded files, so the working directory cannot change its meaning.
    package static func resolve(_ reference: String, from path: String) -> String? {
        if let name = self.name(in: reference) {
            return self.prefix + name
        }
        guard let referrer = self.name(in: path) else {
            return nil
        }
        let parts = referrer.split(separator: "/").dropLast().map(String.init) + [reference]
        return self.name(in: self.prefix + RunbookLoader.normal(parts.joined(separator: "/"))).map { self.prefix + $0 }
    }
}
