// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import Glibc

/// The locations of the programs and jars that the lab needs.
///
/// An absolute path is used as is. A bare name is searched in `PATH` and then in Debian's usual directories, because an
/// ordinary user's `PATH` lacks `/usr/sbin`.
package struct Programs: Hashable, Sendable, Codable {
    package var java = "java"
    /// sshd re-executes itself for each connection, so it requires an absolute path.
    package var sshd = "sshd"
    package var sshKeygen = "ssh-keygen"
    package var setsid = "setsid"
    package var flock = "flock"
    /// The directory that contains `zookeeper.jar`.
    package var jars = "/usr/share/java"

    package init() {}

    /// The same programs by absolute path, or an error that names all that are missing.
    func resolved(needsZooKeeper: Bool = true) throws(LabError) -> Programs {
        var resolved = self
        var missing: [String] = []
        var packages: [String] = []
        func need(_ what: String, from package: String) {
            missing.append(what)
            if !packages.contains(package) {
                packages.append(package)
            }
        }
        let programs: [(WritableKeyPath<Programs, String>, package: String)] = [
            (\.java, "default-jre-headless"), (\.sshd, "openssh-server"), (\.sshKeygen, "openssh-client"),
            (\.setsid, "util-linux"), (\.flock, "util-linux"),
        ]
        for (program, package) in programs {
            if let path = Self.find(self[keyPath: program]) {
                resolved[keyPath: program] = path
            } else {
                need("the program '\(self[keyPath: program])'", from: package)
            }
        }
        if needsZooKeeper, access(self.jars + "/zookeeper.jar", R_OK) != 0 {
            need("'\(self.jars)/zookeeper.jar'", from: "zookeeper")
        }
        guard missing.isEmpty else {
            throw LabError(
                .programMissing,
                "the lab needs \(missing.joined(separator: " and ")); install with: apt-get install "
                    + "--no-install-recommends \(packages.joined(separator: " "))"
            )
        }
        return resolved
    }

    private static func find(_ program: String) -> String? {
        guard !program.contains("/") else {
            return access(program, X_OK) == 0 ? program : nil
        }
        let path = ProcessInfo.processInfo.environment["PATH"] ?? ""
        let directories = path.split(separator: ":").map(String.init) + ["/usr/sbin", "/usr/bin", "/sbin", "/bin"]
        return directories.filter { $0.hasPrefix("/") }.map { "\($0)/\(program)" }.first { access($0, X_OK) == 0 }
    }
}
