// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import HTTPService
import Logging
import RunReports
import RunTracing
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Answers `selfheal debug`, and writes the daemon's own debug entries.
extension Daemon {
    /// The most that a reply holds of the metrics, which must fit into one frame of the control socket.
    private static let metricsLimit = 8 << 20

    private var controls: DebugControls {
        self.engine.debugControls
    }

    /// Connects the engine's debug entries to the log, and operators' requests to this daemon.
    func attachDebugging(_ routes: HTTPRoutes) {
        // The daemon's logger passes nothing below `info`, so that only the controls decide about these entries.
        var logger = self.dependencies.logger
        logger.logLevel = .trace
        self.controls.attach { [logger] level, event, message, fields in
            logger.log(level == .trace ? .trace : .debug, event: event, message, fields: fields)
        }
        self.engine.reportTracing { [logger] isProblem, message in
            logger.log(isProblem ? .warning : .info, event: "tracing", message, fields: [])
        }
        self.control.attachDebugResponder { request, caller in
            switch request {
            case .status: break
            case .health:
                let files = self.dependencies.reloader?.current
                return [
                    self.healthProblem, self.health.now.listenerProblem, files?.refusalNotice, files?.rejectionNotice,
                    files?.backupNotice, files?.protectionNotice,
                ]
                .compactMap { $0?.printable }.joined(separator: "\n")
            case .metrics: return Self.fitting(await routes.metricsPage().body)
            case .change(let level, let isProfiling, let duration):
                try self.change(level, isProfiling, duration, by: caller)
            case .reset:
                self.controls.set(nil)
                self.log(.warning, "debug", "\(caller) restored the configured settings: \(self.debugSettings)")
            }
            return self.debugStatus
        }
    }

    private func change(_ name: String?, _ isProfiling: Bool?, _ duration: Milliseconds, by caller: PersonName) throws {
        let level = name.flatMap { LogSettings.Level(rawValue: $0) }
        guard level != nil || name == nil else {
            throw ControlFailure(.invalid, "the daemon does not know this log level; it may be another version")
        }
        let old = self.controls.temporary
        self.controls.set(
            DebugControls.Override(
                level: level ?? old?.level,
                isProfiling: isProfiling ?? old?.isProfiling,
                until: self.now + duration
            )
        )
        self.log(.warning, "debug", "\(caller) set \(self.debugSettings) for \(duration)")
    }

    func expireDebugOverride() {
        if self.controls.expire(at: self.now) {
            self.log(.warning, "debug", "the configured settings apply again: \(self.debugSettings)")
        }
    }

    private var debugSettings: String {
        "log level \(self.controls.level.rawValue), profiling \(self.controls.isProfiling ? "on" : "off")"
    }

    private var debugStatus: String {
        let usage = ProcessUsage()
        let temporary = self.controls.temporary
        let end = temporary.map { ", until \(CalendarText.utc($0.until))" } ?? ""
        let limit = self.engine.configuration.memoryLimitBytes.map { "limit \($0 >> 20) MB" } ?? "no limit"
        let factor = self.mainMonitor.slowdown.factor
        let slowdown = factor > 1 ? "; probe intervals are \(factor) times as long" : ""
        var table = TextTable(["version", self.dependencies.version])
        table.add(["log level", self.controls.level.rawValue + (temporary?.level == nil ? "" : end)])
        table.add([
            "profiling", (self.controls.isProfiling ? "on" : "off") + (temporary?.isProfiling == nil ? "" : end),
        ])
        table.add(["memory", "\(usage.residentBytes >> 20) MB, \(limit)\(slowdown)"])
        table.add(["tracing", self.tracingText])
        return [table.text, self.timingTable, usage.cpuTable].joined(separator: "\n\n")
    }

    private var tracingText: String {
        guard let status = self.engine.tracingStatus else {
            return "off"
        }
        let counts = "spans exported \(status.exported), pending \(status.pending), dropped \(status.dropped)"
        return status.problem.map { "\(counts); \($0)" } ?? counts
    }

    private var timingTable: String {
        let timings = self.controls.timings
        guard self.controls.isProfiling || !timings.isEmpty else {
            return "To measure the time per subsystem: selfheal debug --profiling on"
        }
        var table = TextTable(["SUBSYSTEM", "OPERATIONS", "TOTAL", "MEAN", "LONGEST"])
        for subsystem in DebugControls.Subsystem.allCases {
            let timing = timings[subsystem] ?? DebugControls.Timing()
            let times = [timing.total, timing.total / max(1, timing.count), timing.longest]
            table.add([subsystem.rawValue, "\(timing.count)"] + times.map { "\($0.roundedMilliseconds)ms" })
        }
        return table.text
    }

    /// Returns the metrics, without the buckets of histograms if they are too large.
    private static func fitting(_ page: [UInt8]) -> String {
        guard page.count > self.metricsLimit else {
            return String(decoding: page, as: UTF8.self)
        }
        let bucket = Array("kafka_healing_health_check_duration_seconds_bucket".utf8)
        let lines = page.split(separator: 10).filter { !$0.starts(with: bucket) }.joined(separator: [10])
        return "# Shortened to fit into a reply.\n"
            + String(decoding: Array(lines.prefix(self.metricsLimit)), as: UTF8.self)
    }

    // MARK: Entries and metrics

    /// The query is left out, because it can hold a sign-in code.
    func noteAnswered(_ request: HTTPRequest, _ answer: HTTPAnswer, since start: ContinuousClock.Instant) {
        self.controls.log(
            .debug,
            "http_request",
            "\(request.method) \(request.path) from \(request.client.address): \(answer.status)",
            ["client": request.client.address],
            took: self.controls.end(.http, since: start)
        )
    }

    /// Adds the metrics of profiling, tracing and the memory limit, for those that are in use.
    func writeDebugMetrics(to page: inout MetricsPage) {
        let timings = self.controls.timings
        if self.controls.isProfiling || !timings.isEmpty {
            let metrics: [(name: String, help: String, value: (DebugControls.Timing) -> Double)] = [
                ("selfheal_subsystem_operations_total", "Operations while profiling was on.", { Double($0.count) }),
                (
                    "selfheal_subsystem_seconds_total", "The elapsed time of those operations.",
                    { $0.total / .seconds(1) }
                ),
            ]
            for (name, help, value) in metrics {
                page.begin(name, "counter", help)
                for subsystem in DebugControls.Subsystem.allCases {
                    page.sample(name, [("subsystem", subsystem.rawValue)], timings[subsystem].map(value) ?? 0)
                }
            }
        }
        if let status = self.engine.tracingStatus {
            page.begin("selfheal_spans_total", "counter", "Spans of runs, by result.")
            page.sample("selfheal_spans_total", [("result", "exported")], Double(status.exported))
            page.sample("selfheal_spans_total", [("result", "dropped")], Double(status.dropped))
        }
        if let limit = self.engine.configuration.memoryLimitBytes {
            page.one("selfheal_memory_limit_bytes", "gauge", "The daemon's memory limit.", Double(limit))
            page.one(
                "selfheal_probe_slowdown",
                "gauge",
                "The factor by which the memory limit has lengthened the probe intervals.",
                Double(self.mainMonitor.slowdown.factor)
            )
        }
    }
}
