// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The process that starts local commands and outlives the engine.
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

/// A request to start one command. NUL-terminated strings follow it: the receipt's directory, the working directory (possibly empty),
/// the arguments, and the variables to add to the supervisor's environment.
///
/// Times are in centiseconds. `end` counts from boot.
struct supervisor_order {
    uint32_t size;
    uint32_t number;
    int64_t end;
    int64_t grace;
    /// The number of bytes kept from the start of each output stream, and again from its end.
    int64_t kept;
    uint32_t words;
    uint32_t variables;
};

enum supervisor_outcome {
    /// The command exited. As in a shell, `status` is 128 plus the signal number if a signal ended it.
    supervisor_exited = 1,
    /// The command timed out or was stopped, and its descendants are gone.
    supervisor_timed_out = 2,
    supervisor_stopped = 3,
    /// A descendant survived SIGKILL, or has detached itself.
    supervisor_stuck = 4,
    /// The receipt was sealed before the command started.
    supervisor_sealed = 5,
    /// The command was not started. `status` is the error number.
    supervisor_not_started = 6,
    /// The command was not started because its working directory cannot be entered. `status` is the error number.
    supervisor_no_directory = 7,
};

struct supervisor_report {
    uint32_t number;
    /// A `supervisor_outcome`.
    int32_t word;
    int32_t status;
};

/// Starts a supervisor. It exits when the socket is closed, its last command has ended, and no process writes to a command's output.
///
/// `variables` is the environment of the supervisor and its commands, as NUL-terminated `NAME=value` strings. Returns the engine's end of the socket, or -1 with errno set.
int supervisor_start(const char *variables, size_t size);

/// The processes of a command: those in its session, and those in the sessions that its descendants have created.
struct descendants {
    /// The session's leader and its start time in ticks since boot.
    int32_t leader;
    int64_t birth;
    /// Whether other sessions are left alone.
    int32_t is_session_only;
    /// The other sessions that the last scan found.
    int32_t sessions[256];
    int32_t session_count;
};

/// Sends a signal, or none if it is 0, to the live descendants. Returns their number, or -1 if they cannot all be listed.
///
/// It lists them first, because a parent that dies leaves no trace of its children.
int descendants_signal(struct descendants *descendants, int number);

/// Returns whether a process has left both the command's sessions and its parent, as a daemon does.
///
/// Such a process still has the command's marker variable, or writes to the output files in `folder`, which may be NULL.
int descendants_have_detached(const struct descendants *descendants, const char *folder);

/// Renames a directory to a receipt's name. Returns 0, or -1 with errno set: EEXIST if that receipt exists.
int receipt_name(const char *folder, const char *name);
