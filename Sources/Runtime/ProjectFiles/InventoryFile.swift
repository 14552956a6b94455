// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
package import InventoryImport
import SecretSources

/// Reads an inventory file, and Ansible's variable files and settings.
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
            let entries = self.entries(in: base + directory.rawValue)
            let all = Set(entries)
            for entry in entries {
                for path in self.files(at: "\(base)\(directory.rawValue)/\(entry)", depth: 1) {
                    switch TextFile.readStored(path) {
                    case .success(let bytes):
                        let file = SourceText(path: path, bytes: bytes)
                        inventory.add(variables: file, entry: entry, among: all, in: directory)
                    case .failure(let problem): inventory.skip(file: path, because: problem.reason)
                    }
                }
            }
        }
        let settings = self.settingsPath(beside: base, &inventory)
        if let path = settings {
            switch TextFile.readStored(path) {
            case .success(let bytes): inventory.add(settings: SourceText(path: path, bytes: bytes))
            case .failure(let problem): inventory.skip(file: path, because: problem.reason)
            }
        }
        // Ansible is usually started in the directory of its settings.
        let start = TextFile.directory(of: settings ?? source.path)
        return try inventory.converted { name in
            let home = SecretReading.variable("HOME") ?? "~"
            let path =
                name.hasPrefix("~/") ? home + String(name.dropFirst()) : name.hasPrefix("/") ? name : "\(start)/\(name)"
            return (try? TextFile.readStored(path).get()).map { SourceText(path: path, bytes: $0) }
        }
    }

    /// Finds `ansible.cfg` as Ansible does, and also in the inventory's directory and the two above it.
    private static func settingsPath(beside base: String, _ inventory: inout AnsibleInventory) -> String? {
        if let path = SecretReading.variable("ANSIBLE_CONFIG"), !path.isEmpty {
            return FileTree.names(in: path).isEmpty ? path : path + "/ansible.cfg"
        }
        for directory in ["", base, base + "../", base + "../../"] where access(directory + "ansible.cfg", F_OK) == 0 {
            var status = stat()
            guard stat(directory + ".", &status) == 0, status.st_mode & S_IWOTH != 0 else {
                return directory + "ansible.cfg"
            }
            inventory.skip(
                file: directory + "ansible.cfg",
                because: "all users can write to its directory; name it in ANSIBLE_CONFIG"
            )
        }
        let personal = SecretReading.variable("HOME").map { ["\($0)/.ansible.cfg"] } ?? []
        return (personal + ["/etc/ansible/ansible.cfg"]).first { access($0, F_OK) == 0 }
    }

    /// Returns a directory's entries without hidden files and backups, which Ansible ignores too.
    private static func entries(in directory: String) -> [String] {
        FileTree.names(in: directory).filter { !$0.hasPrefix(".") && !$0.hasSuffix("~") }
    }

    private static func files(at path: String, depth: Int) -> [String] {
        guard depth < self.depthLimit, !FileTree.names(in: path).isEmpty else {
            return [path]
        }
        return self.entries(in: path).flatMap { name -> [String] in
            let isRead = !name.contains(".") || [".yml", ".yaml", ".json"].contains(where: name.hasSuffix)
            return isRead ? self.files(at: "\(path)/\(name)", depth: depth + 1) : []
        }
    }
}
