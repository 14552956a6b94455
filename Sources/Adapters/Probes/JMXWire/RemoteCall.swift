// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The requests of JRMP, the protocol of Java RMI, that reading an attribute needs.
package enum RemoteCall {
    /// Opens a connection in the stream protocol.
    package static let greeting = Array("JRMI".utf8) + [0, 2, 0x4B]
    /// Follows the server's reply to the greeting: the client's own endpoint, which is empty because it exports nothing.
    package static let clientEndpoint = [UInt8](repeating: 0, count: 6)

    /// Asks the registry for the JMX server.
    package static var lookup: [UInt8] {
        let registry = [UInt8](repeating: 0, count: RemoteReference.idLength)
        return self.call(registry, operation: 2, hash: 4_905_912_898_345_647_071) + self.string("jmxrmi")
    }

    /// `RMIServer.newClient`, which logs in and returns a connection.
    package static func newClient(of server: RemoteReference, login: (user: String, password: String)?) -> [UInt8] {
        let call = self.call(server.id, hash: -1_089_742_558_549_201_240)
        guard let login else { return call + [StreamCode.null] }
        let type = self.description("[Ljava.lang.String;", version: 0xADD2_56E7_E91D_7B47, flags: 2)
        let strings = self.string(login.user) + self.string(login.password)
        return call + [StreamCode.array] + type + self.bytes(Int32(2)) + strings
    }

    /// `RMIConnection.getAttribute`, without a delegation subject.
    package static func getAttribute(_ attribute: String, of mbean: String, over connection: RemoteReference) -> [UInt8]
    {
        let type = self.description("javax.management.ObjectName", version: 0x0F03_A71B_EB6D_15CF, flags: 3)
        let name = [StreamCode.object] + type + self.string(mbean) + [StreamCode.endOfBlocks]
        return self.call(connection.id, hash: -1_089_783_104_982_388_203) + name + self.string(attribute)
            + [StreamCode.null]
    }

    /// `RMIConnection.close`, which ends the thread that the JVM keeps for the connection.
    package static func close(_ connection: RemoteReference) -> [UInt8] {
        self.call(connection.id, hash: -4_742_752_445_160_157_748)
    }

    /// Lets the JVM release the objects of a reply, which it otherwise keeps for five minutes.
    ///
    /// Selfheal takes no leases, so this must follow the last use of those objects. It has no reply.
    package static func acknowledge(_ reply: RemoteReply) -> [UInt8] {
        [0x54] + reply.id
    }

    /// Starts a call; the operation -1 selects the method by its hash.
    private static func call(_ object: [UInt8], operation: Int32 = -1, hash: Int64) -> [UInt8] {
        let target = object + self.bytes(operation) + self.bytes(hash)
        return [0x50] + StreamCode.header + [StreamCode.block, UInt8(target.count)] + target
    }

    /// Describes a class without fields, code base or superclass.
    private static func description(_ name: String, version: UInt64, flags: UInt8) -> [UInt8] {
        let head = [StreamCode.classDescription] + self.bytes(UInt16(name.utf8.count)) + Array(name.utf8)
        return head + self.bytes(version) + [flags, 0, 0, StreamCode.null, StreamCode.endOfBlocks, StreamCode.null]
    }

    private static func string(_ text: String) -> [UInt8] {
        let encoded = text.utf16.flatMap { unit -> [UInt8] in
            let last = 0x80 | UInt8(unit & 0x3F)
            switch unit {
            case 1..<0x80: return [UInt8(unit)]
            case ..<0x800: return [0xC0 | UInt8(unit >> 6), last]
            default: return [0xE0 | UInt8(unit >> 12), 0x80 | UInt8(unit >> 6 & 0x3F), last]
            }
        }
        guard let length = UInt16(exactly: encoded.count) else {
            return [StreamCode.longString] + self.bytes(Int64(encoded.count)) + encoded
        }
        return [StreamCode.string] + self.bytes(length) + encoded
    }

    private static func bytes<Number: FixedWidthInteger>(_ number: Number) -> [UInt8] {
        stride(from: Number.bitWidth - 8, through: 0, by: -8).map { UInt8(truncatingIfNeeded: number >> $0) }
    }
}
