// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// What a port sent in response to ``RemoteCall/greeting``.
package enum GreetingReply: Hashable, Sendable {
    case accepted
    /// A TLS alert.
    case tls
    case otherProtocol

    package init(parsing bytes: [UInt8]) throws(WireError) {
        var input = ByteReader(bytes)
        switch try input.byte() {
        case 0x4E:
            // The client's address and port, as the server sees them.
            _ = try input.take(Int(try input.integer(UInt16.self)) + 4)
            self = .accepted
        case 0x15: self = .tls
        default: self = .otherProtocol
        }
    }
}

/// An object that a JVM exports.
///
/// The host name in the stub is dropped: it is often unreachable, and a server must not direct a login to another host.
package struct RemoteReference: Hashable, Sendable {
    static let idLength = 22

    let id: [UInt8]
    package let port: UInt16
    /// The class with which a Java client would connect; `nil` for a plain socket.
    package let socketFactory: String?

    /// Whether the socket factory is the JDK's for TLS, or is named like one.
    package var usesTLS: Bool {
        let name = self.socketFactory?.lowercased().utf8.split(separator: UInt8(ascii: ".")).last.map(Array.init) ?? []
        return name.indices.contains { name[$0...].starts(with: "ssl".utf8) || name[$0...].starts(with: "tls".utf8) }
    }
}

/// An exception that a remote method threw.
package struct RemoteException: Hashable, Sendable, CustomStringConvertible {
    package let className: String
    package let message: String?

    package var description: String {
        self.message.map { "\(self.className): \($0)" } ?? self.className
    }
}

/// The return of one remote call.
package struct RemoteReply: Sendable {
    /// The most causes of an exception that are followed.
    private static let causeLimit = 8

    let id: [UInt8]
    let graph: ObjectGraph
    let value: JavaValue
    private let isException: Bool

    /// Parses a reply from its first byte.
    ///
    /// JRMP has no lengths, so only ``WireError/incomplete`` shows that more bytes must be read.
    package init(parsing bytes: [UInt8], isVoid: Bool = false) throws(WireError) {
        var input = ByteReader(bytes)
        for expected in [0x51] + StreamCode.header + [StreamCode.block, 15] {
            guard try input.byte() == expected else { throw .malformed("it does not start as a return") }
        }
        let kind = try input.byte()
        guard kind == 1 || kind == 2 else { throw .malformed("it is neither a value nor an exception") }
        self.isException = kind == 2
        self.id = try input.take(14)
        var reader = ObjectStreamReader(input)
        self.value = isVoid && kind == 1 ? .null : try reader.value()
        self.graph = reader.graph
    }

    /// The innermost cause of the exception; `nil` if the call returned normally.
    package var exception: RemoteException? {
        guard self.isException else { return nil }
        guard var thrown = self.graph.object(self.value) else {
            return RemoteException(className: "an unknown exception", message: nil)
        }
        for _ in 0..<Self.causeLimit {
            // Exceptions that predate `Throwable.cause` have a field of their own.
            let causes = ["detail", "exception", "runtimeException", "error", "cause"].map { thrown[$0] }
            guard let cause = causes.compactMap(self.graph.object).first else { break }
            thrown = cause
        }
        return RemoteException(className: thrown.className, message: self.graph.text(thrown["detailMessage"]))
    }

    /// The object whose stub was returned; `nil` for any other value.
    package var reference: RemoteReference? {
        guard !self.isException, let object = self.graph.object(self.value) else { return nil }
        // A dynamic proxy keeps the reference in its invocation handler.
        let stub = self.graph.object(object["h"]) ?? object
        var input = ByteReader(stub.extraBytes)
        do throws(WireError) {
            let type = try input.text()
            guard type == "UnicastRef" || type == "UnicastRef2" else { return nil }
            let hasFactory = type == "UnicastRef2" ? try input.byte() == 1 : false
            _ = try input.text()
            guard let port = UInt16(exactly: try input.integer(Int32.self)), port != 0 else { return nil }
            let factory = hasFactory ? stub.extraValues.first.flatMap(self.graph.object)?.className : nil
            return RemoteReference(id: try input.take(RemoteReference.idLength), port: port, socketFactory: factory)
        } catch {
            return nil
        }
    }
}
