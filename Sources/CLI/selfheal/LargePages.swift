// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// Room on the heap in large pages, for what is made of a long file.
///
/// The kernel hands out memory when it is touched, 4 KiB at a time, which took a sixth of the time in which a runbook of ten thousand steps
/// is checked. Pages of 2 MiB take next to nothing of it, and where there are none, nothing is lost.
enum LargePages {
    private static let size = 2 << 20
    /// What is made of a file has about so many bytes for each of its own.
    private static let growth = 40
    private static let mostRoom = 1 << 30

    static func reserve(forFileOf bytes: Int) {
        let room = min(bytes * self.growth, self.mostRoom)
        guard room >= 4 * self.size else {
            return
        }
        // One piece of the heap, which also takes in large blocks and is not given back before the end.
        mallopt(M_MMAP_THRESHOLD, 32 << 20)
        mallopt(M_TRIM_THRESHOLD, .max)
        mallopt(M_TOP_PAD, CInt(room))
        let first = malloc(self.size)
        guard malloc_usable_size(first) > 0, let end = sbrk(0) else {
            return
        }
        free(first)
        let start = (Int(bitPattern: end) - room + self.size - 1) / self.size * self.size
        madvise(UnsafeMutableRawPointer(bitPattern: start), Int(bitPattern: end) - start, MADV_HUGEPAGE)
    }
}
