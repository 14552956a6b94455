// Selfheal
// SPDX-License-Identifier: Apache-2.0

import WatchSettings

/// Every rule that can keep a start or a change from happening, in the order in which they are asked.
///
/// The first wait or refusal decides, and otherwise the first question. A rule knows nothing about schedules: its entry says
/// which runs it applies to, and it counts only the triggered runs that it applies to.
package enum Rules {
    // swift-format-ignore
    package static let all: [Entry] = [
        //    Rule                     Manual run Schedule                       Repair  Checked at
        Entry(Frozen(),                .yes,      .yes,                          .yes,   [.trigger, .vote, .command, .send]),
        Entry(Connectivity(),          .no,       .alone,                        .alone, [.trigger, .vote, .command]),
        Entry(Window(),                .no,       .yes,                          .yes,   [.trigger, .vote]),
        Entry(UnfinishedRun(),         .yes,      .yes,                          .yes,   [.trigger, .start]),
        Entry(CommandInDoubt(),        .yes,      .yes,                          .yes,   [.trigger, .vote, .start]),
        Entry(Locks(),                 .yes,      .yes,                          .yes,   [.trigger]),
        Entry(Holds(),                 .yes,      .yes,                          .yes,   Stage.allCases),
        Entry(Flapping(),              .no,       .yes,                          .yes,   [.trigger]),
        Entry(BlockedRun(),            .no,       .no,                           .yes,   [.trigger]),
        Entry(Brake.refusing,          .no,       .no,                           .yes,   [.trigger]),
        Entry(JobBrake.refusing,       .no,       .ifWritten(.refuseAfter),      .no,    [.trigger]),
        Entry(RepeatedFailures(),      .no,       .ifWritten(.failures),         .yes,   [.trigger, .vote]),
        Entry(Cooldown.own,            .no,       .yes,                          .yes,   [.trigger]),
        Entry(Cooldown.general,        .no,       .ifWritten(.cooldown),         .yes,   [.trigger]),
        Entry(RateLimit.own,           .no,       .yes,                          .yes,   [.trigger]),
        Entry(RateLimit.general,       .no,       .ifWritten(.rate),             .yes,   [.trigger]),
        Entry(FreshHealth(),           .no,       .no,                           .yes,   [.trigger]),
        Entry(Objection(),             .no,       .no,                           .yes,   [.trigger]),
        Entry(Approval(),              .no,       .yes,                          .yes,   [.trigger]),
        Entry(PanicThreshold(),        .no,       .alone,                        .alone, [.trigger, .vote]),
        Entry(SeveralDown(),           .no,       .no,                           .yes,   [.trigger]),
        Entry(FailedSimulation(),      .no,       .yes,                          .yes,   [.trigger]),
        Entry(Brake.asking,            .no,       .no,                           .yes,   [.trigger]),
        Entry(JobBrake.asking,         .no,       .ifWritten(.askAfter),         .no,    [.trigger]),
        Entry(Load(),                  .no,       .yes,                          .yes,   [.trigger]),
        Entry(Observation(),           .no,       .yes,                          .yes,   [.trigger, .vote]),
        Entry(Concurrency.runs,        .no,       .ifWritten(.concurrency),      .yes,   [.trigger, .vote]),
        Entry(Concurrency.jobs,        .no,       .unlessWritten(.concurrency),  .no,    [.trigger, .vote]),
        Entry(LeftOut(),               .yes,      .yes,                          .yes,   [.command]),
        Entry(Evidence(),              .no,       .yes,                          .yes,   [.command]),
        Entry(Reassessment(),          .yes,      .yes,                          .yes,   [.command]),
        Entry(DataRisk(),              .yes,      .yes,                          .yes,   [.command]),
        Entry(Quorum(),                .yes,      .yes,                          .yes,   [.command]),
        Entry(Peers(),                 .no,       .alone,                        .alone, [.command]),
        Entry(EarlierDrain(),          .yes,      .yes,                          .yes,   [.command]),
        Entry(Partitions.monitored,    .yes,      .yes,                          .yes,   [.command]),
        Entry(Partitions.unmonitored,  .no,       .alone,                        .alone, [.command]),
        Entry(BlastRadius.written,     .yes,      .yes,                          .yes,   [.trigger, .command]),
        Entry(BlastRadius.ofRepairs,   .onlyExec, .no,                           .alone, [.trigger, .command]),
        Entry(BlastRadius.ofJobs,      .no,       .exceptChangesAndStarts,       .no,    [.command]),
    ]
}
