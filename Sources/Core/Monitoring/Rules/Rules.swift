// Selfheal
// SPDX-License-Identifier: Apache-2.0

import WatchSettings

/// Every rule that can keep a start or a change from happening, in the order in which they are asked.
///
/// The first wait or refusal decides, and otherwise the first question. A rule's entry says which runs it applies to,
/// and it counts only the triggered runs that it applies to. A rule with several forms reports the name of the one that answers.
package enum Rules {
    // swift-format-ignore
    package static let all: [Entry] = [
        //    Rule                     Manual run Job                            Repair  Checked at
        Entry(Frozen(),                .yes,      .yes,                          .yes,   [.trigger, .vote, .command, .send]),
        Entry(Connectivity(),          .no,       .alone,                        .alone, [.trigger, .vote, .command]),
        Entry(Window(),                .no,       .yes,                          .yes,   [.trigger, .vote]),
        Entry(UnfinishedRun(),         .yes,      .yes,                          .yes,   [.trigger, .start]),
        Entry(CommandInDoubt(),        .yes,      .yes,                          .yes,   [.trigger, .vote, .start]),
        Entry(Locks(),                 .yes,      .yes,                          .yes,   [.trigger]),
        Entry(Holds(),                 .yes,      .yes,                          .yes,   Stage.allCases),
        Entry(Flapping(),              .no,       .yes,                          .yes,   [.trigger]),
        Entry(BlockedRun(),            .no,       .no,                           .yes,   [.trigger]),
        Entry(Brake.refusing,          .no,       .ifWritten(.refuseAfter),      .yes,   [.trigger]),
        Entry(RepeatedFailures(),      .no,       .ifWritten(.failures),         .yes,   [.trigger, .vote]),
        Entry(Cooldown(),              .no,       .yes,                          .yes,   [.trigger]),
        Entry(RateLimit(),             .no,       .yes,                          .yes,   [.trigger]),
        Entry(FreshHealth(),           .no,       .no,                           .yes,   [.trigger]),
        Entry(Objection(),             .no,       .no,                           .yes,   [.trigger]),
        Entry(Approval(),              .no,       .yes,                          .yes,   [.trigger]),
        Entry(PanicThreshold(),        .no,       .alone,                        .alone, [.trigger, .vote]),
        Entry(FailedSimulation(),      .no,       .yes,                          .yes,   [.trigger]),
        Entry(Brake.asking,            .no,       .ifWritten(.askAfter),         .yes,   [.trigger]),
        Entry(Load(),                  .no,       .yes,                          .yes,   [.trigger]),
        Entry(Observation(),           .no,       .yes,                          .yes,   [.trigger, .vote]),
        Entry(Concurrency(),           .no,       .yes,                          .yes,   [.trigger, .vote]),
        Entry(LeftOut(),               .yes,      .yes,                          .yes,   [.command]),
        Entry(Evidence(),              .no,       .yes,                          .yes,   [.command]),
        Entry(Reassessment(),          .yes,      .yes,                          .yes,   [.command]),
        Entry(RiskToData(),            .yes,      .yes,                          .yes,   [.command]),
        Entry(SingleWriter(),          .yes,      .yes,                          .yes,   [.command]),
        Entry(Quorum(),                .yes,      .yes,                          .yes,   [.command]),
        Entry(Peers(),                 .no,       .alone,                        .alone, [.command]),
        Entry(EarlierDrain(),          .yes,      .yes,                          .yes,   [.command]),
        Entry(Partitions(),            .yes,      .yes,                          .yes,   [.command]),
        Entry(BlastRadius.written,     .yes,      .yes,                          .yes,   [.trigger, .command]),
        Entry(BlastRadius.byDefault,   .onlyExec, .exceptChangesAndStarts,       .alone, [.trigger, .command]),
    ]
}
