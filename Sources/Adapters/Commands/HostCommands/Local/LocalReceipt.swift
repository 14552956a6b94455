// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CSupervisor
import CommandReceipts
import Glibc
import RunActions

/// The receipt directory of one effect on the engine's own machine.
struct LocalReceipt: Sendable {
    let directory: String

    enum Claim: Hashable {
        case claimed
        /// The receipt already exists.
        case isThere
        case unwritable(String)
    }

    func claim(by term: Int64, at moment: HostMoment, input: [UInt8]?) -> Claim {
        guard mkdir(self.directory, 0o700) == 0 else {
            return errno == EEXIST ? .isThere : .unwritable(String(cString: strerror(errno)))
        }
        let reason =
            self.create("claim", Self.claim(by: term, at: moment))
            ?? self.create("status.new", Array(ReceiptLine.room.utf8)) ?? input.flatMap { self.create("in", $0) }
        guard let reason else {
            return .claimed
        }
        self.remove()
        return .unwritable(reason)
    }

    /// Claims the effect by renaming a spare directory.
    ///
    /// - Returns: `nil` if the spare is unusable, because it is gone or its file system cannot detect an existing name.
    func claim(by term: Int64, at moment: HostMoment, input: [UInt8]?, with spare: LocalReceipt) -> Claim? {
        let line = Self.claim(by: term, at: moment)
        let reason = spare.write("claim", line, O_WRONLY) ?? input.flatMap { spare.create("in", $0) }
        if reason == nil, receipt_name(spare.directory, self.directory) == 0 {
            return .claimed
        }
        let isThere = reason == nil && errno == EEXIST
        spare.remove()
        return isThere ? .isThere : nil
    }

    private static func claim(by term: Int64, at moment: HostMoment) -> [UInt8] {
        Array(ReceiptLine.claim(term: term, at: moment, process: getpid(), birth: ThisMachine.ownStartTick).utf8)
    }

    /// Creates a spare directory, with space for a status and all the files that a command needs to start.
    ///
    /// - Returns: Whether it was created.
    func makeSpare() -> Bool {
        guard mkdir(self.directory, 0o700) == 0 else {
            return false
        }
        let isWhole =
            self.create("status.new", Array(ReceiptLine.room.utf8)) == nil
            && ["claim", "own.0", "out", "err"].allSatisfy { self.create($0, []) == nil }
        if !isWhole {
            self.remove()
        }
        return isWhole
    }

    /// Prevents the command from starting by creating its `pid` file first.
    ///
    /// Returns whether that succeeded.
    @discardableResult
    func seal(because reason: String) -> Bool {
        let own = "own.\(getpid())"
        let isWritten = self.create(own, Array(ReceiptLine.seal(because: reason, at: ThisMachine.now).utf8)) == nil
        guard isWritten, link("\(self.directory)/\(own)", "\(self.directory)/pid") == 0 else {
            return false
        }
        unlink("\(self.directory)/in")
        unlink("\(self.directory)/status.new")
        return true
    }

    var hasBegun: Bool {
        access("\(self.directory)/pid", F_OK) == 0
    }

    var hasTimedOut: Bool {
        Self.read("\(self.directory)/stop", atMost: 64)?.starts(with: "v1 timeout ".utf8) == true
    }

    var hasEnded: Bool {
        access("\(self.directory)/status", F_OK) == 0
    }

    /// Creates a file, and returns the reason if that fails.
    private func create(_ name: String, _ bytes: [UInt8]) -> String? {
        self.write(name, bytes, O_WRONLY | O_CREAT | O_EXCL)
    }

    private func write(_ name: String, _ bytes: [UInt8], _ flags: Int32) -> String? {
        let file = open("\(self.directory)/\(name)", flags | O_CLOEXEC, 0o600)
        guard file >= 0 else {
            return String(cString: strerror(errno))
        }
        defer { close(file) }
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
            guard count > 0 else {
                return String(cString: strerror(errno))
            }
            rest = rest.dropFirst(count)
        }
        return nil
    }

    /// Removes an incomplete claim, which a later inquiry would otherwise find.
    func remove() {
        for name in ["claim", "status.new", "in", "own.0", "out", "err"] {
            unlink("\(self.directory)/\(name)")
        }
        rmdir(self.directory)
    }

    // MARK: Output

    /// Returns the kept part of a stream: all of it, or its start and end.
    func output(_ stream: String, limit: Int) -> ReceiptOutput {
        guard limit > 0 else {
            return ReceiptOutput()
        }
        let path = "\(self.directory)/\(stream)"
        if let head = Self.read("\(path).head", atMost: limit) {
            // The stream grew so large that its middle was removed.
            let tail = (Self.read("\(path).tail", fromEnd: limit) ?? []) + (Self.read(path, fromEnd: limit) ?? [])
            return ReceiptOutput(head: head, tail: tail.suffix(limit), isTruncated: true)
        }
        let head = Self.read(path, atMost: 2 * limit + 1) ?? []
        guard head.count > 2 * limit else {
            return ReceiptOutput(head: head)
        }
        return ReceiptOutput(
            head: Array(head.prefix(limit)),
            tail: Self.read(path, fromEnd: limit) ?? [],
            isTruncated: true
        )
    }

    /// Removes the command's output, which may contain secrets and will not be read again.
    func wipe() {
        for name in ["out", "out.head", "out.tail", "err", "err.head", "err.tail"] {
            unlink("\(self.directory)/\(name)")
        }
    }

    static func read(_ path: String, from start: Int = 0, atMost limit: Int) -> [UInt8]? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else {
            return nil
        }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0, status.st_size > start, limit > 0 else {
            return []
        }
        let size = min(Int(status.st_size) - start, limit)
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            while count < size {
                let got = pread(file, buffer.baseAddress.map { $0 + count }, size - count, off_t(start + count))
                guard got > 0 else {
                    break
                }
                count += got
            }
        }
    }

    private static func read(_ path: String, fromEnd limit: Int) -> [UInt8]? {
        var status = stat()
        guard stat(path, &status) == 0 else {
            return nil
        }
        return self.read(path, from: max(0, Int(status.st_size) - limit), atMost: limit)
    }
}

/// Tracks how much of a running command's output has been shown.
struct ShownOutput: Sendable {
    typealias Show = (ReceiptAnswerParser.Stream, [UInt8]) -> Void

    private let receipt: LocalReceipt
    private let limit: Int
    private var counts = [0, 0]

    init(receipt: LocalReceipt, limit: Int) {
        self.receipt = receipt
        self.limit = limit
    }

    private static let streams: [(name: String, stream: ReceiptAnswerParser.Stream)] = [
        ("out", .standardOutput), ("err", .standardError),
    ]

    /// Shows the new output at the head of each stream.
    mutating func show(_ onOutput: Show) {
        for (index, (name, stream)) in Self.streams.enumerated() {
            let path = "\(self.receipt.directory)/\(name)"
            let source = access("\(path).head", F_OK) == 0 ? "\(path).head" : path
            let room = self.limit - self.counts[index]
            let bytes = LocalReceipt.read(source, from: self.counts[index], atMost: room) ?? []
            if !bytes.isEmpty {
                self.counts[index] += bytes.count
                onOutput(stream, bytes)
            }
        }
    }

    /// Shows the remaining output after the command has ended, and returns the kept part of each stream.
    mutating func finish(_ onOutput: Show) -> [ReceiptOutput] {
        let outputs = Self.streams.map { self.receipt.output($0.name, limit: self.limit) }
        for (index, (_, stream)) in Self.streams.enumerated() {
            let output = outputs[index]
            let gap = output.isTruncated ? Array(CommandReport.gap.utf8) : []
            for rest in [Array(output.head.dropFirst(self.counts[index])), gap, output.tail] where !rest.isEmpty {
                onOutput(stream, rest)
            }
        }
        return outputs
    }
}
