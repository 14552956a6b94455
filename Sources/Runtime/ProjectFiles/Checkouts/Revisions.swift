// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
package import RunPlan
import RunVocabulary
import RunbookLanguage
package import RunbookSource

/// Compares the files that were read with the commits of their checkouts; each commit is listed once.
package struct Revisions {
    private var checkouts: [String: Checkout?] = [:]
    private var commits: [Checkout: (id: String?, blobs: [String: String]?)] = [:]
    /// The texts of the configuration's files, by path.
    private let configuration: [String: String]
    private let configurationPath: String

    package init(configuration files: [SourceFile], at path: String) {
        self.configuration = Dictionary(files.map { ($0.path, $0.text) }) { first, _ in first }
        self.configurationPath = path
    }

    /// Returns the checkout of a runbook; a built-in one belongs to that of the configuration.
    package mutating func checkout(ofRunbook path: String) -> Checkout? {
        let directory = self.directory(ofRunbook: path)
        let checkout = self.checkouts[directory] ?? Checkout(containing: directory)
        self.checkouts[directory] = .some(checkout)
        return checkout
    }

    package func directory(ofRunbook path: String) -> String {
        TextFile.directory(of: BuiltinPath.name(in: path) == nil ? path : self.configurationPath)
    }

    /// Returns the revision of a runbook that was read from these texts, or `nil` if it is in no checkout.
    package mutating func revision(ofRunbook path: String, texts: [String: String]) -> ProjectRevision? {
        guard let checkout = self.checkout(ofRunbook: path) else {
            return nil
        }
        let isFirst = self.commits[checkout] == nil
        if isFirst {
            let id = checkout.commit
            self.commits[checkout] = (id, id.flatMap { GitListing.blobs(of: $0, in: checkout.root) })
        }
        guard let (id, blobs) = self.commits[checkout], let id else {
            return nil
        }
        guard let blobs else {
            return ProjectRevision(commit: id, filesDiffer: nil)
        }
        if isFirst {
            // A configuration outside the checkout is no part of its commit.
            self.differingConfigurations[checkout] = Self.differ(
                self.configuration,
                from: blobs,
                in: checkout,
                ifOutside: false
            )
        }
        let differs =
            self.differingConfigurations[checkout] == true
            || Self.differ(texts, from: blobs, in: checkout, ifOutside: true)
        return ProjectRevision(commit: id, filesDiffer: differs)
    }

    private var differingConfigurations: [Checkout: Bool] = [:]

    private static func differ(
        _ texts: [String: String],
        from blobs: [String: String],
        in checkout: Checkout,
        ifOutside: Bool
    ) -> Bool {
        texts.contains { path, text in
            guard BuiltinPath.name(in: path) == nil else {
                return false
            }
            guard let real = FileTree.realPath(of: path), real.hasPrefix(checkout.root + "/") else {
                return ifOutside
            }
            let blob = blobs[String(real.dropFirst(checkout.root.count + 1))]
            let object = Array("blob \(text.utf8.count)\0\(text)".utf8)
            let digest =
                blob?.utf8.count == 64 ? Array(SHA256.hash(data: object)) : Array(Insecure.SHA1.hash(data: object))
            return blob != digest.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        }
    }
}
