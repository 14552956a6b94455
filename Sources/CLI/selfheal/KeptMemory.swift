// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux

/// Memory that a process keeps once it has needed it.
///
/// What one run needs is free when it has ended. Given back to the kernel, it would have to be fetched again for the next one, page by page, which took a
/// fifth of the time that the engine needs for a hundred runs at once.
enum KeptMemory {
    /// So much may lie there unused, in each of the heap's parts.
    private static let room: CInt = 64 << 20
    /// Blocks from this size on are fetched and given back by themselves.
    private static let largeBlock: CInt = 4 << 20

    static func begin() {
        mallopt(M_TRIM_THRESHOLD, self.room)
        mallopt(M_MMAP_THRESHOLD, self.largeBlock)
    }
}
