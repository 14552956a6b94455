// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SystemIO

/// Compares the files that a run wrote with what their hosts have now.
struct WrittenFiles {
    private enum State {
        case file(mode: Int, checksum: String)
        case unreadable(String)
    }

    private struct Location: Hashable {
        let path: String
        let become: Become?
    }

    private static let timeout = Milliseconds.seconds(20)
    /// The most bytes of a local file that are read.
    private static let sizeLimit = 64 << 20
    private static let script =
        #"[ -f "$1" ] || { echo "it is missing" >&2; exit 1; }; stat -c %a "$1" && sha256sum <"$1""#

    let probes: any ProbeRunner
    let inventory: Inventory

    /// Returns the difference for each write whose file has changed or cannot be read.
    func differences(after writes: [EarlierWork.Command]) async -> [EarlierWork.Command: String] {
        var differences: [EarlierWork.Command: String] = [:]
        // A host that has not answered is not waited for again.
        var silent: [NodeName?: State] = [:]
        let groups = Dictionary(grouping: writes) { Location(path: $0.file?.path ?? "", become: $0.file?.become) }
        for (location, writes) in groups {
            var states = silent
            let nodes = writes.compactMap(\.target).filter { self.inventory[$0] != nil && silent[$0] == nil }
            for report in await self.read(location, on: nodes) {
                states[report.target] = Self.state(in: report.facts)
                silent[report.target] = report.facts["stdout"] == nil ? states[report.target] : nil
            }
            for write in writes {
                if let file = write.file,
                    let state = write.target == nil ? Self.read(locally: file.path) : states[write.target]
                {
                    differences[write] = Self.difference(between: file, and: state)
                }
            }
        }
        return differences
    }

    private func read(_ location: Location, on nodes: [NodeName]) async -> [ProbeReport] {
        let words = ["sh", "-c", Self.script, "selfheal-compare", location.path]
        var request = ProbeRequest(question: .ssh(words), targets: nodes, timeout: Self.timeout)
        request.become = location.become.map { .user($0) } ?? BecomeChoice.none
        return nodes.isEmpty ? [] : await self.probes.probe(request, in: self.inventory)
    }

    private static func state(in facts: [String: Fact]) -> State {
        let words = (facts["stdout"]?.text ?? "").split(whereSeparator: \.isWhitespace)
        guard facts["exit_status"] == .int(0), words.count >= 2, let mode = Int(words[0], radix: 8) else {
            let reason = (facts["stderr"] ?? facts["problem"])?.text.plainOutput.split(separator: "\n").last
            return .unreadable(String(reason?.prefix(200) ?? "there was no answer"))
        }
        return .file(mode: mode, checksum: String(words[1]))
    }

    private static func read(locally path: String) -> State {
        var status = stat()
        guard lstat(path, &status) == 0 else {
            return .unreadable(systemErrorText(errno))
        }
        do {
            let digest = ContentDigest(of: try WholeFile.read(path, limit: self.sizeLimit))
            return .file(mode: Int(status.st_mode & 0o7777), checksum: digest.hexadecimal)
        } catch {
            return .unreadable(error.message)
        }
    }

    private static func difference(between file: EarlierWork.File, and state: State) -> String? {
        switch state {
        case .unreadable(let reason): "\(file.path) cannot be compared: \(reason)"
        // No checksum is shown or stored: the file may have a secret now.
        case .file(_, let checksum) where file.checksum != (file.hasSecret ? SecretFingerprint.of(checksum) : checksum):
            "the content of \(file.path) has changed ('selfheal run --dry-run' shows the difference)"
        case .file(let mode, _):
            file.mode.flatMap {
                Int($0, radix: 8) == mode
                    ? nil : "the mode of \(file.path) was \($0), and is \(String(mode, radix: 8)) now"
            }
        }
    }
}
