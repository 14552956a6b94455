// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Finds the processes that a command has started. ShellText+Stop.swift does the same on hosts.
#define _GNU_SOURCE
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "CSupervisor.h"
#include "machine.h"

static int is_member(const struct descendants *descendants, pid_t main_session, pid_t session) {
    for (int index = 0; index < descendants->session_count; index++) {
        if (descendants->sessions[index] == session) return 1;
    }
    return session == main_session;
}

/// Records a session. Returns 0 if there is no room for it.
static int add_session(struct descendants *descendants, pid_t session) {
    if (descendants->session_count == sizeof descendants->sessions / sizeof *descendants->sessions) return 0;
    descendants->sessions[descendants->session_count++] = session;
    return 1;
}

int descendants_signal(struct descendants *descendants, int number) {
    struct process *all, leader;
    int total = list_processes(&all), is_complete = total >= 0, count = 0;
    // The kernel does not reuse a pid while a session with that id has members. A different start time means the session is empty.
    int is_reused = read_process(descendants->leader, &leader) == 0 && leader.birth != descendants->birth;
    pid_t main_session = is_reused ? -1 : descendants->leader;
    // A session is forgotten once it is empty, because its id can then be reused.
    struct descendants earlier = *descendants;
    if (is_complete) descendants->session_count = 0;
    for (int index = 0; index < total; index++) {
        pid_t session = all[index].session;
        if (is_member(&earlier, -1, session) && !is_member(descendants, -1, session)) add_session(descendants, session);
    }
    for (int known = -1; !descendants->is_session_only && known != descendants->session_count;) {
        known = descendants->session_count;
        for (int parent = 0; parent < total; parent++) {
            if (!is_member(descendants, main_session, all[parent].session)) continue;
            for (int child = 0; child < total; child++) {
                if (all[child].parent != all[parent].id || is_member(descendants, main_session, all[child].session)) continue;
                is_complete &= add_session(descendants, all[child].session);
            }
        }
    }
    // The signal to the group also reaches a child that was started after the scan.
    if (number && !is_reused) kill(-descendants->leader, number);
    for (int index = 0; index < total; index++) {
        if (!is_member(descendants, main_session, all[index].session)) continue;
        count++;
        if (number && all[index].group != main_session) kill(all[index].id, number);
    }
    free(all);
    return is_complete ? count : -1;
}

static int has_variable(pid_t process, const char *variable) {
    char path[40], *entry = NULL;
    snprintf(path, sizeof path, "/proc/%d/environ", process);
    FILE *file = fopen(path, "re");
    if (!file) return 0;
    size_t size = 0;
    int is_found = 0;
    while (!is_found && getdelim(&entry, &size, 0, file) > 0) is_found = strcmp(entry, variable) == 0;
    free(entry);
    fclose(file);
    return is_found;
}

static int writes_to(pid_t process, int descriptor, const char *folder, const char *stream) {
    char own[48], path[4400];
    struct stat held, file;
    snprintf(own, sizeof own, "/proc/%d/fd/%d", process, descriptor);
    snprintf(path, sizeof path, "%s/%s", folder, stream);
    return stat(own, &held) == 0 && stat(path, &file) == 0 && held.st_dev == file.st_dev && held.st_ino == file.st_ino;
}

int descendants_have_detached(const struct descendants *descendants, const char *folder) {
    char marker[80];
    snprintf(marker, sizeof marker, COMMAND_MARKER, descendants->leader, (long long)descendants->birth);
    struct process *all;
    int total = list_processes(&all), is_found = total < 0;
    for (int index = 0; index < total && !is_found; index++) {
        pid_t process = all[index].id;
        if (all[index].birth < descendants->birth) continue;
        is_found = has_variable(process, marker) ||
                   (folder && (writes_to(process, 1, folder, "out") || writes_to(process, 2, folder, "err")));
    }
    free(all);
    return is_found;
}
