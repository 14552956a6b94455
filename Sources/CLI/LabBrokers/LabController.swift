// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import Synchronization

/// A stand-in for a KRaft controller.
///
/// Its port is open with and without a leader. Only the leader answers DescribeQuorum, and a follower does not forward the request.
package final class LabController: Sendable {
    /// ApiVersions, DescribeConfigs, DescribeQuorum and DescribeCluster; a controller does not offer Metadata.
    private static let offered: [Int16: ClosedRange<Int16>] = [18: 0...4, 32: 1...4, 55: 0...2, 60: 0...1]

    private let setting: StandInSetting
    private let membership: Int32
    private let listener: KafkaListener
    private let isStopped = Atomic(false)

    package init(_ setting: StandInSetting) throws(BrokerRegistry.Refusal) {
        guard let place = setting.voters[setting.id] else {
            throw BrokerRegistry.Refusal(description: "the controller \(setting.id) is not one of the voters")
        }
        let listener = try KafkaListener(place)
        try Self.format(setting)
        self.membership = try setting.hall.enter(setting.id, asVoter: true)
        self.setting = setting
        self.listener = listener
        listener.serve { call in
            let answers = setting.answers(versions: Self.offered)
            if call.api == KafkaCall.describeQuorum, answers.scene.controller != setting.id {
                return call.notLeaderResponse
            }
            return answers.body(call.api, call.version, call.body)
        }
        Thread.detachNewThread { self.holdElections() }
    }

    package func stop() {
        if !self.isStopped.exchange(true, ordering: .sequentiallyConsistent) {
            self.listener.stop()
            close(self.membership)
        }
    }

    /// Creates the metadata directory at the first start.
    private static func format(_ setting: StandInSetting) throws(BrokerRegistry.Refusal) {
        guard let directory = setting.metadataDirectory, access(directory, F_OK) != 0 else {
            return
        }
        do {
            try self.writeLog(in: directory)
            try "version=1\ncluster.id=\(setting.clusterID)\nnode.id=\(setting.id)\n"
                .write(toFile: "\(directory)/meta.properties", atomically: false, encoding: .utf8)
        } catch {
            throw BrokerRegistry.Refusal(description: "'\(directory)' cannot be created: \(error)")
        }
    }

    /// Writes a metadata log with one record, because only such a log counts as a copy.
    private static func writeLog(in directory: String) throws {
        let log = URL(fileURLWithPath: "\(directory)/__cluster_metadata-0")
        let record = StoredRecord(time: 0, value: Array("stand-in".utf8))
        try FileManager.default.createDirectory(at: log, withIntermediateDirectories: true)
        try Data(LabRecordBatch.encode([record])).write(to: log.appending(path: "00000000000000000000.log"))
        try Data(#"{"leaderEpoch":0}"#.utf8).write(to: log.appending(path: "quorum-state"))
    }

    /// Without a leader, every election round replaces `quorum-state` through a temporary file.
    ///
    /// A controller that has started on a formatted directory without a log gets the log from its first leader.
    private func holdElections() {
        guard let directory = self.setting.metadataDirectory else {
            return
        }
        let state = "\(directory)/__cluster_metadata-0/quorum-state"
        var needsLog =
            access("\(directory)/meta.properties", F_OK) == 0 && access("\(directory)/__cluster_metadata-0", F_OK) != 0
        let recorded = (try? String(contentsOfFile: state, encoding: .utf8)) ?? ""
        var epoch = Int(recorded.filter(\.isNumber)) ?? 0
        while !self.isStopped.load(ordering: .sequentiallyConsistent) {
            if !self.setting.hasQuorum {
                epoch += 1
                try? #"{"leaderEpoch":\#(epoch)}"#.write(toFile: "\(state).tmp", atomically: false, encoding: .utf8)
                rename("\(state).tmp", state)
            } else if needsLog {
                needsLog = (try? Self.writeLog(in: directory)) == nil
            }
            self.setting.timing.pause()
        }
    }
}
