// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import AuditLog
import Foundation
import Glibc
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

struct AuditCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit",
        abstract: "Export and verify the audit log.",
        discussion: "'verify' needs neither the store nor a configuration. The others must run as the store's owner.",
        subcommands: [Export.self, Verify.self, Prove.self, Key.self]
    )

    struct Export: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "export",
            abstract: "Print the audit log as JSON lines, followed by a signed checkpoint."
        )

        @OptionGroup var configuration: ConfigurationOption

        func run() async throws {
            let configuration = try self.configuration.loadForStore()
            let result = try await AuditCommand.read(configuration) { exporter in
                try await exporter.export { try AuditCommand.write($0) }
            }
            guard result.unreadable == 0 else {
                Terminal.printMessage(
                    "\(result.unreadable.counted("record")) could not be decrypted, so the export will not verify; "
                        + "add the earlier key to \(configuration.auditKeys.encryptionFile)"
                )
                throw ExitCode.negativeResult
            }
            Terminal.printMessage("exported \(result.records.counted("record"))")
        }
    }

    struct Prove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "prove",
            abstract: "Print one record with a proof that it is in the log. The proof reveals no other record."
        )

        @Argument(help: "The record's number.")
        var number: Int

        @OptionGroup var configuration: ConfigurationOption

        func run() async throws {
            try await AuditCommand.read(try self.configuration.loadForStore()) { exporter in
                try AuditCommand.write(Array(try await exporter.proof(of: self.number).utf8))
            }
        }
    }

    struct Key: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "key",
            abstract: "Print the public key that verifies the audit log."
        )

        @OptionGroup var configuration: ConfigurationOption

        func run() async throws {
            let configuration = try self.configuration.loadForStore()
            Terminal.output(try await AuditCommand.read(configuration) { $0.key.text })
        }
    }

    struct Verify: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "verify",
            abstract: "Verify an export or a proof offline, and name the first bad record."
        )

        private static let chunkBytes = 1 << 20

        @Argument(help: "The output of 'audit export' or 'audit prove'.")
        var file: String

        @Option(
            name: .customLong("key"),
            help: "The public key from 'selfheal audit key'. Repeat it if the key was replaced."
        )
        var keys: [String]

        @Option(
            help:
                "A file with checkpoints that a channel received before the export. Without it, truncation cannot be detected."
        )
        var checkpoints: String?

        func run() throws {
            let keys = self.keys.compactMap { VerifierKey(text: $0) }
            guard keys.count == self.keys.count else {
                throw ValidationError("--key needs a key as 'selfheal audit key' prints it: selfheal/NAME+ID+KEY")
            }
            do {
                Terminal.printText(try self.verify(with: keys))
            } catch let failure as AuditFailure {
                Terminal.printText("\(self.file): \(failure)")
                throw ExitCode.negativeResult
            }
        }

        private func verify(with keys: [VerifierKey]) throws -> String {
            var (verifier, proof) = (AuditVerifier(keys: keys), [UInt8]?.none)
            var isFirst = true
            try Self.read(self.file) { bytes in
                if isFirst, bytes.starts(with: AuditExporter.proofHeader.utf8) {
                    proof = []
                }
                isFirst = false
                if let start = proof {
                    proof = Array((start + bytes).prefix(AuditVerifier.lineLimit))
                } else {
                    try verifier.read(bytes)
                }
            }
            if let proof {
                guard self.checkpoints == nil else {
                    throw ValidationError("--checkpoints applies to an export, and \(self.file) is a proof")
                }
                let (number, record) = try AuditVerifier.verify(
                    proof: String(decoding: proof, as: UTF8.self),
                    keys: keys
                )
                return "\(self.file): verified record \(number)\n\(record.printable)"
            }
            let report = try verifier.finish(published: self.published(by: keys))
            if self.checkpoints == nil {
                Terminal.printMessage(
                    "note: without --checkpoints, a log that was truncated or signed again also verifies"
                )
            }
            return
                "\(self.file): verified \(report.records) records, \(report.pruned) pruned, \(report.anchored) covered by published checkpoints"
        }

        private func published(by keys: [VerifierKey]) throws -> [Checkpoint] {
            guard let path = self.checkpoints else {
                return []
            }
            var bytes: [UInt8] = []
            try Self.read(path) { bytes += $0 }
            let notes = Checkpoint.notes(in: String(decoding: bytes, as: UTF8.self), of: keys)
            guard !notes.isEmpty else {
                throw AuditFailure(nil, "\(path) has no checkpoint of the given keys")
            }
            return try notes.map { try Checkpoint(note: $0, keys: keys, record: nil) }
        }

        private static func read(_ path: String, _ body: ([UInt8]) throws -> Void) throws {
            let unreadable = ValidationError("cannot read \(path); check the path and its permissions")
            guard let file = FileHandle(forReadingAtPath: path) else {
                throw unreadable
            }
            while true {
                let data: Data?
                do {
                    data = try file.read(upToCount: self.chunkBytes)
                } catch {
                    throw unreadable
                }
                guard let data, !data.isEmpty else {
                    return
                }
                try body(Array(data))
            }
        }
    }

    private static func write(_ bytes: [UInt8]) throws(EngineError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(STDOUT_FILENO, $0.baseAddress, $0.count) }
            guard count >= 0 || errno == EINTR else {
                throw EngineError(
                    "cannot write to standard output: \(String(cString: strerror(errno))); the output is incomplete, so fix that and run the command again"
                )
            }
            rest = rest.dropFirst(max(count, 0))
        }
    }

    private static func read<Value>(
        _ configuration: SelfhealConfiguration,
        _ body: (AuditExporter) async throws -> Value
    ) async throws -> Value {
        do {
            let store = try await StoreAccess.open(configuration, for: .reading)
            try await StoreAccess.requireSharedAuditKeys(configuration, toRead: store)
            return try await body(AuditExporter(store: store, keys: configuration.auditKeys))
        } catch {
            let described = EngineError(describing: error)
            Terminal.printMessage(described.message)
            let isAnswer = described.isAnswer || (error as? AuditFailure)?.record != nil
            throw isAnswer ? ExitCode.negativeResult : ExitCode.weFailed
        }
    }
}
