// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunStorage
import RunVocabulary
package import SelfhealConfiguration
import Synchronization

/// The name that tells the alerts of one installation from those of another at a shared pager.
///
/// It is derived from the store, so all daemons of a store have the same. Each keeps a copy as a ``LocalMarker``, for the
/// times when the store cannot be opened.
package enum Deployment {
    private static let marker = "deployment"
    /// By the store's directory, so that a page does not wait for a volume that hangs.
    private static let known = Mutex<[String: String]>([:])

    /// Returns the name; before a daemon has opened the store, it is that of this machine and directory.
    package static func name(of configuration: SelfhealConfiguration) -> String {
        let directory = configuration.storeDirectory
        if let name = self.known.withLock({ $0[directory] }) {
            return name
        }
        let copy = LocalMarker(self.marker, beside: directory).value.flatMap { $0.isEmpty ? nil : $0 }
        let name = copy ?? self.digest("\(self.hostName) \(directory.absolutePath)")
        self.known.withLock { $0[directory] = name }
        return name
    }

    /// Takes the name from a store that a leader has opened, and returns whether it has one.
    package static func read(from store: StoreState) async -> Bool {
        guard let family = await store.read({ try await $0.value(for: StateKeys.receiptFamily) }) ?? nil else {
            return false
        }
        self.adopt(family, in: store.configuration)
        return true
    }

    static func adopt(_ family: String, in configuration: SelfhealConfiguration) {
        let name = self.digest(family)
        self.known.withLock { $0[configuration.storeDirectory] = name }
        LocalMarker(self.marker, beside: configuration.storeDirectory).set(name)
    }

    private static func digest(_ text: String) -> String {
        String(ContentDigest(of: Array(text.utf8)).hexadecimal.prefix(8))
    }

    private static var hostName: String {
        var bytes = [CChar](repeating: 0, count: 256)
        _ = gethostname(&bytes, bytes.count - 1)
        return String(decoding: bytes.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}

extension Engine {
    /// Takes the name of the deployment from the store.
    package func adoptDeployment() async throws {
        Deployment.adopt(try await self.family(), in: self.configuration)
    }
}
