// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Helpers that inspect processes and their output files.
#pragma once
#include <sys/types.h>

struct process {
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

/// Calls `visit` for every live process. Returns -1 if /proc cannot be read.
int for_each_process(void (*visit)(pid_t, const struct process *));

/// Truncates an oversized output file, keeping its head and tail. Returns whether it did.
int trim(const char *folder, const char *stream, int output, long long kept);

/// Returns whether another process has the file open.
int is_written(int output);
