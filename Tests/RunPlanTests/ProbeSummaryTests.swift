// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import Testing

@testable import RunPlan

/// Tests the summaries that rank copies of the data and count voters.
@Suite struct ProbeSummaryTests {
    private typealias Facts = [String: CELValue]

    private static let lost: Facts = ["answered": .bool(false), "data": .string("lost")]
    private static let silent: Facts = ["problem": .string("timed out")]

    /// Returns the result of a ZooKeeper member that is down and has data.
    private static func disk(epoch: Int64, zxid: Int64, first: Int64? = nil, last: Int64? = nil) -> Facts {
        var facts: Facts = ["answered": .bool(false), "data": .string("intact")]
        facts["epoch"] = CELValue.int(epoch)
        facts["zxid"] = CELValue.int(zxid)
        facts["first_record_time"] = first.map { CELValue.int($0) }
        facts["last_record_time"] = last.map { CELValue.int($0) }
        return facts
    }

    private static func serving(_ mode: String) -> Facts {
        ["answered": .bool(true), "serving": .bool(true), "mode": .string(mode), "data": .string("intact")]
    }

    private static func log(epoch: Int64, offset: Int64) -> Facts {
        ["answered": .bool(true), "data": .string("intact"), "last_epoch": .int(epoch), "last_offset": .int(offset)]
    }

    /// Summarizes the results of the nodes a, b, c and d, of which d is an observer.
    private static func summary(_ name: String, _ results: [Facts], listing: [String]? = nil) throws -> CELRecord {
        func node(_ name: String) -> CELValue {
            .record(CELRecord("node", identity: name, fields: [CELRecord.Field("voter", .bool(name != "d"))]))
        }
        var records: [CELValue] = []
        for (target, facts) in zip(["a", "b", "c", "d"], results) {
            let fields = facts.map { CELRecord.Field($0.key, $0.value) }
            records.append(.record(CELRecord("result", fields: fields + [CELRecord.Field("target", node(target))])))
        }
        var arguments: [CELValue] = [.list(records)]
        if let listing { arguments.append(.list(listing.map(node))) }
        let function = try #require(ProbeSummary.named(name))
        let value = try function.value(of: arguments)
        return try #require(Self.record(value))
    }

    private static func record(_ value: CELValue) -> CELRecord? {
        if case .record(let record) = value { record } else { nil }
    }

    /// Joins the names in a list of nodes.
    private static func names(_ value: CELValue?) -> String? {
        guard case .list(let nodes)? = value else { return nil }
        return nodes.compactMap { Self.record($0)?.identity }.joined()
    }

    /// Returns the sentence about a risk, which is empty without a reason.
    private static func risk(_ reason: String?) -> CELValue {
        guard let reason else { return .string("") }
        let copies = reason.split { !$0.isLetter }.prefix(6).filter { $0.count == 1 }.map(String.init)
        let id = DataRisk.ID(.staleElection, to: copies)
        return .string("acknowledged records can be lost: the election of \(reason) (risk \(id)).")
    }

    @Test func `copies of ZooKeeper rank by their last record, and a diverged one is a risk`() throws {
        let shorter = "a would erase data on b, because it has a later epoch but a shorter history"
        let restarted = "a would erase data on b, because it began a new history after that member's last write"
        let whole = Self.disk(epoch: 1, zxid: 0x1_0000_0009, first: 10, last: 90)
        let table: [(other: Facts, ranked: String, majority: String, risk: String?)] = [
            (Self.lost, "b", "ba", nil),
            (whole, "ab", "ab", nil),
            (Self.disk(epoch: 1, zxid: 0x1_0000_0005, first: 10, last: 50), "ba", "ba", nil),
            (Self.disk(epoch: 2, zxid: 0x2_0000_0001, first: 10, last: 95), "ab", "ab", nil),
            (Self.disk(epoch: 2, zxid: 0x1_0000_0005, first: 10, last: 50), "ba", "ba", shorter),
            (Self.disk(epoch: 2, zxid: 0x2_0000_0001, first: 91, last: 95), "ab", "ab", restarted),
            (Self.disk(epoch: 2, zxid: 0x2_0000_0000, first: Int64.max), "ab", "ab", restarted),
        ]
        for row in table {
            let summary = try Self.summary("zookeeper_summary", [row.other, whole, Self.lost])
            #expect(Self.names(summary["with_data"]) == row.ranked, "\(row)")
            #expect(Self.names(summary["bare_majority"]) == row.majority, "\(row)")
            #expect(summary["data_risk"] == Self.risk(row.risk), "\(row)")
        }
    }

    @Test func `an observer with later records than every voter is a risk`() throws {
        let voters = [Self.disk(epoch: 1, zxid: 5), Self.disk(epoch: 1, zxid: 9), Self.lost]
        let ahead = "b would erase data on d, because that observer has later records, and no vote"
        for (zxid, risk) in [(Int64(9), nil), (10, ahead)] as [(Int64, String?)] {
            let summary = try Self.summary("zookeeper_summary", voters + [Self.disk(epoch: 1, zxid: zxid)])
            #expect(summary["data_risk"] == Self.risk(risk))
        }
    }

    @Test func `copies that all end before the committed transaction are a risk`() throws {
        for (committed, isRisk) in [(Int64(9), false), (10, true)] {
            var members = [Self.silent, Self.disk(epoch: 1, zxid: 9), Self.disk(epoch: 1, zxid: 5)]
            members[1]["committed_zxid"] = CELValue.int(committed)
            let risk = try #require(Self.summary("zookeeper_summary", members)["data_risk"]).text
            #expect(risk.contains("ends at zxid 0x9, and the rest may still be on a") == isRisk, "\(risk)")
        }
    }

    @Test func `a majority counts only voters, and a standalone server leads only as the single voter`() throws {
        let electing: Facts = ["answered": .bool(true), "serving": .bool(false)]
        let table: [(members: [Facts], runs: Bool, serves: Bool, leaders: String)] = [
            ([Self.serving("standalone")], true, true, "a"),
            ([Self.lost], false, false, ""),
            ([Self.serving("standalone"), Self.lost, Self.lost], false, false, ""),
            ([Self.serving("follower"), Self.serving("leader"), Self.lost, Self.lost], true, true, "b"),
            ([Self.serving("leader"), electing, Self.lost], true, false, "a"),
            ([Self.serving("leader"), Self.silent, Self.lost, Self.serving("observer")], false, false, "a"),
        ]
        for row in table {
            let summary = try Self.summary("zookeeper_summary", row.members)
            #expect(summary["majority_runs"] == CELValue.bool(row.runs), "\(row)")
            #expect(summary["majority_serves"] == CELValue.bool(row.serves), "\(row)")
            #expect(Self.names(summary["leaders"]) == row.leaders, "\(row)")
        }
    }

    @Test func `an observer is neither a copy nor an empty voter`() throws {
        for observer in [Self.disk(epoch: 2, zxid: 1), Self.lost] {
            let members = [Self.lost, Self.disk(epoch: 1, zxid: 9), Self.lost, observer]
            let summary = try Self.summary("zookeeper_summary", members)
            #expect(Self.names(summary["with_data"]) == "b")
            #expect(Self.names(summary["empty"]) == "ac")
            #expect(Self.names(summary["bare_majority"]) == "ba")
            #expect(summary["majority_has_data"] == CELValue.bool(false))
            #expect(summary["data_risk"] == Self.risk(nil))
        }
    }

    @Test func `metadata logs rank by their last record, and an unknown one is not empty`() throws {
        let all = ["a", "b", "c"]
        let old = Self.log(epoch: 1, offset: 50)
        let new = Self.log(epoch: 2, offset: 90)
        let shorter = "a would erase metadata on b, because it has a later epoch but a shorter log"
        let table: [(logs: [Facts], listed: [String], ranked: String, hasData: Bool, isEmpty: Bool, risk: String?)] = [
            ([old, new, new], all, "bca", true, false, nil),
            ([old, Self.log(epoch: 1, offset: 51), Self.lost], all, "ba", true, false, nil),
            ([Self.lost, new, Self.lost], all, "b", false, true, nil),
            ([Self.lost, new, Self.silent], all, "b", false, false, nil),
            ([old, new, Self.lost], ["a", "c"], "a", false, false, nil),
            ([Self.log(epoch: 3, offset: 4), new, Self.lost], all, "ab", true, false, shorter),
        ]
        for row in table {
            let summary = try Self.summary("kraft_log_summary", row.logs, listing: row.listed)
            #expect(Self.names(summary["with_data"]) == row.ranked, "\(row)")
            #expect(summary["majority_has_data"] == CELValue.bool(row.hasData), "\(row)")
            #expect(summary["majority_is_empty"] == CELValue.bool(row.isEmpty), "\(row)")
            #expect(summary["data_risk"] == Self.risk(row.risk), "\(row)")
        }
        let summary = try Self.summary("kraft_log_summary", [new, Self.lost, Self.silent], listing: all)
        let report =
            "The log of a ends at offset 90, in epoch 2. The log of b has no record. "
            + "The log of c is unknown: timed out."
        #expect(summary["report"] == CELValue.string(report))
    }
}
