// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A connection that needs more than a plain socket, such as one with TLS.
///
/// Calls must not overlap.
package protocol ByteStream: Sendable {
    /// Sends a request and reads an exact number of response bytes.
    func exchange(_ bytes: [UInt8], receiving count: Int, timeout: Duration) async throws(SocketFailure) -> [UInt8]

    /// Sends a request and returns the first response bytes that arrive, or none if the peer has closed its side.
    func exchange(_ bytes: [UInt8], receivingUpTo limit: Int, timeout: Duration) async throws(SocketFailure) -> [UInt8]
}
