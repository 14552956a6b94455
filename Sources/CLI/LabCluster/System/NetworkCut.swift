// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Glibc
import SystemIO

/// Simulates a network partition of one host without needing network privileges.
///
/// All of the host's processes are frozen, so nothing is answered and no connection is closed. Its listen queues are
/// then filled, so the kernel drops new connections and connecting times out, as on a dead link. No process ends and no
/// file changes.
///
/// Unlike in a real partition, the host's processes do not run, so a member notices that it lost its peers only when it
/// is resumed.
struct NetworkCut: Sendable {
    let layout: Layout
    let record: LabRecord
    let host: LabRecord.Host

    /// An upper bound on the listen queues.
    ///
    /// The longest is OpenSSH's, at 128.
    static let queueLimit = 512
    static let timeLimit: Duration = .seconds(30)
    /// Loopback answers in microseconds, so a connection that takes this long was dropped, or the machine is busy.
    static let connectMilliseconds = 200
    /// A second, longer attempt distinguishes a dropped connection from a busy machine.
    static let secondConnectMilliseconds = 1_000

    /// Freezes the host, then fills its queues.
    func make() throws(LabError) -> String {
        let end = ContinuousClock.now + Self.timeLimit
        // sshd may be forking a child right now, so repeat until all processes are frozen.
        var processes: [ProcessTable.Entry] = []
        repeat {
            processes = self.processes()
            for process in processes where !process.isFrozen {
                process.identity.send(SIGSTOP)
            }
            for process in processes {
                _ = process.identity.waitUntilFrozen(until: end)
            }
        } while ContinuousClock.now < end && !self.processes().allSatisfy(\.isFrozen)
        guard self.processes().allSatisfy(\.isFrozen) else {
            throw LabError(.timedOut, "the processes of \(self.host.name) could not be frozen")
        }
        let ports = self.record.ports
        let own =
            self.record.members.contains(self.host)
            ? [ports.client, ports.admin] : [ports.broker, ports.controller, ports.sasl]
        for port in [ports.ssh] + own {
            try self.fillQueue(port)
        }
        return "disconnected \(self.host.name) (\(processes.count) processes frozen)"
    }

    private func processes() -> [ProcessTable.Entry] {
        ProcessTable.read().ofLab(
            self.layout,
            host: self.host.name,
            known: self.layout.host(self.host.name).recordedProcesses
        )
    }

    /// Connects until a connection is not answered.
    ///
    /// Closed connections stay in the queue until the frozen process accepts them.
    private func fillQueue(_ port: UInt16) throws(LabError) {
        guard let address = SocketAddress(numeric: self.host.address, port: port) else {
            preconditionFailure("the hosts of a lab have numeric addresses")
        }
        for _ in 0..<Self.queueLimit {
            switch Self.tryConnect(address, milliseconds: Self.connectMilliseconds) {
            case .accepted: continue
            case .refused: return
            case .dropped:
                guard Self.tryConnect(address, milliseconds: Self.secondConnectMilliseconds) == .accepted else {
                    return
                }
            }
        }
        throw LabError(
            .timedOut,
            "\(self.host.name) still accepts connections on port \(port) after \(Self.queueLimit) attempts "
                + "to fill its queue"
        )
    }

    private enum ConnectResult {
        case accepted
        /// There is no listener, so there is no queue to fill.
        case refused
        case dropped
    }

    /// Attempts a connection and returns the result.
    private static func tryConnect(_ address: SocketAddress, milliseconds: Int) -> ConnectResult {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else {
            return .dropped
        }
        defer { close(descriptor) }
        var timeLimit = timeval(tv_sec: milliseconds / 1_000, tv_usec: milliseconds % 1_000 * 1_000)
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeLimit, socklen_t(MemoryLayout<timeval>.size))
        if address.connect(descriptor) == 0 {
            return .accepted
        }
        return errno == ECONNREFUSED ? .refused : .dropped
    }
}
