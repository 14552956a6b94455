// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Doctor
import Subprocess
import SystemPackage

/// Finds this process's library files, and asks the package manager which packages own them.
package struct LoadedLibraries: Sendable {
    /// The timeout for one package manager query.
    private static let timeLimit = Duration.seconds(20)
    private static let answerLimit = 64 << 10

    /// The files that are mapped into this process.
    private let files: [String]

    /// `maps` is the text of `/proc/self/maps`.
    package init(maps: String) {
        let paths = maps.split(separator: "\n").compactMap { line in
            line.firstIndex(of: "/").map { String(line[$0...]) }
        }
        self.files = Set(paths).sorted()
    }

    /// Returns the package that installed a library.
    package func package(of library: Library) async -> PackageFacts {
        guard let file = self.files.first(where: { Self.name($0).hasPrefix(library.fileName) }) else {
            return .unknown(because: "\(library.fileName)* is not loaded")
        }
        guard let owner = await Self.ask(["--search"] + Self.paths(of: file)) else {
            return .unknown(because: "dpkg-query is missing or did not respond")
        }
        guard let package = Self.owner(of: file, in: owner) else {
            return .none(file: file)
        }
        guard let revision = await Self.ask(["--show", "--showformat=${Version}", package]), !revision.isEmpty else {
            return .unknown(because: "dpkg-query does not know the package \(package)")
        }
        return .debian(name: String(package.prefix { $0 != ":" }), revision: DebianVersion(revision))
    }

    /// Finds a file's package in output lines such as `libssh-4:amd64: /usr/lib/x86_64-linux-gnu/libssh.so.4.9.6`.
    static func owner(of file: String, in answer: String) -> String? {
        let names = self.paths(of: file)
        for line in answer.split(separator: "\n") {
            guard let colon = line.firstRange(of: ": ") else {
                continue
            }
            if names.contains(String(line[colon.upperBound...])) {
                return String(line[..<colon.lowerBound])
            }
        }
        return nil
    }

    /// A file may be registered under its path from before /lib became a link to /usr/lib.
    private static func paths(of file: String) -> [String] {
        [file, file.hasPrefix("/usr/") ? String(file.dropFirst(4)) : "/usr\(file)"]
    }

    private static func name(_ path: String) -> String {
        String(path.split(separator: "/").last ?? "")
    }

    /// Returns the program's output, even if it found nothing, or `nil` if it could not be run.
    private static func ask(_ words: [String]) async -> String? {
        await withTaskGroup(of: String?.self) { group in
            group.addTask {
                let result = try? await Subprocess.run(
                    .name("dpkg-query"),
                    arguments: Arguments(words),
                    output: .string(limit: Self.answerLimit),
                    error: .discarded
                )
                return result?.standardOutput
            }
            group.addTask {
                try? await Task.sleep(for: Self.timeLimit, clock: .continuous)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }
}

extension Library {
    /// The file name, without its version.
    fileprivate var fileName: String {
        switch self {
        case .libssh: "libssh.so"
        case .libcurl: "libcurl.so"
        case .libyaml: "libyaml-0.so"
        case .sqlite: "libsqlite3.so"
        case .openssl: "libcrypto.so"
        }
    }
}
