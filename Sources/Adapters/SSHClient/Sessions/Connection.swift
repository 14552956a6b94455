// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibssh
import RunVocabulary

/// Owns one libssh session and everything that must live as long as it.
///
/// A libssh session may be used by only one thread at a time, so this object is confined to the driver's thread. No
/// call blocks. Callbacks only record their data, which is processed after the triggering call has returned.
@safe final class Connection {
    enum Step {
        case again
        case done
        case failed
    }

    /// The maximum number of 4 kB reads per turn, so that other hosts are not starved.
    private static let readsPerTurn = 64

    private let session: ssh_session
    private let event: ssh_event
    /// One callback table for all channels.
    ///
    /// A freed channel stays in libssh until the server closes it, and its callbacks must live as long.
    private let callbacks: UnsafeMutablePointer<ssh_channel_callbacks_struct>
    private let counter: UnsafeMutablePointer<ssh_counter_struct>
    private let socket: ClientSocket
    private let user: String
    private var isInEvent = false
    private var agentProxy: AgentProxy?
    private var hasSignature = false
    /// The channels, by the address of their libssh handle.
    private var channels: [UInt: Channel] = [:]

    /// Returns `nil` if libssh has no memory or refuses an option.
    static func make(
        over socket: ClientSocket,
        to host: SSHHost,
        _ pins: HostKeyPins
    ) -> Connection? {
        guard let session = unsafe ssh_new() else { return nil }
        guard unsafe ConnectionOptions.apply(to: session, socket, host, pins), let event = unsafe ssh_event_new() else {
            unsafe ssh_free(session)
            return nil
        }
        return unsafe Connection(session, event, socket, user: host.user)
    }

    private init(_ session: ssh_session, _ event: ssh_event, _ socket: ClientSocket, user: String) {
        self.user = user
        unsafe self.session = session
        unsafe self.event = event
        self.socket = socket
        unsafe self.callbacks = .allocate(capacity: 1)
        unsafe self.counter = .allocate(capacity: 1)
        unsafe self.callbacks.initialize(to: ssh_channel_callbacks_struct())
        // This is the equivalent of the `ssh_callbacks_init` macro.
        unsafe self.callbacks.pointee.size = MemoryLayout<ssh_channel_callbacks_struct>.size
        unsafe self.callbacks.pointee.userdata = Unmanaged.passUnretained(self).toOpaque()
        unsafe Callbacks.install(in: self.callbacks)
        unsafe self.counter.initialize(to: ssh_counter_struct())
        unsafe ssh_set_counters(session, nil, self.counter)
        unsafe ssh_set_blocking(session, 0)
    }

    deinit {
        self.leaveEvent()
        unsafe ssh_event_free(self.event)
        // This also frees the channels, including those that wait for the server's close.
        unsafe ssh_free(self.session)
        unsafe self.callbacks.deallocate()
        unsafe self.counter.deallocate()
    }

    private func leaveEvent() {
        if self.isInEvent {
            self.isInEvent = false
            unsafe ssh_event_remove_session(self.event, self.session)
        }
    }

    var descriptor: CInt { self.socket.descriptor }

    /// Whether libssh is waiting for the socket to become writable.
    var wantsToWrite: Bool { unsafe ssh_get_poll_flags(self.session) & SSH_WRITE_PENDING != 0 }

    var isAlive: Bool {
        guard unsafe ssh_is_connected(self.session) != 0 else { return false }
        return unsafe ssh_get_status(self.session) & (SSH_CLOSED | SSH_CLOSED_ERROR) == 0
    }

    /// The last libssh error.
    ///
    /// Read it directly after the failed call.
    var lastError: String {
        let text = unsafe String(cString: ssh_get_error(UnsafeMutableRawPointer(self.session)))
        return text.isEmpty ? "no reason given" : SSHHost.printable(text, limit: 300)
    }

    /// The end of the server's last banner, on one line; `nil` if it sent none.
    ///
    /// sshd sends the reasons of PAM as a banner, such as an expired account or `/etc/nologin`.
    var banner: String? {
        guard let pointer = unsafe ssh_get_issue_banner(self.session) else { return nil }
        defer { unsafe ssh_string_free_char(pointer) }
        let text = unsafe String(cString: pointer)
        let line = text.plainLine.suffix(Self.bannerLimit)
        return line.isEmpty ? nil : String(line)
    }

    private static let bannerLimit = 400

    /// Whether the last failure was a refusal by the server and not a connection error.
    var lastErrorIsRefusal: Bool {
        let code = unsafe ssh_get_error_code(UnsafeMutableRawPointer(self.session))
        return code == CInt(bitPattern: SSH_REQUEST_DENIED.rawValue)
    }

    // MARK: Connecting

    /// Performs the version and key exchange.
    func performHandshake() -> Step {
        self.socket.acknowledgeQuickly()
        let status = unsafe ssh_connect(self.session)
        self.socket.restoreNonBlocking()
        switch status {
        case SSH_OK: return .done
        case SSH_AGAIN: return .again
        default: return .failed
        }
    }

    /// The key that the server has just proved to hold.
    func serverKey() throws(SSHPublicKey.FormatError) -> SSHPublicKey {
        var key: ssh_key?
        var text: UnsafeMutablePointer<CChar>?
        defer {
            unsafe ssh_key_free(key)
            unsafe ssh_string_free_char(text)
        }
        guard unsafe ssh_get_server_publickey(self.session, &key) == SSH_OK,
            unsafe ssh_pki_export_pubkey_base64(key, &text) == SSH_OK,
            let text = unsafe text,
            let blob = unsafe Base64.canonicalBytes(String(cString: text), limit: SSHPublicKey.byteLimit)
        else {
            throw SSHPublicKey.FormatError(message: "the server's host key cannot be read")
        }
        return try SSHPublicKey(blob: blob)
    }

    /// Authenticates with a key, and returns `done` once the server accepts it.
    func authenticate(with key: PrivateKey) -> Step {
        self.socket.acknowledgeQuickly()
        return self.authenticated(unsafe ssh_userauth_publickey(self.session, self.user, key.pointer))
    }

    /// The next step of an authentication with an agent's key.
    enum AgentStep {
        case again
        case done
        case failed
        /// The caller must send this request to the agent asynchronously, and then retry with its answer.
        case sign([UInt8])
    }

    /// Like ``authenticate(with:)``, for a key in an agent.
    ///
    /// `answer` is the agent's reply to the sign request.
    func authenticate(withAgents identities: [[UInt8]], answer: [UInt8]?) -> AgentStep {
        self.socket.acknowledgeQuickly()
        if self.agentProxy == nil {
            self.agentProxy = AgentProxy(identities) { unsafe ssh_set_agent_socket(self.session, $0) == SSH_OK }
        }
        guard let proxy = self.agentProxy else { return .failed }
        if let answer {
            proxy.writeReplies(answer: answer)
            self.hasSignature = true
        }
        switch self.authenticated(unsafe ssh_userauth_agent(self.session, self.user)) {
        case .again: return .again
        case .done: return .done
        case .failed:
            guard !self.hasSignature, self.isAlive, let request = proxy.takeSignRequest() else { return .failed }
            return .sign(request)
        }
    }

    private func authenticated(_ status: CInt) -> Step {
        switch status {
        case SSH_AUTH_SUCCESS.rawValue:
            // Packets can now arrive at any time, and the event loop processes all of them.
            self.isInEvent = unsafe ssh_event_add_session(self.event, self.session) == SSH_OK
            return self.isInEvent ? .done : .failed
        case SSH_AUTH_AGAIN.rawValue: return .again
        default: return .failed
        }
    }

    // MARK: Connected

    /// Processes received packets and sends pending ones, without blocking.
    ///
    /// Reading from a channel instead would stop at the end of its output, leaving its exit status unread and the
    /// socket permanently readable.
    func exchange() {
        for _ in 0..<Self.readsPerTurn {
            self.socket.acknowledgeQuickly()
            guard unsafe ssh_event_dopoll(self.event, 0) == SSH_OK, self.isAlive else { return }
        }
    }

    /// Sends a keep-alive request, like OpenSSH's `ServerAliveInterval`.
    ///
    /// Its reply counts as a packet.
    func sendKeepAlive() {
        // The first call may only consume the reply to the previous request, and the second then sends one. If the
        // first has sent one, the second does nothing.
        _ = unsafe ssh_send_keepalive(self.session)
        _ = unsafe ssh_send_keepalive(self.session)
    }

    func makeChannel() -> Channel? {
        guard let pointer = unsafe ssh_channel_new(self.session) else { return nil }
        unsafe ssh_set_channel_callbacks(pointer, self.callbacks)
        let channel = unsafe Channel(pointer)
        self.channels[channel.address] = channel
        return channel
    }

    /// Releases a channel to libssh, which keeps it until the server has closed it too.
    func free(_ channel: Channel) {
        guard channel.state != .freed else { return }
        self.channels[channel.address] = nil
        unsafe ssh_remove_channel_callbacks(channel.pointer, self.callbacks)
        unsafe ssh_channel_free(channel.pointer)
        channel.state = .freed
    }

    /// The number of packets received by any call.
    ///
    /// A call on one channel processes packets for all, and libssh has no callback for an opened channel or an answered
    /// request. When this number grows, all channels must be checked again.
    var packetsReceived: UInt64 { unsafe self.counter.pointee.in_packets }

    /// Sends a disconnect message if that does not block.
    func disconnect() {
        self.leaveEvent()
        unsafe ssh_disconnect(self.session)
    }

    fileprivate func channel(at pointer: ssh_channel?) -> Channel? {
        self.channels[UInt(bitPattern: pointer)]
    }
}

/// The callbacks that libssh invokes while it processes packets.
///
/// They must not call libssh again, and they ignore channels that we have released.
private enum Callbacks {
    static func install(in callbacks: UnsafeMutablePointer<ssh_channel_callbacks_struct>) {
        unsafe callbacks.pointee.channel_data_function = { _, channel, bytes, count, isError, context in
            if let channel = unsafe Callbacks.find(channel, context), let bytes = unsafe bytes {
                let data = unsafe UnsafeRawBufferPointer(start: bytes, count: Int(count))
                unsafe channel.tunnel?.receive(data)
                unsafe channel.command?.receive(data, on: isError == 0 ? .standardOutput : .standardError)
            }
            // Report all data as consumed, so that libssh reopens the window and buffers nothing.
            return CInt(bitPattern: count)
        }
        unsafe callbacks.pointee.channel_exit_status_function = { _, channel, status, context in
            unsafe Callbacks.find(channel, context)?.exitStatus = status
        }
        unsafe callbacks.pointee.channel_exit_signal_function = { _, channel, signal, _, _, _, context in
            if let signal = unsafe signal {
                unsafe Callbacks.find(channel, context)?.signal = String(cString: signal)
            }
        }
        unsafe callbacks.pointee.channel_eof_function = { _, channel, context in
            unsafe Callbacks.find(channel, context)?.hasAllOutput = true
        }
        unsafe callbacks.pointee.channel_close_function = { _, channel, context in
            unsafe Callbacks.find(channel, context)?.isClosedByPeer = true
        }
    }

    private static func find(_ channel: ssh_channel?, _ context: UnsafeMutableRawPointer?) -> Channel? {
        guard let context = unsafe context else { return nil }
        return unsafe Unmanaged<Connection>.fromOpaque(context).takeUnretainedValue().channel(at: channel)
    }
}

/// The algorithms and options that every connection requires.
enum ConnectionOptions {
    static let keyExchanges = [
        "curve25519-sha256", "curve25519-sha256@libssh.org", "ecdh-sha2-nistp256", "ecdh-sha2-nistp384",
        "ecdh-sha2-nistp521", "diffie-hellman-group16-sha512", "diffie-hellman-group18-sha512",
        "diffie-hellman-group14-sha256",
    ]
    /// No SHA-1, no DSA.
    static let signatures = [
        "ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "rsa-sha2-512",
        "rsa-sha2-256",
    ]
    static let certificates = Self.signatures.map { $0 + SSHCertificate.typeSuffix }
    /// The allowed ciphers, without CBC.
    ///
    /// The GCM modes come first because they stay safe with a server that lacks strict key exchange.
    static let ciphers = [
        "aes256-gcm@openssh.com", "aes128-gcm@openssh.com", "chacha20-poly1305@openssh.com", "aes256-ctr",
        "aes192-ctr", "aes128-ctr",
    ]
    static let authenticators = [
        "hmac-sha2-256-etm@openssh.com", "hmac-sha2-512-etm@openssh.com", "hmac-sha2-256", "hmac-sha2-512",
    ]
    /// The minimum RSA key size, for both host keys and our own.
    static let minRSAKeyBits: CInt = 2_048

    static func apply(
        to session: ssh_session,
        _ socket: ClientSocket,
        _ host: SSHHost,
        _ pins: HostKeyPins
    ) -> Bool {
        // A server picks the first of our key types that it has. List the pinned types first, and accept others only to
        // report what was presented.
        let pinned = Self.signatures.filter { signature in
            let type = signature.hasPrefix("rsa-") ? "ssh-rsa" : signature
            return pins.preferredType.map { $0 == type } ?? pins.accepted.contains { $0.type == type }
        }
        let hostKeyOrder = pinned + Self.signatures.filter { !pinned.contains($0) }
        let texts: [(ssh_options_e, String)] = [
            // libssh rejects valid names here (`kafka_1`, `::1`, `DOMAIN\user`) and needs neither: the socket is connected already, and the
            // user is named when authenticating.
            (SSH_OPTIONS_HOST, "host"),
            (SSH_OPTIONS_USER, "user"),
            // Keep libssh from reading any files or looking up a home directory.
            (SSH_OPTIONS_SSH_DIR, "/dev/null"),
            (SSH_OPTIONS_KNOWNHOSTS, "/dev/null"),
            (SSH_OPTIONS_GLOBAL_KNOWNHOSTS, "/dev/null"),
            (SSH_OPTIONS_KEY_EXCHANGE, Self.keyExchanges.joined(separator: ",")),
            (SSH_OPTIONS_HOSTKEYS, hostKeyOrder.joined(separator: ",")),
            (SSH_OPTIONS_PUBLICKEY_ACCEPTED_TYPES, (Self.signatures + Self.certificates).joined(separator: ",")),
            (SSH_OPTIONS_CIPHERS_C_S, Self.ciphers.joined(separator: ",")),
            (SSH_OPTIONS_CIPHERS_S_C, Self.ciphers.joined(separator: ",")),
            (SSH_OPTIONS_HMAC_C_S, Self.authenticators.joined(separator: ",")),
            (SSH_OPTIONS_HMAC_S_C, Self.authenticators.joined(separator: ",")),
            (SSH_OPTIONS_COMPRESSION, "no"),
        ]
        let numbers: [(ssh_options_e, CInt)] = [
            // Otherwise libssh reads ~/.ssh/config, which can run commands.
            (SSH_OPTIONS_PROCESS_CONFIG, 0),
            (SSH_OPTIONS_STRICTHOSTKEYCHECK, 1),
            (SSH_OPTIONS_PORT, CInt(host.port)),
            (SSH_OPTIONS_FD, socket.descriptor),
        ]
        // libssh 0.9 does not have this option.
        let isNewer = unsafe ssh_version(0x000a00) != nil
        for (option, value) in numbers + (isNewer ? [(SSH_OPTIONS_RSA_MIN_SIZE, Self.minRSAKeyBits)] : []) {
            var value = value
            guard unsafe ssh_options_set(session, option, &value) == SSH_OK else { return false }
        }
        for (option, value) in texts {
            guard unsafe ssh_options_set(session, option, value) == SSH_OK else { return false }
        }
        return true
    }
}
