// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A stop after which some of a command's processes may remain.
package struct UnconfirmedStop: Hashable, Sendable {
    /// The host reports one more, which shows that the list is incomplete.
    private static let listLimit = 3

    private let isTimeout: Bool
    private let survivors: [String]

    /// Each of `survivors` is `PID:USER:PROGRAM`, or only `PID` in the receipt of an earlier release.
    package init(isTimeout: Bool = false, survivors: [String] = []) {
        self.isTimeout = isTimeout
        self.survivors = survivors.compactMap { word in
            let fields = word.split(separator: ":")
            guard let pid = fields.first.flatMap({ Int32($0) }) else { return nil }
            let isPrintable = word.utf8.count <= 80 && word.utf8.allSatisfy { (0x21...0x7E).contains($0) }
            return fields.count == 3 && isPrintable ? "'\(fields[2])' (pid \(pid), user \(fields[1]))" : "pid \(pid)"
        }
    }
}

extension UnconfirmedStop: CustomStringConvertible {
    package var description: String {
        let lead = "the command \(self.isTimeout ? "exceeded its timeout and " : "")was signalled to stop"
        guard !self.survivors.isEmpty else {
            return "\(lead), but its exit could not be confirmed; a process that it started may still be running"
        }
        let list = self.survivors.prefix(Self.listLimit).joined(separator: ", ")
        let more = self.survivors.count > Self.listLimit ? " and others" : ""
        return "\(lead), but \(list)\(more) kept running"
    }
}
