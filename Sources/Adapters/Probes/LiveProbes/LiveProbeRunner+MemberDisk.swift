// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import HostCommands
import ProbeZooKeeper
import RunPlan
import RunVocabulary

/// Reads a ZooKeeper member's disk, and finds the directory of its transaction logs.
extension LiveProbeRunner {
    private static let diskRetryDelay = Duration.seconds(1)
    /// The time that must be left for a second reading of a disk.
    private static let diskRetryMinimum = Duration.seconds(10)
    /// The time limit for a four-letter word that completes a reading.
    private static let wordTimeout = Milliseconds.seconds(2)

    /// Reads a member's disk; missing transaction logs count only in a directory that is known to be theirs.
    func readDisk(of node: Node, in inventory: Inventory, _ timeout: Milliseconds) async -> ZooKeeperDiskState {
        let deadline = ContinuousClock.now + timeout.duration
        var left: Milliseconds { Milliseconds(max(ContinuousClock.now.duration(to: deadline), .milliseconds(1))) }
        let known = node.logDir ?? self.learned.text(.memberLog, of: node)
        let disk = await self.readDisk(of: node, logs: known, timeout)
        guard node.logDir == nil, disk.mayHaveLogsElsewhere else {
            return disk
        }
        if let logs = await self.logDirectory(of: node, in: inventory, left) {
            return logs == known ?? node.dataDir ? disk : await self.readDisk(of: node, logs: logs, left)
        }
        // A member that serves an empty tree has no record in any directory.
        if disk.verdict == .lost, await self.summary(of: node, in: inventory, left)?.hasEmptyTree == true {
            return disk
        }
        return .unknown(
            "the data directory has no transaction log, and the logs may be in another directory; "
                + "set 'log_dir' of \(node.name) to its dataLogDir, or to its dataDir if it has none"
        )
    }

    /// Returns the directory of the logs that a member names now, or else that it has named before.
    ///
    /// A member in a container names paths that its host lacks, so a separate directory counts only if `data_dir` agrees.
    @discardableResult
    func logDirectory(of node: Node, in inventory: Inventory, _ timeout: Milliseconds) async -> String? {
        guard let configured = node.dataDir, let paths = await self.memberPaths(of: node, in: inventory, timeout) else {
            return self.learned.text(.memberLog, of: node)
        }
        let isSameView = paths.data.split(separator: "/") == configured.split(separator: "/")
        let logs = paths.logs == paths.data ? configured : isSameView && paths.logs.hasPrefix("/") ? paths.logs : nil
        self.learned.remember(logs, .memberLog, of: node)
        return logs
    }

    /// Returns the `dataDir` and `dataLogDir` of a member that serves and permits `conf`.
    func memberPaths(
        of node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> (data: String, logs: String)? {
        guard let text = await self.text(of: .conf, from: node, in: inventory, timeout),
            let configuration = try? ServerConfiguration(parsing: text),
            let data = configuration.dataDirectory, let logs = configuration.logDirectory
        else {
            return nil
        }
        return (ServerConfiguration.setting(for: data), ServerConfiguration.setting(for: logs))
    }

    /// Returns the answer to `srvr` of a member that serves.
    func summary(of node: Node, in inventory: Inventory, _ timeout: Milliseconds) async -> ServerSummary? {
        await self.text(of: .srvr, from: node, in: inventory, timeout).flatMap { try? ServerSummary(parsing: $0) }
    }

    private func text(
        of word: FourLetterWord,
        from node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> String? {
        let probe = ZooKeeperProbe(of: node, in: inventory, timeout: min(timeout, Self.wordTimeout))
        guard case .text(let text)? = await probe?.sendWord(word, using: self.prober) else {
            return nil
        }
        return text
    }

    /// Runs the script, and repeats a failed reading once if enough time is left.
    ///
    /// A busy host may drop a connection, or fail to start a process.
    private func readDisk(of node: Node, logs: String?, _ timeout: Milliseconds) async -> ZooKeeperDiskState {
        let deadline = ContinuousClock.now + timeout.duration
        let first = await self.readDiskOnce(of: node, logs: logs, timeout)
        let left = ContinuousClock.now.duration(to: deadline) - Self.diskRetryDelay
        guard case .unknown = first.verdict, left >= Self.diskRetryMinimum,
            (try? await Task.sleep(for: Self.diskRetryDelay)) != nil
        else {
            return first
        }
        return await self.readDiskOnce(of: node, logs: logs, Milliseconds(left))
    }

    private func readDiskOnce(of node: Node, logs: String?, _ timeout: Milliseconds) async -> ZooKeeperDiskState {
        guard let data = node.dataDir else {
            return .unknown("\(node.name) has no data_dir in the configuration")
        }
        let arguments = DiskStateScript.arguments(dataDirectory: data, logDirectory: logs)
        let command = ReceiptCommand.script(DiskStateScript.text, arguments: arguments.map { ShellWord($0) })
        do {
            let output = try await self.run(
                command,
                on: node,
                timeout: timeout,
                outputLimit: DiskStateScript.outputLimit
            )
            guard output.exitStatus == 0 else {
                let words = String(decoding: output.standardError, as: UTF8.self).plainLine.prefix(200)
                return .unknown("the disk check exited with status \(output.exitStatus): \(words)")
            }
            guard !output.isOutputCut else {
                return .unknown("the disk check printed more than \(DiskStateScript.outputLimit) bytes")
            }
            var disk = ZooKeeperDiskState(scriptOutput: output.standardOutput)
            disk.logDirectory = logs ?? data
            return disk
        } catch {
            return .unknown(
                error.message + (error.outputCount == 0 ? "" : " (\(error.outputCount) bytes of output arrived)")
            )
        }
    }
}
