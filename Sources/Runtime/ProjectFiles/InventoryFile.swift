// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import InventoryImport

/// Reads an inventory file, and the Ansible variable files beside it.
package enum InventoryFile {
    /// The number of directory levels that are read below `group_vars` and `host_vars`.
    private static let depthLimit = 4

    /// Converts the file, whose format is detected unless it is given.
    package static func convert(
        _ source: SourceText,
        as format: InventoryFormat?
    ) throws(ImportFailure) -> ImportedInventory {
        guard (format ?? InventoryFormat(of: source)) == .ansible else {
            return try SSHConfigFile.convert(source)
        }
        var inventory = try AnsibleInventory(source)
        let base = source.path.contains("/") ? TextFile.directory(of: source.path) + "/" : ""
        for directory in AnsibleInventory.VariableDirectory.allCases {
            for entry in self.entries(in: base + directory.rawValue) {
                for path in self.files(at: "\(base)\(directory.rawValue)/\(entry)", depth: 1) {
                    switch TextFile.readStored(path) {
                    case .success(let bytes):
                        inventory.add(variables: SourceText(path: path, bytes: bytes), entry: entry, in: directory)
                    case .failure(let problem): inventory.skip(file: path, because: problem.reason)
                    }
                }
            }
        }
        return try inventory.converted()
    }

    /// Returns a directory's entries without hidden files and backups, which Ansible ignores too.
    private static func entries(in directory: String) -> [String] {
        TestFiles.names(in: directory).filter { !$0.hasPrefix(".") && !$0.hasSuffix("~") }
    }

    private static func files(at path: String, depth: Int) -> [String] {
        guard depth < self.depthLimit, !TestFiles.names(in: path).isEmpty else {
            return [path]
        }
        return self.entries(in: path).flatMap { name -> [String] in
            let isRead = !name.contains(".") || [".yml", ".yaml", ".json"].contains(where: name.hasSuffix)
            return isRead ? self.files(at: "\(path)/\(name)", depth: depth + 1) : []
        }
    }
}
