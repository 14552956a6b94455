// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibssh

/// One channel, from its opening until the server has closed it.
///
/// ```
///            opened              accepted             ended, timed out, or cancelled
///   opening ───────▶ requesting ─────────▶ running ───────────────▶ closing ──▶ freed
///      └ refused ──▶ freed └ refused ─────────────────────────────────▲
/// ```
@safe final class Channel {
    enum State {
        case opening
        case requesting
        case running
        case closing
        /// Released to libssh.
        ///
        /// Remaining references must not use it.
        case freed
    }

    var state = State.opening {
        willSet { precondition(self.state != .freed, "a freed channel stays freed") }
    }
    /// The time at which we first tried to close it.
    var closingSince: BootTime?
    /// The command that uses this channel, or `nil` once it has its result or was abandoned.
    var command: Command?
    /// The tunnel that uses this channel, if it is not for a command.
    var tunnel: Tunnel?

    // Written by libssh's callbacks.
    var exitStatus: CInt?
    var signal: String?
    var hasAllOutput = false
    var isClosedByPeer = false

    private let handle: ssh_channel
    private var hasSentEnd = false
    private var hasSentClose = false

    init(_ pointer: ssh_channel) {
        unsafe self.handle = pointer
    }

    var pointer: ssh_channel {
        precondition(self.state != .freed, "a freed channel is not handed to libssh")
        return unsafe self.handle
    }

    /// The handle's address, which identifies the channel in libssh's callbacks.
    var address: UInt { unsafe UInt(bitPattern: self.handle) }

    var isInUse: Bool { self.command != nil || self.tunnel != nil }

    var hasEnding: Bool { self.exitStatus != nil || self.signal != nil }

    func open() -> Connection.Step {
        unsafe self.step(ssh_channel_open_session(self.pointer))
    }

    /// Opens a forwarded connection to `address`, which the server resolves.
    func open(to address: String, port: UInt16) -> Connection.Step {
        unsafe self.step(ssh_channel_open_forward(self.pointer, address, CInt(port), "127.0.0.1", 0))
    }

    /// `command` must not contain a zero byte.
    func request(_ command: [UInt8]) -> Connection.Step {
        // libssh sends the text with the first call and ignores it in the ones that wait for the answer.
        let status = unsafe (command + [0]).withUnsafeBufferPointer { bytes in
            unsafe ssh_channel_request_exec(
                self.pointer,
                UnsafeRawPointer(bytes.baseAddress)?.assumingMemoryBound(to: CChar.self)
            )
        }
        return self.step(status)
    }

    /// Writes as much as the server's window allows, and returns the byte count, or `nil` if the command has closed its
    /// input.
    func write(_ bytes: ArraySlice<UInt8>) -> Int? {
        let count = unsafe bytes.withUnsafeBytes { bytes in
            unsafe ssh_channel_write(self.pointer, bytes.baseAddress, UInt32(bytes.count))
        }
        return count >= 0 ? Int(count) : nil
    }

    /// Sends end of file to the command.
    func sendEnd() {
        guard !self.hasSentEnd else { return }
        self.hasSentEnd = true
        // `SSH_AGAIN` means queued.
        _ = unsafe ssh_channel_send_eof(self.pointer)
    }

    /// Closes the channel, and returns `true` once the close message is queued.
    ///
    /// libssh first sends end of file, and skips the close message if that could not be written at once. It must then
    /// be called again, or the server keeps the channel forever.
    func close() -> Bool {
        if !self.hasSentClose {
            self.hasSentClose = unsafe ssh_channel_close(self.pointer) == SSH_OK
        }
        return self.hasSentClose
    }

    private func step(_ status: CInt) -> Connection.Step {
        switch status {
        case SSH_OK: .done
        case SSH_AGAIN: .again
        default: .failed
        }
    }
}
