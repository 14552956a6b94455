// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension StringProtocol {
    /// Whether this host name or address is on the loopback interface.
    package var isLoopbackHost: Bool {
        // A name may begin with "127." as well; only digits and dots make it an address.
        ["localhost", "::1", "[::1]"].contains(self.lowercased())
            || self.hasPrefix("127.") && self.utf8.allSatisfy { (0x30...0x39).contains($0) || $0 == 0x2e }
    }
}
