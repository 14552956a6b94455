// Selfheal
// SPDX-License-Identifier: Apache-2.0

// `scripts/fuzz` compiles this file together with the decoder's.
#if !FUZZING
import JMXWire
#endif

/// Passes bytes to everything that reads a JVM's replies.
package enum JMXIntake {
    private static let paths = [nil, "used", "1", "0/0/0", "memoryUsageAfterGc/Eden Space/used"]

    /// Returns whether the bytes are a complete reply.
    @discardableResult
    package static func take(_ bytes: [UInt8]) -> Bool {
        _ = try? GreetingReply(parsing: bytes)
        guard let reply = try? RemoteReply(parsing: bytes) else { return false }
        _ = reply.exception?.description
        _ = reply.reference?.usesTLS
        for path in self.paths { _ = reply.attribute(at: path) }
        return true
    }
}

#if FUZZING
/// The entry point that libFuzzer calls with each input.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzOneInput(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    JMXIntake.take(Array(UnsafeBufferPointer(start: start, count: count)))
    return 0
}
#endif
