// Selfheal
// SPDX-License-Identifier: Apache-2.0

// The baseline for the latency from an alert to its command, and the client that measures this latency.
//
//   TriggerFloor serve PORT FILE OUT       accepts Alertmanager messages on 127.0.0.1; flushes each to FILE, responds, and starts a command
//   TriggerFloor stamp OUT EVENT           the command: appends "EVENT NANOSECONDS" to OUT
//   TriggerFloor send PORT OUT COUNT BURST sends COUNT alerts, each after the previous one was stamped, then BURST at once; prints one
//                                          line of JSON with the times from connecting to the stamp

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

static void die(const char *what) {
    fprintf(stderr, "TriggerFloor: %s: %s\n", what, strerror(errno));
    exit(1);
}

static long long nanoseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return now.tv_sec * 1000000000LL + now.tv_nsec;
}

static struct sockaddr_in address_of(const char *port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)atoi(port))};
    inet_pton(AF_INET, "127.0.0.1", &address.sin_addr);
    return address;
}

static int stamp(const char *out, const char *event) {
    char line[128];
    int length = snprintf(line, sizeof line, "%s %lld\n", event, nanoseconds());
    int file = open(out, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    return file >= 0 && write(file, line, (size_t)length) == length ? 0 : 1;
}

// MARK: The baseline server

static const char event_key[] = "\"event_id\":\"";

/// Reads one message and returns its length, or 0 on failure.
static size_t receive(int connection, char *text, size_t capacity) {
    size_t length = 0, wanted = capacity;
    while (length < wanted) {
        ssize_t count = read(connection, text + length, capacity - 1 - length);
        if (count <= 0) return 0;
        length += (size_t)count;
        text[length] = 0;
        char *body = strstr(text, "\r\n\r\n"), *size = strcasestr(text, "content-length:");
        if (body && size) wanted = (size_t)(body + 4 - text) + (size_t)atoi(size + 15);
    }
    return length;
}

static void serve(const char *port, const char *path, const char *out) {
    static char text[65536];
    signal(SIGCHLD, SIG_IGN);
    int yes = 1, listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int journal = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    struct sockaddr_in address = address_of(port);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (journal < 0 || bind(listener, (void *)&address, sizeof address) < 0 || listen(listener, 512) < 0) die("serve");
    for (;;) {
        int connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        size_t length = connection < 0 ? 0 : receive(connection, text, sizeof text);
        char *event = length ? strstr(text, event_key) : NULL;
        if (event) {
            char name[64] = "";
            sscanf(event + sizeof event_key - 1, "%63[^\"]", name);
            if (write(journal, text, length) != (ssize_t)length || fdatasync(journal) < 0) die(path);
            dprintf(connection, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
            char *words[] = {"TriggerFloor", "stamp", (char *)out, name, NULL};
            pid_t child;
            if (posix_spawn(&child, "/proc/self/exe", NULL, NULL, words, environ) != 0) die("spawn");
        }
        close(connection);
    }
}

// MARK: The measuring client

enum { max_events = 10000 };

static long long sent[max_events], stamped[max_events];
/// Distinguishes this process's events from those of other processes that wrote to the same file.
static long long series;

static int post(const char *port, int number) {
    char body[1024], head[256];
    int length = snprintf(
        body, sizeof body,
        "{\"version\":\"4\",\"groupKey\":\"{}:%d\",\"status\":\"firing\",\"receiver\":\"selfheal\",\"alerts\":[{\"status\":\"firing\",\"labels\":{"
        "\"alertname\":\"KafkaBrokerDown\",\"instance\":\"kafka1:9092\",\"severity\":\"critical\",%se%llx-%d\"},\"annotations\":{},"
        "\"startsAt\":\"2026-01-01T00:00:00Z\",\"endsAt\":\"0001-01-01T00:00:00Z\",\"fingerprint\":\"%d\"}]}",
        number, event_key, series, number, number
    );
    int begin = snprintf(
        head, sizeof head,
        "POST /alertmanager HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: %d\r\n\r\n", length
    );
    struct sockaddr_in address = address_of(port);
    int connection = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), yes = 1;
    sent[number] = nanoseconds();
    if (connect(connection, (void *)&address, sizeof address) < 0) die("connect");
    setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    char message[1400];
    memcpy(message, head, (size_t)begin);
    memcpy(message + begin, body, (size_t)length);
    if (write(connection, message, (size_t)(begin + length)) != begin + length) die("send");
    return connection;
}

static void await_response(int connection) {
    char text[1024] = "";
    ssize_t count = read(connection, text, sizeof text - 1);
    if (count < 12 || strncmp(text + 9, "200", 3) != 0) {
        fprintf(stderr, "TriggerFloor: alert not accepted: %s\n", text);
        exit(1);
    }
    close(connection);
}

/// Waits until the events from `first` on are stamped, and returns the number that are still missing.
static int wait_for(const char *out, int first, int count) {
    static int file = -1;
    static char rest[1 << 20];
    static size_t length;
    long long limit = nanoseconds() + 30000000000LL;
    for (;;) {
        if (file < 0) file = open(out, O_RDONLY | O_CLOEXEC);
        ssize_t got = file < 0 ? 0 : read(file, rest + length, sizeof rest - 1 - length);
        if (got > 0) length += (size_t)got;
        rest[length] = 0;
        char *line = rest;
        for (char *end; (end = strchr(line, '\n')); line = end + 1) {
            long long from, moment;
            int number;
            if (sscanf(line, "e%llx-%d %lld", &from, &number, &moment) == 3 && from == series && number < max_events) stamped[number] = moment;
        }
        length -= (size_t)(line - rest);
        memmove(rest, line, length);
        int missing = 0;
        for (int index = first; index < first + count; index++) missing += stamped[index] == 0;
        if (missing == 0 || nanoseconds() > limit) return missing;
        struct timespec pause = {.tv_nsec = 500000};
        nanosleep(&pause, NULL);
    }
}

static int compare(const void *left, const void *right) {
    double difference = *(const double *)left - *(const double *)right;
    return (difference > 0) - (difference < 0);
}

static void report(const char *name, int first, int count) {
    static double times[max_events];
    int known = 0;
    for (int index = first; index < first + count; index++) {
        if (stamped[index]) times[known++] = (double)(stamped[index] - sent[index]) / 1e6;
    }
    if (!known) return;
    qsort(times, (size_t)known, sizeof *times, compare);
    printf("\"%s_p50\":%.2f,\"%s_p99\":%.2f,", name, times[known / 2], name, times[(known * 99 + 99) / 100 - 1]);
}

static void send_alerts(const char *port, const char *out, int count, int burst) {
    int warm_up = 5, lost = 0, connections[max_events];
    if (count < 1 || burst < 1 || warm_up + count + burst > max_events) die("too many");
    series = nanoseconds();
    for (int number = 0; number < warm_up + count; number++) {
        await_response(post(port, number));
        lost += wait_for(out, number, 1);
        struct timespec pause = {.tv_nsec = 10000000};
        nanosleep(&pause, NULL);
    }
    int first = warm_up + count;
    for (int number = first; number < first + burst; number++) connections[number] = post(port, number);
    for (int number = first; number < first + burst; number++) await_response(connections[number]);
    lost += wait_for(out, first, burst);
    printf("{");
    report("one", warm_up, count);
    report("burst", first, burst);
    printf("\"lost\":%d}\n", lost);
}

int main(int count, char **words) {
    if (count == 5 && strcmp(words[1], "serve") == 0) serve(words[2], words[3], words[4]);
    if (count == 4 && strcmp(words[1], "stamp") == 0) return stamp(words[2], words[3]);
    if (count != 6 || strcmp(words[1], "send") != 0) {
        fprintf(stderr, "usage: TriggerFloor serve PORT FILE OUT | stamp OUT EVENT | send PORT OUT COUNT BURST\n");
        return 2;
    }
    send_alerts(words[2], words[3], atoi(words[4]), atoi(words[5]));
    return 0;
}
