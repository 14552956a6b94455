// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLinux
internal import Glibc
import SystemIO

/// A proxy for the ssh-agent, because libssh would block our only thread while waiting for the real one.
///
/// The replies are written to the socket before libssh asks, so it never waits. They list one key and its certificates,
/// and refuse to sign. The sign request is then read back and sent to the real agent on another thread, and the second
/// attempt finds the signature. Any other request is an error.
final class AgentProxy {
    /// The identities that libssh offers, in order.
    ///
    /// Only the accepted one remains once the server has chosen.
    private var identities: [[UInt8]]
    private let ours: OwnedDescriptor

    /// Creates a proxy and passes one socket end to `give`, for libssh to close with its session.
    ///
    /// Fails if no descriptors are left or `give` refuses.
    init?(_ identities: [[UInt8]], give: (CInt) -> Bool) {
        self.identities = identities
        var ends: [CInt] = [-1, -1]
        let type = CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        guard unsafe socketpair(AF_UNIX, type, 0, &ends) == 0 else { return nil }
        self.ours = OwnedDescriptor(number: ends[0])
        guard give(ends[1]) else {
            close(ends[1])
            return nil
        }
        self.writeReplies(answer: [SSHAgent.Message.failure])
    }

    /// Writes the replies for one attempt to the socket.
    func writeReplies(answer: [UInt8]) {
        let keys = self.identities.flatMap { WireReader.string($0) + WireReader.string(Array("selfheal".utf8)) }
        let identities = [SSHAgent.Message.identities] + WireReader.number(self.identities.count) + keys
        let bytes = WireReader.string(identities) + WireReader.string(answer)
        unsafe bytes.withUnsafeBytes { bytes in
            _ = unsafe send(self.ours.number, bytes.baseAddress, bytes.count, CInt(MSG_NOSIGNAL))
        }
    }

    /// Returns libssh's sign request, if a signature by our key is all that it has requested since the last call.
    func takeSignRequest() -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: 65_536)
        let count = unsafe bytes.withUnsafeMutableBytes { buffer in
            unsafe recv(self.ours.number, buffer.baseAddress, buffer.count, CInt(MSG_DONTWAIT))
        }
        guard count > 0 else { return nil }
        var reader = WireReader(Array(bytes.prefix(count)))
        guard let first = reader.string(), first.elementsEqual([SSHAgent.Message.requestIdentities]),
            let second = reader.string(), reader.byte() == nil
        else { return nil }
        var request = WireReader(Array(second))
        guard request.byte() == SSHAgent.Message.signRequest, let key = request.string(),
            self.identities.contains(Array(key))
        else { return nil }
        self.identities = [Array(key)]
        return Array(second)
    }
}
