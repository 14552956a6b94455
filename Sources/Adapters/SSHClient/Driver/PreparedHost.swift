// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Synchronization
import SystemIO

/// Loaded credentials for authentication.
enum Credential: Sendable {
    /// Offered in order: the key with its certificate, if it has one, then the key alone.
    case keys([PrivateKey])
    /// The agent's certificates for the key, then the key, in wire format.
    case agent(SSHAgent, identities: [[UInt8]])
}

/// The data for connecting to a host that may block to obtain: its addresses, its host keys and our credentials.
struct PreparedHost: Sendable {
    /// Empty for a host behind a jump host, which resolves the name itself.
    let addresses: [SocketAddress]
    let pins: HostKeyPins
    let proof: Credential
    /// A hint to show if the server refuses a key that has a certificate.
    let certificateAdvice: String?
}

/// Reads key files and asks agents on separate threads, so that neither the driver nor Swift's cooperative pool blocks.
///
/// Threads exist only while there is work. Each host has at most one request at a time, so a hanging agent holds
/// only one thread.
final class BlockingWorkPool: Sendable {
    /// The maximum number of hosts prepared at once.
    ///
    /// Others wait, subject to their own timeouts.
    static let threadLimit = 16
    /// How many of an agent's certificates are offered; sshd disconnects after six attempts.
    private static let certificateLimit = 3

    private struct State {
        var waiting: [SSHHost] = []
        var threads = 0
    }

    private let state = Mutex(State())
    private let keys = PrivateKeyCache()
    private let knownHosts = KnownHostsCache()
    private let mailbox: Mailbox

    init(mailbox: Mailbox) {
        self.mailbox = mailbox
    }

    /// Prepares a host, and posts the result to the driver's mailbox.
    func prepare(_ host: SSHHost) {
        let needsThread = self.state.withLock { state in
            state.waiting.append(host)
            guard state.threads < Self.threadLimit else { return false }
            state.threads += 1
            return true
        }
        guard needsThread else { return }
        guard BackgroundThread.start(name: "ssh.prepare", { self.work() }) else {
            // If no thread can be started, do the work here.
            self.work()
            return
        }
    }

    /// Asks the agent to sign, and posts the result to the driver's mailbox.
    ///
    /// It uses its own thread, because the agent may prompt its owner.
    func sign(_ request: [UInt8], with agent: SSHAgent, for session: UInt64) {
        let work: @Sendable () -> Void = {
            let answer = Result { () throws(SSHAgent.Failure) in try agent.ask(request) }
            self.mailbox.post(.signed(session, answer))
        }
        if !BackgroundThread.start(name: "ssh.agent", work) {
            self.mailbox.post(.signed(session, .failure(SSHAgent.Failure(message: "cannot start a thread"))))
        }
    }

    private func proof(for host: SSHHost) throws(SSHError) -> (proof: Credential, advice: String?) {
        switch host.identity {
        case .keyFile(let path, let passphrase):
            let file = host.issuer.map { UserCertificateFile(from: $0) } ?? UserCertificateFile(besideKey: path)
            return (.keys(try self.keys.keys(for: host, path, passphrase, file.certificate)), file.advice)
        case .agent(let socket, let publicKey):
            let agent = SSHAgent(path: socket)
            let label = "the ssh-agent at '\(SSHHost.printable(socket, limit: 200))' for \(host.label)"
            let held: (hasKey: Bool, certificates: [SSHCertificate])
            do {
                held = try agent.holdings(of: publicKey)
            } catch {
                throw SSHError(.agentUnavailable, "\(label) cannot be used: \(error.message)")
            }
            let offered = held.certificates.sorted { $0.validBefore > $1.validBefore }.prefix(Self.certificateLimit)
            let identities = offered.map(\.blob) + (held.hasKey ? [publicKey.blob] : [])
            guard !identities.isEmpty else {
                throw SSHError(
                    .agentUnavailable,
                    "\(label) has no key \(publicKey.type) \(publicKey.fingerprint); add it with 'ssh-add'"
                )
            }
            return (.agent(agent, identities: identities), offered.first?.advice(naming: "its certificate"))
        }
    }

    private func work() {
        while let host = self.next() {
            self.mailbox.post(.prepared(host, self.answer(for: host)))
        }
    }

    private func next() -> SSHHost? {
        self.state.withLock { state in
            guard !state.waiting.isEmpty else {
                state.threads -= 1
                return nil
            }
            return state.waiting.removeFirst()
        }
    }

    private func answer(for host: SSHHost) -> Result<PreparedHost, SSHError> {
        Result { () throws(SSHError) in
            let addresses = host.jumps.isEmpty ? try host.socketAddresses() : []
            let pins = try self.knownHosts.pins(for: host)
            guard !host.isKeyScan else {
                return PreparedHost(addresses: addresses, pins: pins, proof: .keys([]), certificateAdvice: nil)
            }
            let (proof, advice) = try self.proof(for: host)
            return PreparedHost(addresses: addresses, pins: pins, proof: proof, certificateAdvice: advice)
        }
    }
}

extension SSHHost {
    /// Parses the numeric addresses of a located host, which may have an IPv6 zone.
    fileprivate func socketAddresses() throws(SSHError) -> [SocketAddress] {
        var all: [SocketAddress] = []
        for text in self.resolved ?? [self.address] {
            switch NameLookup.resolve(text, port: self.port, limit: 1) {
            case .found(let addresses): all += addresses
            case .notFound: throw self.unresolved(because: "it has no address")
            case .failed(let reason): throw self.unresolved(because: reason)
            }
        }
        return all
    }
}
