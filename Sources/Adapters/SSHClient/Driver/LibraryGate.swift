// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibssh
internal import Glibc
internal import Synchronization

/// Keeps threads out of libssh once the process is exiting.
///
/// `exit` tears down the global state of libssh and its crypto library while other threads may still run. Each of our
/// threads therefore enters this gate before calling libssh, and leaves it before waiting. A thread that arrives during
/// exit blocks forever.
enum LibraryGate {
    private struct State {
        var inside = 0
        var isClosed = false
    }

    private static let state = Mutex(State())
    /// How long `exit` waits for the threads inside.
    ///
    /// They never block, so it usually takes milliseconds. Only decrypting a key with a passphrase takes longer.
    private static let timeoutMilliseconds = 5_000

    /// Registers the exit handler.
    ///
    /// Call it before using libssh. Repeated calls are harmless.
    static func prepare() {
        self.closesAtExit
    }

    private static let closesAtExit: Void = {
        // Exit handlers run in reverse order. Requesting a random byte makes the libraries register theirs first.
        var byte: UInt8 = 0
        ssh_init()
        unsafe ssh_get_random(&byte, 1, 0)
        atexit { LibraryGate.close() }
    }()

    static func enter() {
        guard self.enterIfOpen() else {
            while true {
                pause()
            }
        }
    }

    static func leave() {
        self.state.withLock { $0.inside -= 1 }
    }

    /// Runs `body` unless the process is exiting, for cleanup that may then be skipped.
    static func ifOpen(_ body: () -> Void) {
        if self.enterIfOpen() {
            body()
            self.leave()
        }
    }

    private static func enterIfOpen() -> Bool {
        self.state.withLock { state in
            guard !state.isClosed else { return false }
            state.inside += 1
            return true
        }
    }

    private static func close() {
        self.state.withLock { $0.isClosed = true }
        for _ in 0..<self.timeoutMilliseconds {
            if self.state.withLock({ $0.inside == 0 }) { return }
            usleep(1_000)
        }
    }
}
