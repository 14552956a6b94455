// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import RunVocabulary

/// Compares what clients need on both clusters, and finds those that write to the passive one.
extension Comparison {
    /// These checks need rights on the cluster that a released configuration may lack, so a failure is only noted.
    func addClientNeeds(to measurement: inout Measurement) async {
        var unchecked: [String] = []
        do throws(KafkaProblem) {
            measurement.listeners = try await self.source.clientPorts()
        } catch {
            measurement.listeners = self.previous?.listeners
            unchecked.append("the listeners of \(self.direction.source) (\(error))")
        }
        do throws(KafkaProblem) {
            measurement.missingAccess = try await self.source.access().gaps(in: self.target.access(), self.direction)
                .map(\.printable)
        } catch {
            measurement.missingAccess = self.previous?.missingAccess
            unchecked.append("users and ACLs (\(error))")
        }
        let renamed = self.direction.settings.keepsNames ? [] : measurement.topics.keys.sorted()
        do throws(KafkaProblem) {
            for (name, values) in try await self.source.settings(["cleanup.policy"], of: renamed) {
                measurement.topics[name]?.isCompacted = values["cleanup.policy"]?.contains("compact")
            }
        } catch {
            for name in renamed { measurement.topics[name]?.isCompacted = self.previous?.topics[name]?.isCompacted }
            unchecked.append("compacted topics (\(error))")
        }
        measurement.unchecked = unchecked
        measurement.ignoredTopics = self.source.topics.keys.filter(self.direction.settings.ignoredTopics.matches)
            .sorted()
    }

    /// Marks the busy topics whose writes are not steady.
    func markBursts(
        in measurement: inout Measurement,
        ends: [TopicPartition: Int64],
        isInterrupted: Bool
    ) async throws(KafkaProblem) {
        let busy = Set(measurement.busyTopics)
        var histories = Dictionary(uniqueKeysWithValues: busy.map { ($0, WriteHistory()) })
        var (open, start) = (busy, measurement.at.milliseconds)
        while !open.isEmpty {
            start -= WriteHistory.interval.count
            let ends = ends.filter { open.contains($0.key.topic) }
            let counts = try await self.source.client.countOffsets(from: start, to: ends)
            for name in open { histories[name]?.extend(toTotal: counts[name, default: 0]) }
            open = open.filter { histories[$0]?.isSteady == nil }
        }
        for name in busy {
            // A fence or an outage makes a pause in every topic.
            let wasSteady = isInterrupted && self.previous?.topics[name]?.isBursty == false
            measurement.topics[name]?.isBursty = histories[name]?.isSteady == false && !wasSteady
        }
    }

    /// Follows the end offsets of the applications' topics on the target; `isCopying` if a mirror into it may run.
    package func addPassiveTopics(to measurement: inout Measurement, _ state: TargetState, isCopying: Bool) async {
        for (name, topic) in measurement.topics {
            guard
                var passive = state.topics[name].map({
                    PassiveTopic(ends: $0.ends, isShared: isCopying && self.direction.settings.keepsNames)
                })
            else {
                continue
            }
            if let before = self.previous?.topics[name], let earlier = before.passive {
                let growth = passive.growth(since: earlier)
                var records = passive.offsets(since: earlier)
                let pairs = zip(before.partitions, topic.partitions)
                let copied = pairs.reduce(0) { $0 + max($1.1.position - $1.0.position, 0) }
                let isShared = passive.isShared || earlier.isShared
                if records > (isShared ? copied : 0) {
                    let ranges = growth.map { (TopicPartition(topic: name, partition: Int32($0.key)), $0.value) }
                    records = await self.target.client.countRecords(in: Dictionary(uniqueKeysWithValues: ranges)).values
                        .reduce(0, +)
                }
                let copying = PassiveTopic.Copying(
                    copied: before.isMeasured && topic.isMeasured ? copied : records,
                    hasRepeated: self.repeated.contains(name),
                    wasIdle: pairs.allSatisfy { $0.position == $1.end }
                )
                passive.follow(earlier, records: records, isShared ? copying : nil, at: measurement.at)
            }
            measurement.topics[name]?.passive = passive
        }
    }
}
