// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
internal import Synchronization

/// One of the two places in which a system such as Debian keeps its certificate authorities.
///
/// With both, libcurl parses the whole bundle for every connection. From the directory alone it reads only the issuer that
/// it needs, and it caches the bundle alone. A transfer therefore uses one, and the other if that lacks the issuer.
enum SystemAuthorities: Sendable {
    case directory
    case bundle

    /// OpenSSL's results for a chain that leads to no trusted authority.
    static let unknownIssuerResults: Set<Int> = [2, 18, 19, 20, 21]

    private static let latest = Mutex<Self?>(clibcurl_has_both_authorities() ? .directory : nil)

    /// The source to try first, or `nil` if the system has only one.
    static var preferred: Self? { self.latest.withLock { $0 } }

    var other: Self { self == .directory ? .bundle : .directory }

    /// Makes this the first source, after it has had an issuer that the other lacked.
    func prefer() {
        Self.latest.withLock { $0 = self }
    }
}
