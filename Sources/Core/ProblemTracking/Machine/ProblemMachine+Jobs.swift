// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
package import RunVocabulary

/// Makes the failures of a webhook job until its next success one incident.
///
/// A schedule has one problem for all its runs. A webhook has one for each delivery, because they may wait side by side.
extension ProblemMachine {
    /// Moves a delivery whose run is about to start to the incident of its job's open failure.
    package mutating func joinFailureOfJob(_ key: Problem.Key) {
        guard let incident = self.latestFailure(ofJobOf: key)?.incident, let delivery = self.open[key],
            delivery.incident != incident, delivery.outageKeys.isEmpty, delivery.work.runs.isEmpty,
            delivery.endedRuns.isEmpty
        else {
            return
        }
        // Its wait may have been reported under its own incident.
        self.endEscalation(of: key)
        guard var problem = self.open[key] else { return }
        self.remove(problem)
        self.endPages(of: problem, "The wait is over, and its run starts.")
        problem.incident = incident
        self.insert(problem)
    }

    /// Returns the other delivery of a problem's job that has failed last, unless the job has succeeded since.
    func latestFailure(ofJobOf key: Problem.Key) -> Problem? {
        self.otherDeliveries(ofJobOf: key).compactMap { other in
            other.endedRuns.last.flatMap { $0.hasFailed && $0.precedesSuccess != true ? (other, $0) : nil }
        }.max { ($0.1.at, $0.1.run) < ($1.1.at, $1.1.run) }?.0
    }

    /// Records the success of a delivery, or of a manual run with its parameters, in the problems that it leaves open.
    mutating func recordSuccessOfJob(like succeeded: Problem) {
        let deliveries = self.problems(of: .webhook).filter { $0.webhookJob != nil }
        let jobs = Set(
            deliveries.filter {
                $0.key == succeeded.key || $0.work.digest != nil && $0.work.digest == succeeded.work.digest
            }.map(\.webhookJob)
        )
        for other in deliveries where jobs.contains(other.webhookJob) {
            if let last = other.endedRuns.indices.last {
                self.open[other.key]?.work.ended[last].precedesSuccess = true
            }
        }
    }

    /// Returns the failed run of a webhook job, unless a retry of it would replace the work of a later delivery.
    package func runToRetry(for problem: Problem) -> RunID? {
        guard problem.webhookJob != nil, let last = problem.endedRuns.last, last.hasFailed, last.precedesSuccess != true
        else {
            return nil
        }
        let isLatest = self.otherDeliveries(ofJobOf: problem.key).allSatisfy { other in
            other.endedRuns.last.map { ($0.at, $0.run) < (last.at, last.run) } == true && other.work.runs.isEmpty
        }
        return isLatest ? last.run : nil
    }

    private func otherDeliveries(ofJobOf key: Problem.Key) -> [Problem] {
        guard let job = self.open[key]?.webhookJob else {
            return []
        }
        return self.problems(of: .webhook).filter { $0.key != key && $0.webhookJob == job }
    }
}

extension Problem {
    fileprivate var webhookJob: String? { self.attempt?.signal?.job }

    /// The source by which channels and policies select its notices; one that names an outage stands in for its page.
    var noticeSource: NoticeSource {
        switch self.key.source {
        case .webhook where self.webhookJob != nil && self.outageKeys.isEmpty, .schedule: .job
        case .node, .symptom, .trigger, .alert, .webhook: .outage
        case .run: .manual
        case .daemon, .freeze: .daemon
        }
    }
}
