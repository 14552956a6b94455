// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import LiveProbes
import RunActions
import RunPlan
import RunReports
import RunVocabulary
import SecretMasking

/// Reads the file that a step would write, and describes the difference.
struct FilePreview {
    /// The most bytes of a file or a content that are compared.
    private static let sizeLimit = 256 << 10

    enum Forecast: Equatable {
        case writes(isChanged: Bool)
        case fails
        case unknown

        var isChanged: Bool? {
            if case .writes(let isChanged) = self { isChanged } else { nil }
        }
    }

    private enum Current {
        case missing
        case file(mode: String, text: String)
        case unreadable(String)
        /// The step would fail at this path.
        case unwritable(String)
    }

    /// The script's exit status for a path that the step cannot write.
    private static let unwritableStatus: Int64 = 3

    /// Prints `missing`, or the mode and then the content.
    private static let script = #"""
        fail() { printf '%s\n' "$1" >&2; exit \#(FilePreview.unwritableStatus); }
        [ -d "${1%/*}/" ] || fail "its directory does not exist or cannot be reached"
        [ ! -L "$1" ] || fail "it is a symbolic link"
        [ -e "$1" ] || { echo missing; exit 0; }
        [ -f "$1" ] || fail "it is not a regular file"
        stat -c %a "$1" && head -c "$2" "$1"
        """#

    let probes: LiveProbeRunner
    let inventory: Inventory
    let secrets: RunSecrets

    /// Returns the description and the expected result, or `nil` unless the action writes a file.
    ///
    /// A path that `mayChange` before the step is not expected to fail.
    func forecast(for act: Action, mayChange: Bool) async -> (lines: [String], result: Forecast)? {
        guard let file = act.setting.file, file.operation == .write, let content = act.setting.input?.value else {
            return nil
        }
        let old: (mode: String, text: String)?
        switch act.target == nil ? Self.read(locally: file.path) : await self.read(file.path, for: act) {
        case .unreadable(let reason),
            .unwritable(let reason) where mayChange:
            return (["no diff for \(file.path): \(reason)".printable], .unknown)
        case .unwritable(let reason):
            return (["no diff for \(file.path): \(reason), so the step would fail".printable], .fails)
        case .missing: old = nil
        case .file(let mode, let text): old = (String(repeating: "0", count: max(4 - mode.count, 0)) + mode, text)
        }
        let text = old?.text ?? ""
        guard max(text.utf8.count, content.utf8.count) <= Self.sizeLimit else {
            let reason = "the file or its new content is larger than \(Self.sizeLimit >> 10) KiB"
            return (["no diff for \(file.path): \(reason)"], .unknown)
        }
        guard !text.unicodeScalars.contains(where: { $0 == "\0" || $0 == "\u{FFFD}" }) else {
            return (["no diff for \(file.path): it is not UTF-8 text"], .unknown)
        }
        var lines: [String] = []
        if let old, let mode = file.mode, mode != old.mode {
            lines.append("mode \(old.mode) would become \(mode)")
        }
        guard case .string(let masked) = self.secrets.mask(.string(text)) else {
            return (lines, .unknown)
        }
        let isChanged = old == nil || !lines.isEmpty || !text.utf8.elementsEqual(content.utf8)
        let result: Forecast = file.hasSecret ? .unknown : .writes(isChanged: isChanged)
        // An old secret may be on any line that differs.
        let diff = UnifiedDiff(from: masked, to: content, hidesRemoved: file.hasSecret).lines
        guard old == nil || !diff.isEmpty else {
            return (lines + ["the content of \(file.path) would not change"], result)
        }
        lines += ["--- \(old == nil ? "/dev/null" : file.path)", "+++ \(file.path)"] + diff
        if file.hasSecret, old != nil {
            lines.append("the content has a secret, so its lines are not compared, and all removed lines are hidden")
        }
        return (lines, result)
    }

    private func read(_ path: String, for act: Action) async -> Current {
        let words = ["sh", "-c", Self.script, "selfheal-diff", path, String(Self.sizeLimit + 1)]
        var request = ProbeRequest(question: .ssh(words), targets: act.target.map { [$0] } ?? [], timeout: act.timeout)
        request.become = act.setting.become.map { .user($0) } ?? BecomeChoice.none
        request.outputLimit = 2 * Self.sizeLimit
        let facts = await self.probes.probe(request, in: self.inventory).first?.facts ?? [:]
        guard facts["exit_status"] == .int(0), case .string(let output)? = facts["stdout"] else {
            let fact = self.secrets.mask(facts["stderr"] ?? facts["problem"] ?? .string(""))
            let reason = if case .string(let text) = fact { text } else { "" }
            let line = reason.plainOutput.split(separator: "\n").last.map { String($0) } ?? "it could not be read"
            return facts["exit_status"] == .int(Self.unwritableStatus) ? .unwritable(line) : .unreadable(line)
        }
        let head = output.utf8.prefix { $0 != 0x0A }
        let mode = String(decoding: head, as: UTF8.self)
        return mode == "missing"
            ? .missing : .file(mode: mode, text: String(decoding: output.utf8.dropFirst(head.count + 1), as: UTF8.self))
    }

    private static func read(locally path: String) -> Current {
        var status = stat()
        guard lstat(path, &status) == 0 else {
            guard errno == ENOENT else {
                return .unreadable(String(cString: strerror(errno)))
            }
            let directory = String(path.reversed().drop { $0 != "/" }.reversed())
            return access(directory, F_OK) == 0
                ? .missing : .unwritable("its directory does not exist")
        }
        guard status.st_mode & S_IFMT == S_IFREG else {
            let kind = status.st_mode & S_IFMT == S_IFLNK ? "a symbolic link" : "not a regular file"
            return .unwritable("it is \(kind)")
        }
        guard let stream = fopen(path, "re") else {
            return .unreadable(String(cString: strerror(errno)))
        }
        defer { fclose(stream) }
        var bytes = [UInt8](repeating: 0, count: Self.sizeLimit + 1)
        let count = fread(&bytes, 1, Self.sizeLimit + 1, stream)
        guard ferror(stream) == 0 else {
            return .unreadable(String(cString: strerror(errno)))
        }
        let mode = String(status.st_mode & 0o7777, radix: 8)
        return .file(mode: mode, text: String(decoding: bytes[..<count], as: UTF8.self))
    }
}
