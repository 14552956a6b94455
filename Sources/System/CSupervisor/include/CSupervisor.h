// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The process that starts the commands of the engine's own machine, and outlives the engine.
///
/// ```
///     engine ──order──▶ supervisor ──vfork, exec──▶ command, in a session of its own
///        ◀───news───        │ writes `pid`, `stop`, `stuck` and `status` into the receipt
/// ```
///
/// The engine re-executes its own program, and a constructor turns that process into the supervisor before the Swift runtime starts. It writes
/// the same receipts as the shell programs in CommandReceipts, which query, attach to, stop and sweep them as on any other host.
#pragma once
#include <stddef.h>
#include <stdint.h>

/// One command to be started; behind it come its texts, each with its NUL: the receipt's folder, the working directory or nothing, the words, and
/// the variables that it has besides those of the supervisor.
///
/// Times are hundredths of a second; `end` counts from the machine's boot.
struct supervisor_order {
    uint32_t size;
    uint32_t number;
    int64_t end;
    int64_t grace;
    /// How many bytes of a stream's beginning are kept, and as many of its end.
    int64_t kept;
    uint32_t words;
    uint32_t variables;
};

enum supervisor_word {
    /// It ended; `status` is a shell's: 128 and the number of the signal where one ended it.
    supervisor_exited = 1,
    /// Its time was up, or somebody asked for its end, and nothing of its session is left.
    supervisor_timed_out = 2,
    supervisor_stopped = 3,
    /// It outlived KILL.
    supervisor_stuck = 4,
    /// Somebody had closed the receipt before it began.
    supervisor_sealed = 5,
    /// Nothing was started; `status` is the error's number.
    supervisor_not_started = 6,
    /// Nothing was started, because its working directory cannot be entered; `status` is the error's number.
    supervisor_no_directory = 7,
};

struct supervisor_news {
    uint32_t number;
    /// A `supervisor_word`.
    int32_t word;
    int32_t status;
};

/// Starts a supervisor, which ends when nothing more comes over the socket, its last command has ended, and nobody writes to that one's output.
///
/// It and its commands have the given variables, each `NAME=value` and a NUL. Returns the engine's end of the socket, or -1 with errno set.
int supervisor_start(const char *variables, size_t size);

/// Gives a folder the name of a receipt, unless there is one of this name: EEXIST. Returns 0, or -1 with errno set.
int receipt_name(const char *folder, const char *name);
