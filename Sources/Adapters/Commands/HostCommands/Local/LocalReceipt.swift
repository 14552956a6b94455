// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CSupervisor
import CommandReceipts
import Glibc
import RunCore

/// The folder of one effect on the engine's own machine.
struct LocalReceipt: Sendable {
    let folder: String

    enum Claim: Hashable {
        case claimed
        /// Somebody was here before.
        case isThere
        case unwritable(String)
    }

    func claim(by term: Int64, at moment: HostMoment, input: [UInt8]?) -> Claim {
        guard mkdir(self.folder, 0o700) == 0 else {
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

    /// The same with a folder that is there already, and only needs its name.
    ///
    /// - Returns: nothing where the spare folder is of no use: it is gone, or its disk cannot tell whether a name is taken.
    func claim(by term: Int64, at moment: HostMoment, input: [UInt8]?, with spare: LocalReceipt) -> Claim? {
        let line = Self.claim(by: term, at: moment)
        let reason = spare.write("claim", line, O_WRONLY) ?? input.flatMap { spare.create("in", $0) }
        if reason == nil, receipt_name(spare.folder, self.folder) == 0 {
            return .claimed
        }
        let isThere = reason == nil && errno == EEXIST
        spare.remove()
        return isThere ? .isThere : nil
    }

    private static func claim(by term: Int64, at moment: HostMoment) -> [UInt8] {
        Array(ReceiptLine.claim(term: term, at: moment, process: getpid(), birth: ThisMachine.ownBirth).utf8)
    }

    /// Makes a folder that can become any receipt, with room for a status and every file that a command needs to begin.
    ///
    /// - Returns: whether it was made.
    func makeSpare() -> Bool {
        guard mkdir(self.folder, 0o700) == 0 else {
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

    /// Takes the name that a command needs to begin; says whether it was free.
    @discardableResult
    func seal(because reason: String) -> Bool {
        let own = "own.\(getpid())"
        let isWritten = self.create(own, Array(ReceiptLine.seal(because: reason, at: ThisMachine.now).utf8)) == nil
        guard isWritten, link("\(self.folder)/\(own)", "\(self.folder)/pid") == 0 else {
            return false
        }
        unlink("\(self.folder)/in")
        unlink("\(self.folder)/status.new")
        return true
    }

    var hasBegun: Bool {
        access("\(self.folder)/pid", F_OK) == 0
    }

    var hasEnded: Bool {
        access("\(self.folder)/status", F_OK) == 0
    }

    /// - Returns: why it could not be written, if it could not.
    private func create(_ name: String, _ bytes: [UInt8]) -> String? {
        self.write(name, bytes, O_WRONLY | O_CREAT | O_EXCL)
    }

    private func write(_ name: String, _ bytes: [UInt8], _ flags: Int32) -> String? {
        let file = open("\(self.folder)/\(name)", flags | O_CLOEXEC, 0o600)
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

    /// Of a claim that could not be written whole nothing must be left, or it would be asked about.
    func remove() {
        for name in ["claim", "status.new", "in", "own.0", "out", "err"] {
            unlink("\(self.folder)/\(name)")
        }
        rmdir(self.folder)
    }

    // MARK: Output

    /// What is kept of a stream: all of it, or its beginning and its end.
    func output(_ stream: String, limit: Int) -> ReceiptOutput {
        guard limit > 0 else {
            return ReceiptOutput()
        }
        let path = "\(self.folder)/\(stream)"
        if let head = Self.read("\(path).head", atMost: limit) {
            // It grew so large that its middle was cut out.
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

    /// What the command printed may be secret, and nobody will ask for it again.
    func wipe() {
        for name in ["out", "out.head", "out.tail", "err", "err.head", "err.tail"] {
            unlink("\(self.folder)/\(name)")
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

/// How much of a command's output has been shown while it ran.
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

    /// Shows what has come since, of each stream's beginning.
    mutating func show(_ onOutput: Show) {
        for (index, (name, stream)) in Self.streams.enumerated() {
            let path = "\(self.receipt.folder)/\(name)"
            let source = access("\(path).head", F_OK) == 0 ? "\(path).head" : path
            let room = self.limit - self.counts[index]
            let bytes = LocalReceipt.read(source, from: self.counts[index], atMost: room) ?? []
            if !bytes.isEmpty {
                self.counts[index] += bytes.count
                onOutput(stream, bytes)
            }
        }
    }

    /// Shows the rest, once nothing more comes, and returns what is kept of each stream.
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
