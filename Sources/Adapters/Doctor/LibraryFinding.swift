// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A system library that we call.
package enum Library: String, Hashable, Sendable, CaseIterable {
    case libssh
    case libcurl
    case libyaml
    case sqlite = "SQLite"
    case openssl = "OpenSSL"
}

/// A library as it is loaded into this process.
package struct LibraryFacts: Hashable, Sendable {
    package var library: Library
    /// The version that the library reports, or `nil` if it could not be queried.
    package var version: String?
    /// An associated component, such as libcurl's TLS library.
    package var with: String?
    package var package: PackageFacts

    package init(_ library: Library, version: String?, with: String? = nil, package: PackageFacts) {
        self.library = library
        self.version = version
        self.with = with
        self.package = package
    }
}

/// The origin of a loaded library.
package enum PackageFacts: Hashable, Sendable {
    case debian(name: String, revision: DebianVersion)
    /// The file belongs to no package.
    case none(file: String)
    case unknown(because: String)
}

/// The distribution's id and release, from `/etc/os-release`.
package struct Distribution: Hashable, Sendable {
    package var id: String
    package var codename: String

    package init(id: String, codename: String) {
        self.id = id
        self.codename = codename
    }

    package static let debian12 = Distribution(id: "debian", codename: "bookworm")

    /// Reads the text of `/etc/os-release`.
    package init(osRelease text: String) {
        var values: [Substring: String] = [:]
        for line in text.split(separator: "\n") {
            guard let equals = line.firstIndex(of: "=") else {
                continue
            }
            values[line[..<equals]] = line[line.index(after: equals)...].filter { $0 != "\"" && $0 != "'" }
        }
        self.init(id: values["ID"] ?? "", codename: values["VERSION_CODENAME"] ?? "")
    }
}

/// A library and its known defects.
package struct LibraryFinding: Hashable, Sendable {
    package var facts: LibraryFacts
    package var defects: [DefectFinding]

    /// Evaluates every known defect for this library.
    package init(_ facts: LibraryFacts, on distribution: Distribution) {
        self.facts = facts
        self.defects = KnownDefect.all.filter { $0.library == facts.library }.map { defect in
            DefectFinding(defect: defect, state: defect.state(of: facts, on: distribution))
        }
    }

    package var finding: Finding {
        let name = self.facts.library.rawValue
        guard let version = self.facts.version else {
            return Finding(name, .unknown, "its version could not be determined")
        }
        let open = self.defects.filter { $0.state == .open && $0.defect.notAffectedReason == nil }
        if !open.isEmpty {
            let what = open.map { "\($0.defect.id): \($0.defect.what)" }.joined(separator: "; ")
            return Finding(
                name,
                .wrong,
                "\(version) has known defects (\(what))",
                remedy: self.remedy(open.map(\.defect))
            )
        }
        let unknown = self.defects.filter { $0.state == .unknown }
        if !unknown.isEmpty {
            let ids = unknown.map(\.defect.id).joined(separator: ", ")
            return Finding(
                name,
                .unknown,
                "it is unknown whether \(ids) is fixed: \(self.whyUnknown(version))",
                remedy: "check with the library's vendor"
            )
        }
        let harmless = self.defects.filter { $0.state == .open }
        if let first = harmless.first {
            return Finding(
                name,
                .note,
                "\(first.defect.id) is not fixed, but does not affect Selfheal: \(first.defect.notAffectedReason ?? "")"
            )
        }
        return Finding(name, .fine, "all \(self.defects.count) known defects are fixed")
    }

    private func whyUnknown(_ version: String) -> String {
        switch self.facts.package {
        case .debian(let name, let revision):
            "the patches that the package \(name) \(revision) adds to \(version) are unknown"
        case .none(let file): "\(file) does not belong to a package, so it may have been built with the fix"
        case .unknown(let reason): "\(reason), and \(version) may include the fix as a patch"
        }
    }

    private func remedy(_ open: [KnownDefect]) -> String {
        if case .debian(let name, _) = self.facts.package, let newest = open.compactMap(\.debian12).max() {
            return "upgrade it to \(newest) or later: apt-get update && apt-get install --only-upgrade \(name)"
        }
        let versions = open.flatMap { $0.fixedIn + ($0.fixedSince.map { [$0] } ?? []) }
        let newest = versions.max().map { " \($0) or later" } ?? " a version with the fix"
        return "upgrade it to\(newest)"
    }
}

package struct DefectFinding: Hashable, Sendable {
    package var defect: KnownDefect
    package var state: DefectState
}

package enum DefectState: String, Hashable, Sendable {
    case fixed
    case open
    case unknown
}
