// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLinux
internal import Glibc
internal import Synchronization
import SystemIO

/// A message from another thread to the driver.
enum DriverMessage: Sendable {
    case run(CommandRequest)
    case cancel(CommandTicket)
    case prepared(SSHHost, Result<PreparedHost, SSHError>)
    /// An agent's reply for the connection with this id.
    case signed(UInt64, Result<[UInt8], SSHAgent.Failure>)
    case retire(SSHHost)
    case shutDown
}

/// The driver's message queue.
///
/// Any thread can post, and only the driver drains it.
///
/// Commands are limited by ``SSHClient/Configuration/commandLimit``. Other messages are limited to one per command or
/// host.
final class Mailbox: Sendable {
    private struct State {
        var letters: [DriverMessage] = []
        var isClosed = false
        var unfinishedCommands = 0
        /// The continuations to resume once the driver has shut down.
        var awaitingEnd: [CheckedContinuation<Void, Never>] = []
        var hasEnded = false
        var counters = SSHCounters()
        /// The labels of the hosts that were trusted through a certificate without principals.
        var withoutPrincipals: Set<String> = []
    }

    enum Refusal {
        case full
        case closed
    }

    private let state = Mutex(State())
    private let event: OwnedDescriptor

    init?() {
        let event = OwnedDescriptor(number: eventfd(0, CInt(bitPattern: UInt32(EFD_CLOEXEC | EFD_NONBLOCK))))
        guard event.number >= 0 else { return nil }
        self.event = event
    }

    /// A descriptor that is readable while there are messages.
    var descriptor: CInt { self.event.number }

    func submit(_ request: CommandRequest, limit: Int) -> Refusal? {
        let refusal: Refusal? = self.state.withLock { state in
            guard !state.isClosed else { return .closed }
            guard state.unfinishedCommands < limit else { return .full }
            state.unfinishedCommands += 1
            state.letters.append(.run(request))
            return nil
        }
        if refusal == nil {
            self.ring()
        }
        return refusal
    }

    func post(_ letter: DriverMessage) {
        let isOpen = self.state.withLock { state in
            guard !state.isClosed else { return false }
            state.letters.append(letter)
            return true
        }
        if isOpen {
            self.ring()
        }
    }

    /// Asks the driver to shut down, and refuses further messages.
    func close() {
        let isFirst = self.state.withLock { state in
            guard !state.isClosed else { return false }
            state.isClosed = true
            state.letters.append(.shutDown)
            return true
        }
        if isFirst {
            self.ring()
        }
    }

    func waitForEnd() async {
        await withCheckedContinuation { continuation in
            let hasEnded = self.state.withLock { state in
                if !state.hasEnded {
                    state.awaitingEnd.append(continuation)
                }
                return state.hasEnded
            }
            if hasEnded {
                continuation.resume()
            }
        }
    }

    var counters: SSHCounters { self.state.withLock { $0.counters } }

    func hasCertificateWithoutPrincipals(_ host: SSHHost) -> Bool {
        self.state.withLock { $0.withoutPrincipals.contains(host.label) }
    }

    // Only the driver calls the following methods.

    func noteCertificateWithoutPrincipals(of host: SSHHost, limit: Int) {
        self.state.withLock { state in
            if state.withoutPrincipals.count >= limit {
                state.withoutPrincipals.removeAll()
            }
            state.withoutPrincipals.insert(host.label)
        }
    }

    func takeAll() -> [DriverMessage] {
        var rings: UInt64 = 0
        unsafe read(self.event.number, &rings, MemoryLayout<UInt64>.size)
        return self.state.withLock { state in
            let letters = state.letters
            state.letters.removeAll(keepingCapacity: true)
            return letters
        }
    }

    func commandFinished() {
        self.state.withLock { $0.unfinishedCommands -= 1 }
    }

    func count(_ change: (inout SSHCounters) -> Void) {
        self.state.withLock { change(&$0.counters) }
    }

    func ended() {
        let waiting = self.state.withLock { state in
            state.hasEnded = true
            defer { state.awaitingEnd = [] }
            return state.awaitingEnd
        }
        for continuation in waiting {
            continuation.resume()
        }
    }

    private func ring() {
        var one: UInt64 = 1
        unsafe write(self.event.number, &one, MemoryLayout<UInt64>.size)
    }
}
