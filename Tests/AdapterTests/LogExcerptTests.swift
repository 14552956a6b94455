// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import LiveProbes

@Suite struct LogExcerptTests {
    @Test func `the last errors and the end are kept, without stack frames`() {
        let log = """
            INFO starting
            ERROR Encountered fatal fault
            java.lang.RuntimeException: No readable meta.properties files found.
            \tat kafka.server.ExceptionHandler.run(KafkaRaftServer.scala:1)
            \t... 3 more
            INFO shutting down 1
            INFO shutting down 2\r

            INFO shut down completed

            """
        #expect(
            LogExcerpt.text(of: log) == "ERROR Encountered fatal fault | java.lang.RuntimeException: No readable "
                + "meta.properties files found. | INFO shutting down 2 | INFO shut down completed"
        )
    }

    @Test func `a journal is quoted without systemd's reports and earlier processes`() {
        let log = """
            ERROR an old fault
            web.service: Main process exited, code=exited, status=1/FAILURE
            Starting web.service - The web server...
            the port is in use
            web.service: Failed with result 'exit-code'.
            Failed to start web.service - The web server.
            """
        #expect(LogExcerpt.text(of: log) == "the port is in use" && LogExcerpt.cause(in: log) == "the port is in use")
    }

    @Test func `the text is limited and has no control characters`() {
        let line = "ERROR \u{1B}[2J\t\u{202E}a" + String(repeating: "\u{301}", count: 500) + "\n"
        let text = LogExcerpt.text(of: String(repeating: line, count: 10) + "one\ntwo\n")
        #expect(text.unicodeScalars.count < 800 && text.hasSuffix("… | one | two"))
        #expect(!text.unicodeScalars.contains { $0.value < 0x20 || $0 == "\u{202E}" })
    }

    @Test(arguments: [
        "INFO Registered signal handlers for TERM\nINFO starting",
        "web.service: Deactivated successfully.\nStarted web.service.\nweb.service: Failed with result 'exit-code'.",
    ])
    func `an earlier process's error is not quoted`(later: String) {
        #expect(!LogExcerpt.text(of: "ERROR an old fault\n\(later)").contains("old"))
    }

    @Test func `a repeated error is quoted once, without its password`() {
        #expect(LogExcerpt.text(of: "1 ERROR password=abc\n2 ERROR password=abc") == "2 ERROR password=***")
    }

    @Test func `remarks on a unit's file are no cause, and neither is the log before a requested stop`() {
        let remark = "/etc/systemd/system/app.service:4: Special user nobody configured, this is not safe!\n"
        let log = "Started app.service.\nlistening\n" + remark + remark
        let (stop, end) = ("Stopping app.service...\n", "app.service: Deactivated successfully.\n")
        #expect(LogExcerpt.text(of: log + end) == "listening" && !LogExcerpt.showsPlainStop(log + end))
        #expect(LogExcerpt.showsPlainStop(log + stop + end + "Stopped app.service.\n"))
        #expect(!LogExcerpt.showsPlainStop(log + "ERROR corrupt file\n" + stop + end))
    }

    @Test func `the lines of a restarted process do not hide the error of the one before it`() {
        let ended = "Started app.service.\nERROR bad port\napp.service: Failed with result 'exit-code'.\n"
        let log = ended + "Stopped app.service.\nStarted app.service.\nINFO loading\n"
        #expect(LogExcerpt.text(of: log) == "INFO loading")
        #expect(LogExcerpt.text(of: LogExcerpt.beforeLastStart(log)) == "ERROR bad port")
        #expect(LogExcerpt.beforeLastStart("ERROR bad port\nINFO loading") == "ERROR bad port\nINFO loading")
    }

    @Test func `only a lack of memory explains a kill`() {
        #expect(LogExcerpt.causeOfKill(in: "java.io.IOException: Connection to 2 failed") == nil)
        #expect(LogExcerpt.causeOfKill(in: "java.lang.OutOfMemoryError\nINFO") == "java.lang.OutOfMemoryError")
    }

    @Test func `systemd's lines are not a service's own output`() {
        let end = "app.service: Failed with result 'exit-code'.\nFailed to start app.service.\n"
        #expect(!LogExcerpt.hasOwnOutput(in: "Starting app.service...\n" + end))
        #expect(LogExcerpt.hasOwnOutput(in: "Starting app.service...\nnginx: [emerg] unknown directive\n" + end))
    }
}
