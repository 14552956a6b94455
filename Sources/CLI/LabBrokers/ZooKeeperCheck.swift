// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation

/// Asks a ZooKeeper member whether it serves, in place of the session that a real broker holds.
enum ZooKeeperCheck {
    static func serves(_ member: KafkaListenerAddress) -> Bool {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else {
            return false
        }
        defer { close(descriptor) }
        KafkaListener.setTimeout(of: descriptor, seconds: 1)
        guard member.withAddress({ connect(descriptor, $0, $1) }) == 0,
            send(descriptor, "srvr", 4, Int32(MSG_NOSIGNAL)) == 4
        else {
            return false
        }
        var bytes = [UInt8](repeating: 0, count: 1_024)
        let count = recv(descriptor, &bytes, 1_024, Int32(MSG_WAITALL))
        return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self).contains("Mode: ")
    }
}
