// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Helpers that inspect processes and their output files.
#pragma once
#include <sys/types.h>

/// The variable that marks the descendants of a command, from its leader's pid and start time.
#define COMMAND_MARKER "SELFHEAL_COMMAND_ID=%d.%lld."

struct process {
    pid_t id;
    char state;
    pid_t parent;
    pid_t group;
    pid_t session;
    /// The start time in ticks since boot. It distinguishes processes that reuse a pid.
    long long birth;
};

/// Reads /proc/PID/stat. Returns 0, or -1 if there is no such process.
int read_process(pid_t process, struct process *found);

/// Returns the centiseconds since boot, including time spent suspended.
long long centiseconds(void);

/// Lists the live processes in an array that the caller frees. Returns their number, or -1 if /proc cannot be read.
int list_processes(struct process **found);

/// Truncates an oversized output file, keeping its head and tail. Returns whether it did.
int trim(const char *folder, const char *stream, int output, long long kept);

/// Returns whether another process has the file open.
int is_written(int output);
