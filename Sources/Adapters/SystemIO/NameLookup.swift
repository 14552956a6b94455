// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux

/// The result of a name lookup.
package enum NameLookup: Sendable {
    case found([SocketAddress])
    case notFound
    case failed(String)

    /// Asks the system's resolver, which may block for as long as its own configuration says.
    package static func resolve(_ name: String, port: UInt16, limit: Int) -> Self {
        var hints = unsafe addrinfo()
        unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        unsafe hints.ai_flags = AI_NUMERICSERV
        var list: UnsafeMutablePointer<addrinfo>?
        let status = unsafe getaddrinfo(name, String(port), &hints, &list)
        defer { unsafe freeaddrinfo(list) }
        switch status {
        case 0: break
        case EAI_NONAME, -5: return .notFound  // -5 is EAI_NODATA: the name exists and has no address.
        case EAI_SYSTEM: return .failed(systemErrorText(clinux_errno()))
        case let status: return .failed(unsafe String(cString: gai_strerror(status)))
        }
        var addresses: [SocketAddress] = []
        var next = unsafe list
        while let entry = unsafe next, addresses.count < limit {
            if let address = unsafe entry.pointee.ai_addr,
                let copy = unsafe SocketAddress(copying: address, length: entry.pointee.ai_addrlen)
            {
                addresses.append(copy)
            }
            unsafe next = entry.pointee.ai_next
        }
        return addresses.isEmpty ? .notFound : .found(addresses)
    }
}
