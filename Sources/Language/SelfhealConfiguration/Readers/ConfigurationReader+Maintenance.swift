// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import KeyTables
import RunVocabulary
package import RunbookSource
import RunbookYAML
import WatchSettings

/// The names in maintenance windows that can be validated only later, on the machine.
package struct WindowNames: Hashable, Sendable {
    package var zones: [Spanned<String>] = []
    package var runbooks: [Spanned<String>] = []
}

/// Collects those names while the windows are read.
final class WindowNaming {
    var names = WindowNames()
}

/// Reads `watch.maintenance`, the windows in which triggered runs are deferred.
extension ConfigurationReader {
    func maintenance(_ reader: inout MappingReader) -> [MaintenanceWindow] {
        let elements = reader.elements("maintenance", "a list of windows") ?? []
        if elements.count > MaintenanceWindow.limit {
            self.sink.report(
                .badWindow(
                    "there are \(elements.count) windows; the limit is \(MaintenanceWindow.limit)",
                    at: elements[0].span
                )
            )
            return []
        }
        return elements.compactMap { self.window($0) }
    }

    private func window(_ node: YAMLNode) -> MaintenanceWindow? {
        guard var reader = MappingReader(node, what: "a maintenance window", keys: .window, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let (from, to, cron) = (reader.text("from"), reader.text("to"), reader.take("cron"))
        let lasts = self.span("lasts", &reader)
        var timezone = reader.text("timezone")
        let runbooks = reader.texts("runbooks")
        self.windowNaming.names.runbooks += runbooks ?? []
        let because = reader.text("because")?.value ?? ""
        let times: MaintenanceWindow.Times?
        switch (from, to, cron, lasts) {
        case (let from?, let to?, nil, nil): times = self.once(from, to)
        case (nil, nil, let cron?, let lasts?): times = self.recurring(cron, lasts, &timezone, &reader)
        // The invalid length has already been reported.
        case (nil, nil, .some, nil) where reader.keySpan("lasts") != nil: times = nil
        default:
            self.sink.report(.badWindow("a window needs either 'from' and 'to', or 'cron' and 'lasts'", at: node.span))
            times = nil
        }
        self.windowNaming.names.zones += timezone.map { [$0] } ?? []
        return times.map { times in
            MaintenanceWindow(
                times: times,
                timezone: timezone?.value ?? reader.table.defaultValue(of: "timezone"),
                runbooks: runbooks?.map(\.value),
                because: because
            )
        }
    }

    private func once(_ from: Spanned<String>, _ to: Spanned<String>) -> MaintenanceWindow.Times? {
        let times = [(from, false), (to, true)].map { text, isEnd -> ClockTime? in
            let time = ClockTime(text.value, isEnd: isEnd)
            if time == nil {
                self.sink.report(.badClockTime(text.value, at: text.span))
            }
            return time
        }
        guard let begin = times[0], let end = times[1] else {
            return nil
        }
        guard (begin.offset == nil) == (end.offset == nil) else {
            self.sink.report(
                .badWindow("only one of 'from' and 'to' has a UTC offset; give it to both or neither", at: to.span)
            )
            return nil
        }
        guard begin < end else {
            self.sink.report(.badWindow("the window ends before it begins", at: to.span))
            return nil
        }
        return .once(from: begin, to: end)
    }

    private func recurring(
        _ cron: YAMLNode,
        _ lasts: Spanned<Milliseconds>,
        _ timezone: inout Spanned<String>?,
        _ reader: inout MappingReader
    ) -> MaintenanceWindow.Times? {
        guard lasts.value <= MaintenanceWindow.longest else {
            self.sink.report(.badWindow("a recurring window can last at most 7d", at: lasts.span))
            return nil
        }
        guard let text = reader.text(cron, "cron") else {
            return nil
        }
        do throws(CronSchedule.ParseError) {
            let schedule = try CronSchedule(text.value)
            let zone = try schedule.timezone(beside: timezone?.value)
            timezone = timezone ?? zone.map { Spanned($0, at: text.span) }
            return .recurring(schedule, lasts: lasts.value)
        } catch {
            let span = cron.scalar.map { $0.span(ofUTF8Range: error.place) } ?? text.span
            self.sink.report(.badWindowTime(error.message, error.help, at: span))
            return nil
        }
    }
}
