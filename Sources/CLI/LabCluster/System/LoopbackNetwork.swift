// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Glibc
import SystemIO

/// Chooses a 127.0.A.x network, so that several labs can run side by side.
///
/// On Linux all of 127.0.0.0/8 is loopback, so every host can have its own address and use the same ports.
enum LoopbackNetwork {
    /// 127.0.0.x and 127.0.1.x are used by Debian itself.
    static let choices = 2...254

    /// Members are .1, .2, …; brokers .11, .12, …; controllers .21, .22, .23; the clients' host is .31.
    static func memberAddress(_ number: Int, network: Int) -> String { "127.0.\(network).\(number)" }
    static func brokerAddress(_ number: Int, network: Int) -> String { "127.0.\(network).\(10 + number)" }
    static func controllerAddress(_ number: Int, network: Int) -> String { "127.0.\(network).\(20 + number)" }
    static func clientAddress(network: Int) -> String { "127.0.\(network).31" }

    /// Returns the first network without listeners, starting at one derived from the directory name.
    ///
    /// Two labs that start simultaneously could still choose the same network. Different starting points make that
    /// unlikely, and the later lab then fails to start and is removed.
    static func choose(
        for directory: String,
        members: Int,
        brokers: Int,
        hasKafkaSetup: Bool = false,
        ports: LabOptions.Ports
    ) throws(LabError) -> Int {
        let hash = directory.utf8.reduce(5381 as UInt64) { ($0 << 5) &+ $0 &+ UInt64($1) }
        let start = Int(hash % UInt64(Self.choices.count))
        var reason = ""
        for offset in 0..<Self.choices.count {
            let network = Self.choices.lowerBound + (start + offset) % Self.choices.count
            let memberSockets = (1...members).flatMap { number in
                [ports.ssh, ports.client, ports.quorum, ports.election, ports.admin].map { port in
                    (Self.memberAddress(number, network: network), port)
                }
            }
            let brokerSockets = (0..<brokers).flatMap { index in
                [ports.ssh, ports.broker].map { port in (Self.brokerAddress(index + 1, network: network), port) }
            }
            let kafkaAddresses =
                (0..<brokers).map { Self.brokerAddress($0 + 1, network: network) }
                + (1...3).map { Self.controllerAddress($0, network: network) } + [Self.clientAddress(network: network)]
            let kafkaSockets = (hasKafkaSetup ? kafkaAddresses : []).flatMap { address in
                [ports.ssh, ports.controller, ports.sasl].map { port in (address, port) }
            }
            let taken = (memberSockets + brokerSockets + kafkaSockets).first { !Self.isFree(address: $0.0, port: $0.1) }
            guard let taken else {
                return network
            }
            reason = "\(taken.0):\(taken.1)"
        }
        throw LabError(
            .portTaken,
            "a port is in use on every loopback network (last tried: \(reason)); stop the process that "
                + "listens on all addresses at that port, or choose other ports"
        )
    }

    static func isFree(address: String, port: UInt16) -> Bool {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else {
            return false
        }
        defer { close(descriptor) }
        // Like the servers, ignore an earlier lab's connections in TIME_WAIT.
        var on: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, socklen_t(MemoryLayout<Int32>.size))
        return SocketAddress(numeric: address, port: port)?.bind(descriptor) == 0
    }
}
