// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The applications on a cluster that has taken over, compared with the handover.
package struct Takeover: Hashable, Sendable {
    package struct Group: Hashable, Sendable {
        /// The sum of its offsets.
        package var progress: Int64
        package var hasMembers: Bool
        package var hasUnreadRecords: Bool

        package init(progress: Int64, hasMembers: Bool, hasUnreadRecords: Bool) {
            self.progress = progress
            self.hasMembers = hasMembers
            self.hasUnreadRecords = hasUnreadRecords
        }
    }

    /// Whether every topic accepts writes, and the producers and groups that were working before have resumed.
    package let hasResumed: Bool
    package let text: String

    /// Judges the target; `blocked` are the topics with fewer in-sync replicas than writes need.
    package init(since handover: Handover, _ target: TargetState, blocked: Set<String>, groups: [String: Group]) {
        let unwritable = handover.topics.filter {
            blocked.contains($0) || target.topics[$0]?.ends.contains(nil) ?? true
        }
        let written = handover.topics.filter { name in
            (target.topics[name]?.ends ?? []).enumerated().contains {
                $0.element ?? 0 > handover.end(of: name, $0.offset) ?? .max
            }
        }
        let resumed = handover.groups.filter { name, before in
            groups[name].map { $0.progress > before.progress || $0.hasMembers && !$0.hasUnreadRecords } ?? false
        }
        let absent = handover.groups.filter { resumed[$0.key] == nil }
        let (late, idle) = (absent.filter(\.value.wasConsuming).keys, absent.filter { !$0.value.wasConsuming }.keys)
        let silent = (handover.busyTopics ?? []).filter { !written.contains($0) }
        self.hasResumed =
            unwritable.isEmpty && late.isEmpty && silent.isEmpty && (!handover.expectsWrites || !written.isEmpty)

        let quiet = Set(handover.topics).subtracting(written + unwritable + silent).sorted()
        let lists: [(String, [String])] = [
            ("Topics that accept no writes", unwritable), ("Topics whose producers have not resumed", silent),
            ("Topics with new records", written),
            ("Topics that are ready but have no new records", quiet), ("Groups that have resumed", Array(resumed.keys)),
            ("Groups that have not resumed", Array(late)), ("Groups that were idle and have not resumed", Array(idle)),
            ("Share groups, which were neither moved nor checked", handover.shareGroups ?? []),
        ]
        let lines = lists.filter { !$0.1.isEmpty }.map { "\($0): \($1.shortList)." }
        self.text = lines.isEmpty ? "No topic or consumer group was found." : lines.joined(separator: "\n")
    }
}
