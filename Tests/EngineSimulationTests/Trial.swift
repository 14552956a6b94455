// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunReplay
import RunSimulator
import RunVocabulary

/// One simulated run with its random seed and injected faults, executed by one or more successive engines.
struct Trial: Hashable, Sendable, CustomStringConvertible {
    var seed: UInt64
    /// The jobs before which the engine crashes, counted from each engine start.
    var crashes: [Int] = []
    /// Whether operator requests arrive twice.
    var duplicates = false
    /// Whether ready jobs run in any order and some answers are late.
    var reorders = false
    /// Whether some unflushed records reach the disk in a crash.
    var tears = false
    /// The number of records after which the run is cancelled.
    var cancelsAfter: Int?

    /// Variants of this trial with fewer faults, the largest reduction first.
    var simpler: [Trial] {
        var simpler: [Trial] = []
        for index in self.crashes.indices {
            var trial = self
            trial.crashes.remove(at: index)
            simpler.append(trial)
        }
        let flags: [WritableKeyPath<Trial, Bool>] = [\.duplicates, \.reorders, \.tears]
        for flag in flags where self[keyPath: flag] {
            var trial = self
            trial[keyPath: flag] = false
            simpler.append(trial)
        }
        if self.cancelsAfter != nil {
            var trial = self
            trial.cancelsAfter = nil
            simpler.append(trial)
        }
        for (index, crash) in self.crashes.enumerated() {
            for sooner in Set([crash / 2, crash - 1]).sorted() where sooner >= 1 && sooner < crash {
                var trial = self
                trial.crashes[index] = sooner
                simpler.append(trial)
            }
        }
        return simpler
    }

    var description: String {
        var words = ["seed \(self.seed)"]
        words += self.crashes.enumerated().map { "life \($0 + 1) ends before job \($1)" }
        words += self.duplicates ? ["words come twice"] : []
        words += self.reorders ? ["answers in any order"] : []
        words += self.tears ? ["torn tail"] : []
        words += self.cancelsAfter.map { ["cancelled after record \($0)"] } ?? []
        return words.joined(separator: ", ")
    }
}

/// A bug planted in the engine to check that the tests detect it.
enum PlantedFault: String, Hashable, Sendable, CaseIterable {
    /// The journal acknowledges a record before it is on disk.
    case sendBeforeDurable
    case dropBegan
    case swallowCancel
    case loseWake
    /// The engine resends a command instead of querying its outcome.
    case sendInsteadOfAsking
    /// Every command is reported as successful.
    case everythingWentWell
    /// A broken connection is treated as a command that was never sent.
    case brokenMeansNotSent
    /// The last record from before a restart is not read.
    case forgetLastRecord
}

/// The result of a trial.
struct Verdict: Sendable {
    /// The invariant violations.
    var violations: [String] = []
    var transcript: [String] = []
    var jobs: [Int] = []
    /// The distinct crash points of an undisturbed run: the jobs before which a crash leaves a state that no earlier
    /// crash leaves.
    ///
    /// A crash discards all of the engine's memory, so these points represent all jobs.
    var places: [Int] = []
    var outcome: RunOutcome?
    var records = 0
    var sent = 0
}

extension Trial {
    /// Draws a trial with up to two crashes within `jobs` jobs, and any of the other faults.
    static func drawn(seed: UInt64, jobs: UInt64) -> Trial {
        var generator = SplitMix64(seed: seed)
        var trial = Trial(seed: seed)
        let crashes = generator.number(below: 3)
        trial.crashes = (0..<crashes).map { _ in Int(generator.number(below: jobs)) + 1 }
        trial.duplicates = generator.number(below: 2) == 0
        trial.reorders = generator.number(below: 2) == 0
        trial.tears = generator.number(below: 2) == 0
        trial.cancelsAfter = generator.number(below: 4) == 0 ? Int(generator.number(below: 40)) + 1 : nil
        return trial
    }
}
