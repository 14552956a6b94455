// Selfheal
// SPDX-License-Identifier: Apache-2.0

#define _GNU_SOURCE
#include "CSupervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "machine.h"

enum {
    engine_socket = 3,
    /// The interval between checks of deadlines, output sizes and stop requests, in centiseconds.
    check_interval = 100,
    /// The shorter interval that applies while a session is being terminated or its output is being truncated.
    short_check_interval = 5,
    /// The time to wait after SIGKILL before a session counts as stuck.
    kill_timeout = 500,
    /// The size limit of an order. It is far above any valid command, so a larger order is a protocol error.
    max_order_size = 4 << 20,
};

enum stage {
    stage_running,
    /// The grace period is running. SIGKILL follows.
    stage_grace,
    stage_killed,
    /// The descendants are gone, or the remaining ones cannot be killed.
    stage_ended,
    /// The result has been reported, but background processes still write to the output files.
    stage_reported,
    stage_over,
};

/// A running command. Its strings are stored in its order.
struct command {
    struct command *next;
    struct supervisor_order *order;
    const char *folder;
    pid_t leader;
    struct descendants descendants;
    enum stage stage;
    /// The deadline of the current stage during termination.
    long long until;
    /// Whether the process group is paused until the next check.
    int is_paused;
    /// The outcome, or the expected outcome during termination.
    enum supervisor_outcome word;
    int has_exited;
    int status;
    int is_stuck;
    /// The descriptors of the `out` and `err` files, or -1 until they are opened.
    int outputs[2];
};

static const char *const streams[] = {"out", "err"};

static struct command *commands;
static long long own_start_time;
static int is_engine_connected = 1;
/// The time of the next check.
static long long next_check;

static void report(uint32_t number, enum supervisor_outcome word, int status) {
    struct supervisor_report news = {.number = number, .word = word, .status = status};
    // Never block here. An engine that misses this message reads the receipt instead.
    send(engine_socket, &news, sizeof news, MSG_NOSIGNAL | MSG_DONTWAIT);
}

/// Returns the path of a file in the receipt. The result is valid until the next call.
static const char *file(const char *folder, const char *name) {
    static char path[4400];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    return path;
}

static int write_line(const char *folder, const char *name, const char *line, int flags) {
    int descriptor = open(file(folder, name), O_WRONLY | O_CLOEXEC | flags, 0600);
    if (descriptor < 0) return -1;
    size_t length = strlen(line);
    errno = ENOSPC;
    ssize_t written = write(descriptor, line, length);
    close(descriptor);
    return written == (ssize_t)length ? 0 : -1;
}

/// Creates a file that contains `line`. Returns -1 with errno set on failure, EEXIST if the file exists.
static int create_line(const char *folder, const char *name, const char *line) {
    return write_line(folder, name, line, O_CREAT | O_EXCL);
}

static void free_command(struct command *command) {
    struct supervisor_order *order = command->order;
    for (int index = 0; index < 2; index++) {
        if (command->outputs[index] >= 0) close(command->outputs[index]);
    }
    munmap(order, order->size);
    free(command);
}

// MARK: Starting

struct launch {
    struct command *command;
    const char *directory;
    char **words;
    char **variables;
    /// Written by the child, which shares this process's memory until it calls exec.
    volatile int failure;
    volatile enum supervisor_outcome word;
    volatile long long birth;
};

/// The last variable of every command, which the child fills in.
static char marker[80];

/// Atomically creates the receipt's `pid` file. A command must not start unless it can be found through that file.
static int claim_pid(struct launch *launch) {
    const char *folder = launch->command->folder;
    struct process self;
    char line[160], name[32], from[4400];
    pid_t process = getpid();
    if (read_process(process, &self) < 0) return errno ? errno : ESRCH;
    launch->birth = self.birth;
    snprintf(line, sizeof line, "v1 %d %lld %d %lld %d .\n", getppid(), own_start_time, process, self.birth, getppid());
    // A preallocated receipt already has a file for this line.
    snprintf(name, sizeof name, "own.0");
    if (write_line(folder, name, line, 0) < 0) {
        snprintf(name, sizeof name, "own.%d", process);
        if (create_line(folder, name, line) < 0) return errno ? errno : EIO;
    }
    snprintf(from, sizeof from, "%s/%s", folder, name);
    if (link(from, file(folder, "pid")) == 0) return 0;
    if (errno == EEXIST) launch->word = supervisor_sealed;
    return errno;
}

/// Sets up the vfork child and executes the command.
static _Noreturn void exec_command(struct launch *launch) {
    const char *folder = launch->command->folder;
    setsid();
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    int input = open(file(folder, "in"), O_RDONLY | O_CLOEXEC);
    // The input may contain secrets, and no other process reads it.
    if (input >= 0) unlink(file(folder, "in"));
    int output = open(file(folder, "out"), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    int errors = open(file(folder, "err"), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (output < 0 || errors < 0) {
        launch->failure = errno;
        _exit(127);
    }
    if (*launch->directory && chdir(launch->directory) < 0) {
        launch->failure = errno;
        launch->word = supervisor_no_directory;
        _exit(127);
    }
    if ((launch->failure = claim_pid(launch)) != 0) _exit(127);
    if (input >= 0) dup2(input, 0);
    dup2(output, 1);
    dup2(errors, 2);
    snprintf(marker, sizeof marker, COMMAND_MARKER, getpid(), launch->birth);
    environ = launch->variables;
    execvp(launch->words[0], launch->words);
    int reason = errno;
    dprintf(2, "%s: %s\n", launch->words[0], reason == ENOENT ? "not found" : strerrordesc_np(reason));
    _exit(reason == ENOENT ? 127 : 126);
}

/// Splits `count` NUL-terminated strings into a NULL-terminated array, and advances `text` past them.
static char **split_strings(char **text, char *end, uint32_t count, char **slots) {
    for (uint32_t index = 0; index < count; index++) {
        if (*text >= end) return NULL;
        slots[index] = *text;
        *text += strlen(*text) + 1;
    }
    slots[count] = NULL;
    return slots;
}

/// Appends the supervisor's environment, except for the names that the command sets, and the marker to the command's variables.
static void inherit_environment(char **variables, uint32_t own_count) {
    char **next = variables + own_count;
    for (char **inherited = environ; inherited && *inherited; inherited++) {
        size_t length = strcspn(*inherited, "=") + 1;
        uint32_t index = 0;
        while (index < own_count && strncmp(variables[index], *inherited, length) != 0) index++;
        if (index == own_count && strncmp(*inherited, COMMAND_MARKER, length) != 0) *next++ = *inherited;
    }
    *next++ = marker;
    *next = NULL;
}

static void start(struct supervisor_order *order) {
    char *text = (char *)(order + 1), *end = (char *)order + order->size;
    size_t inherited = 0;
    while (environ && environ[inherited]) inherited++;
    struct command *command = calloc(1, sizeof *command);
    char **slots = calloc((size_t)order->words + order->variables + inherited + 5, sizeof *slots);
    struct launch launch = {.command = command, .word = supervisor_not_started};
    char **places = slots && end[-1] == 0 ? split_strings(&text, end, 2, slots) : NULL;
    if (command && places) {
        command->order = order;
        command->folder = places[0];
        command->word = supervisor_exited;
        command->outputs[0] = command->outputs[1] = -1;
        launch.directory = places[1];
        launch.words = split_strings(&text, end, order->words, slots);
        launch.variables = split_strings(&text, end, order->variables, slots + order->words + 1);
    }
    if (!command || !launch.words || !launch.variables || !order->words) {
        report(order->number, supervisor_not_started, command && slots ? EINVAL : ENOMEM);
        munmap(order, order->size);
        free(command);
        free(slots);
        return;
    }
    inherit_environment(launch.variables, order->variables);
    char **own_variables = environ;
    pid_t child = vfork();
    if (child == 0) exec_command(&launch);
    int failure = child < 0 ? errno : launch.failure;
    environ = own_variables;
    free(slots);
    if (failure == 0) {
        command->leader = child;
        command->descendants.leader = child;
        command->descendants.birth = launch.birth;
        if (!commands) next_check = centiseconds() + check_interval;
        if (order->end < next_check) next_check = order->end;
        command->next = commands;
        commands = command;
        return;
    }
    if (child > 0) waitpid(child, NULL, 0);
    report(order->number, launch.word, failure);
    free_command(command);
}

/// Reads from the engine's socket, and returns whether more data may be available.
static int receive_order(void) {
    static struct supervisor_order *order;
    static union {
        uint32_t size;
        char bytes[sizeof(uint32_t)];
    } head;
    static size_t received;
    char *place = order ? (char *)order + received : head.bytes + received;
    size_t wanted = (order ? order->size : sizeof head) - received;
    ssize_t count = recv(engine_socket, place, wanted, MSG_DONTWAIT);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) return errno == EINTR;
    if (count <= 0) {
        is_engine_connected = 0;
        return 0;
    }
    received += (size_t)count;
    if ((size_t)count < wanted) return 1;
    if (order) {
        start(order);
        order = NULL;
        received = 0;
        return 1;
    }
    if (head.size > sizeof *order && head.size <= max_order_size) {
        order = mmap(NULL, head.size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    }
    if (!order || order == MAP_FAILED) {
        // The framing is lost. The engine sees the socket close and starts another supervisor.
        order = NULL;
        is_engine_connected = 0;
        shutdown(engine_socket, SHUT_RDWR);
        return 0;
    }
    order->size = head.size;
    return 1;
}

// MARK: Ending

/// Truncates oversized output files, and returns whether any was truncated.
static int truncate_output(struct command *command) {
    int is_cut = 0;
    for (int index = 0; index < 2; index++) {
        int *output = &command->outputs[index];
        if (*output < 0) *output = open(file(command->folder, streams[index]), O_RDWR | O_CLOEXEC);
        if (*output >= 0) is_cut |= trim(command->folder, streams[index], *output, command->order->kept);
    }
    return is_cut;
}

/// Returns whether a process still has one of the command's output files open.
static int is_output_open(struct command *command) {
    for (int index = 0; index < 2; index++) {
        if (command->outputs[index] >= 0 && is_written(command->outputs[index])) return 1;
    }
    return 0;
}

static void write_status(struct command *command) {
    const char *how = "exited";
    if (command->word == supervisor_timed_out) how = "timeout";
    if (command->word == supervisor_stopped) how = "stopped";
    char line[72], text[64], from[4400];
    snprintf(text, sizeof text, "v1 %d %s %lld .", command->status, how, centiseconds());
    snprintf(line, sizeof line, "%-63s\n", text);
    snprintf(from, sizeof from, "%s/status.new", command->folder);
    // The file was allocated when the receipt was claimed, so this write succeeds even on a full disk.
    int descriptor = open(from, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (descriptor < 0) return;
    if (write(descriptor, line, strlen(line)) == (ssize_t)strlen(line)) rename(from, file(command->folder, "status"));
    close(descriptor);
}

/// Writes the result to the receipt and reports it to the engine.
static void finish(struct command *command) {
    truncate_output(command);
    // A process that survived SIGKILL has no status. Report it without waiting.
    if (command->has_exited) write_status(command);
    command->stage = is_output_open(command) ? stage_reported : stage_over;
    report(command->order->number, command->is_stuck ? supervisor_stuck : command->word, command->status);
}

static void reap(void) {
    int status;
    for (pid_t child; (child = waitpid(-1, &status, WNOHANG)) > 0;) {
        for (struct command *command = commands; command; command = command->next) {
            if (command->leader != child || command->has_exited) continue;
            command->has_exited = 1;
            command->status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
            if (command->stage == stage_running) {
                command->stage = stage_ended;
            } else {
                next_check = 0;
            }
        }
    }
}

static void sweep(void) {
    for (struct command **place = &commands; *place;) {
        struct command *command = *place;
        if (command->stage == stage_ended) finish(command);
        if (command->stage == stage_over) {
            *place = command->next;
            free_command(command);
        } else {
            place = &command->next;
        }
    }
}

// MARK: Periodic checks

/// Returns the grace period if the command has timed out or a stop was requested, and -1 otherwise.
static long long stop_grace(struct command *command, long long now) {
    char line[160];
    if (now >= command->order->end) {
        snprintf(line, sizeof line, "v1 timeout %lld %lld .\n", now, (long long)command->order->grace);
        // The timeout applies even if the disk is full.
        if (create_line(command->folder, "stop", line) == 0 || errno != EEXIST) {
            command->word = supervisor_timed_out;
            return command->order->grace;
        }
    }
    int descriptor = open(file(command->folder, "stop"), O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) return -1;
    ssize_t count = read(descriptor, line, sizeof line - 1);
    close(descriptor);
    line[count < 0 ? 0 : count] = 0;
    command->word = supervisor_stopped;
    long long grace;
    return sscanf(line, "v1 %*s %*d %lld", &grace) == 1 ? grace : command->order->grace;
}

static int is_ending(struct command *command) {
    return command->stage == stage_grace || command->stage == stage_killed;
}

static void give_up(struct command *command) {
    command->is_stuck = 1;
    create_line(command->folder, "stuck", "\n");
    command->stage = stage_ended;
}

/// Advances the termination of a command that is being stopped.
static void advance_termination(struct command *command, long long now) {
    int members = descendants_signal(&command->descendants, command->stage == stage_killed ? SIGKILL : 0);
    struct process leader;
    int is_reused = read_process(command->leader, &leader) == 0 && leader.birth != command->descendants.birth;
    // A process of another user may be hidden in /proc and cannot be signalled, but EPERM shows that it exists.
    int is_group_alive = !is_reused && kill(-command->leader, 0) == 0;
    int is_hidden = !is_reused && !is_group_alive && errno == EPERM;
    // A scan misses a child whose parent starts it and exits meanwhile. A paused process group can do neither.
    int was_paused = command->is_paused;
    command->is_paused = members == 0 && is_group_alive && !was_paused;
    if (was_paused) kill(-command->leader, SIGCONT);
    if (command->is_paused) {
        kill(-command->leader, SIGSTOP);
    } else if (members == 0 && !is_hidden) {
        // The session leader may not have been reaped yet.
        if (!command->has_exited) return;
        command->stage = stage_ended;
        if (descendants_have_detached(&command->descendants, command->folder)) give_up(command);
    } else if (now >= command->until && command->stage == stage_killed) {
        give_up(command);
    } else if (now >= command->until) {
        descendants_signal(&command->descendants, SIGKILL);
        command->stage = stage_killed;
        command->until = now + kill_timeout;
    }
}

/// Checks every command, and returns the time of the next check.
static long long check_commands(void) {
    long long now = centiseconds(), next = now + check_interval;
    for (struct command *command = commands; command; command = command->next) {
        if (truncate_output(command)) next = now + short_check_interval;
        if (command->stage == stage_reported && !is_output_open(command)) command->stage = stage_over;
        if (command->stage == stage_running) {
            long long grace = stop_grace(command, now);
            if (grace >= 0) {
                descendants_signal(&command->descendants, SIGTERM);
                // A stopped process handles SIGTERM only after SIGCONT.
                descendants_signal(&command->descendants, SIGCONT);
                command->stage = stage_grace;
                command->until = now + grace;
            } else if (command->order->end < next) {
                next = command->order->end;
            }
        }
        if (is_ending(command)) {
            advance_termination(command, now);
            next = now + short_check_interval < next ? now + short_check_interval : next;
        }
    }
    return next;
}

// MARK: The process

static _Noreturn void supervise(void) {
    setsid();
    prctl(PR_SET_NAME, "selfheal-superv");
    fcntl(engine_socket, F_SETFD, FD_CLOEXEC);
    int null_device = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int descriptor = 0; descriptor < 3; descriptor++) dup2(null_device, descriptor);
    close(null_device);
    sigset_t handled;
    sigfillset(&handled);
    sigprocmask(SIG_SETMASK, &handled, NULL);
    sigemptyset(&handled);
    sigaddset(&handled, SIGCHLD);
    sigaddset(&handled, SIGUSR1);
    // Reset all signal handlers. Otherwise every command would inherit the signals that the engine ignores.
    struct sigaction default_action = {.sa_handler = SIG_DFL};
    for (int number = 1; number < NSIG; number++) sigaction(number, &default_action, NULL);
    int signals = signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK);
    struct process self;
    if (signals < 0 || read_process(getpid(), &self) < 0) _exit(1);
    own_start_time = self.birth;
    while (is_engine_connected || commands) {
        struct pollfd events[] = {
            {.fd = signals, .events = POLLIN},
            {.fd = is_engine_connected ? engine_socket : -1, .events = POLLIN},
        };
        long long left = (next_check - centiseconds()) * 10;
        poll(events, 2, !commands ? -1 : left > 0 ? (int)left : 0);
        while (is_engine_connected && events[1].revents && receive_order()) continue;
        struct signalfd_siginfo news[16];
        for (ssize_t size; (size = read(signals, news, sizeof news)) > 0;) {
            for (size_t index = 0; index < (size_t)size / sizeof *news; index++) {
                // SIGUSR1 announces a stop request.
                if (news[index].ssi_signo == SIGUSR1) next_check = 0;
            }
        }
        reap();
        if (commands && centiseconds() >= next_check) next_check = check_commands();
        sweep();
    }
    _exit(0);
}

/// The only argument of a process that is started as a supervisor.
static char supervisor_name[] = "selfheal-supervisor";

/// Turns the re-executed program into the supervisor, before `main` and before any thread exists.
///
/// As a constructor it works in every program that links this target, test binaries included. glibc passes the arguments to constructors.
__attribute__((constructor)) static void enter_supervisor(int count, char **arguments) {
    if (count != 1 || strcmp(arguments[0], supervisor_name) != 0) return;
    // The second process is not the engine's child, so the engine never has to wait for it.
    pid_t process = fork();
    if (process == 0) supervise();
    _exit(process < 0);
}

/// Re-executes this program with `socket` as the engine's socket, and returns 0 or an error number.
static int spawn_supervisor(pid_t *process, int socket, const char *variables, size_t size) {
    uint32_t count = 0;
    for (size_t index = 0; index < size; index++) count += variables[index] == 0;
    char **environment = calloc(count + 1, sizeof *environment), *text = (char *)variables;
    if (!environment) return ENOMEM;
    split_strings(&text, text + size, count, environment);
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    // A Ctrl-C at the engine's terminal must not reach it.
    int error = posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
    if (!error) error = posix_spawn_file_actions_adddup2(&actions, socket, engine_socket);
    // The engine's pipes, locks and ports must close when the engine closes them.
    if (!error) error = posix_spawn_file_actions_addclosefrom_np(&actions, engine_socket + 1);
    // This path names the running program even after an upgrade has replaced its file.
    char *arguments[] = {supervisor_name, NULL};
    if (!error) error = posix_spawn(process, "/proc/self/exe", &actions, &attributes, arguments, environment);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    free(environment);
    return error;
}

int supervisor_start(const char *variables, size_t size) {
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0) return -1;
    pid_t process;
    int error = spawn_supervisor(&process, pair[1], variables, size);
    close(pair[1]);
    if (!error) {
        int status = 0;
        pid_t waited;
        while ((waited = waitpid(process, &status, 0)) < 0 && errno == EINTR) continue;
        // If SIGCHLD is ignored there is no status, and a failure shows as a closed socket.
        if (waited == process ? status == 0 : errno == ECHILD) return pair[0];
        error = EAGAIN;
    }
    close(pair[0]);
    errno = error;
    return -1;
}

int receipt_name(const char *folder, const char *name) {
    return renameat2(AT_FDCWD, folder, AT_FDCWD, name, RENAME_NOREPLACE);
}
