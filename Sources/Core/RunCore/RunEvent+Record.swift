// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
package import RunVocabulary

/// An event in its journal format.
///
/// Kinds and field names are explicit and are never changed or reused, because journals outlive the engine version that
/// wrote them.
package struct EventRecord: Hashable, Sendable {
    package var kind: String
    package var at: Instant
    /// JSON text.
    package var body: [UInt8]

    package init(kind: String, at: Instant, body: [UInt8]) {
        self.kind = kind
        self.at = at
        self.body = body
    }
}

extension RunEvent {
    private enum Kind: String {
        case started = "run.started"
        case refused = "run.refused"
        case resumed = "run.resumed"
        case observed = "facts.observed"
        case probed = "probe.finished"
        case began = "effect.began"
        case ended = "effect.ended"
        case voted = "gate.voted"
        case forecasted = "gate.forecasted"
        case notified = "notice.told"
        case clockReached = "clock.reached"
        case cancelRequested = "run.cancel_requested"
        case settled = "effect.settled"
        case triggerCleared = "run.trigger_cleared"
        case undoRequested = "run.undo_requested"
        case pauseRequested = "run.pause_requested"
        case continued = "run.continued"
        case abandoned = "run.abandoned"
    }

    // MARK: Writing

    package var record: EventRecord {
        var writer = JSONWriter(reservingCapacity: 160)
        writer.beginObject()
        let kind = self.write(to: &writer)
        writer.endObject()
        return EventRecord(kind: kind.rawValue, at: self.moment, body: writer.bytes)
    }

    private func write(to writer: inout JSONWriter) -> Kind {
        switch self {
        case .started: return .started
        case .refused(let reason, _):
            writer.field("reason", reason)
            return .refused
        case .abandoned(let reason, _):
            writer.field("reason", reason)
            return .abandoned
        case .resumed: return .resumed
        case .clockReached: return .clockReached
        case .observed(let request, let reports, _):
            Self.write(request, reports, to: &writer)
            return .observed
        case .probed(let request, let reports, _):
            Self.write(request, reports, to: &writer)
            return .probed
        case .began(let effect, _):
            writer.field("effect", effect.text)
            return .began
        case .ended(let effect, let report, _):
            writer.field("effect", effect.text)
            report.write(to: &writer)
            return .ended
        case .voted(let step, let vote, _):
            writer.field("step", step.text)
            vote.write(to: &writer)
            return .voted
        case .forecasted(let step, let text, let answers, _):
            writer.field("step", step.text)
            writer.field("text", text)
            if let answers {
                writer.key(literal: "answers")
                writer.beginArray()
                for (index, reports) in answers.enumerated() {
                    writer.beginObject()
                    Self.write(RequestID(index), reports, to: &writer)
                    writer.endObject()
                }
                writer.endArray()
            }
            return .forecasted
        case .notified(let notice, let deliveries, _):
            writer.field("notice", notice.text)
            Self.write(deliveries, to: &writer)
            return .notified
        case .cancelRequested(let person, let because, _):
            writer.field("by", person.text)
            writer.field("because", because)
            return .cancelRequested
        case .settled(let step, let settlement, _):
            writer.field("step", step.text)
            if let target = settlement.target {
                writer.field("target", target.text)
            }
            writer.field("happened", settlement.happened)
            writer.field("by", settlement.by.text)
            writer.field("because", settlement.because)
            return .settled
        case .triggerCleared(let what, _):
            writer.field("what", what)
            return .triggerCleared
        case .undoRequested(let person, let because, _):
            writer.field("by", person.text)
            writer.field("because", because)
            return .undoRequested
        case .pauseRequested(let pause, _):
            pause.write(to: &writer)
            return .pauseRequested
        case .continued(let continuation, _):
            continuation.write(to: &writer)
            return .continued
        }
    }

    private static func write(_ request: RequestID, _ reports: [ProbeReport], to writer: inout JSONWriter) {
        writer.field("request", request.number)
        writer.key(literal: "reports")
        writer.beginArray()
        for report in reports {
            writer.beginObject()
            if let target = report.target {
                writer.field("target", target.text)
            }
            writer.key(literal: "facts")
            writer.beginObject()
            for (name, fact) in report.facts.sorted(by: { $0.key < $1.key }) {
                writer.key(name)
                fact.write(to: &writer)
            }
            writer.endObject()
            writer.endObject()
        }
        writer.endArray()
    }

    private static func write(_ deliveries: [Delivery], to writer: inout JSONWriter) {
        writer.key(literal: "deliveries")
        writer.beginArray()
        for delivery in deliveries {
            writer.beginObject()
            writer.field("channel", delivery.channel)
            if let failure = delivery.failure {
                writer.field("failure", failure)
            }
            if let omission = delivery.omission {
                writer.field("omission", omission)
            }
            if let warning = delivery.warning {
                writer.field("warning", warning)
            }
            writer.endObject()
        }
        writer.endArray()
    }

    // MARK: Decoding

    /// Decodes an event.
    ///
    /// - Throws: ``ReplayError`` if the kind is unknown or the body does not match it.
    package init(_ record: EventRecord) throws(ReplayError) {
        guard let kind = Kind(rawValue: record.kind) else {
            throw ReplayError("this version does not support the event kind '\(record.kind)'")
        }
        let body: JSON
        do {
            body = try JSON(parsing: record.body, limits: .ofStoredData)
        } catch {
            throw ReplayError("the event is corrupt: \(error)")
        }
        let reader = RecordReader(body: body, kind: record.kind)
        let at = record.at
        switch kind {
        case .started: self = .started(at: at)
        case .refused: self = .refused(reason: try reader.text("reason"), at: at)
        case .abandoned: self = .abandoned(reason: try reader.text("reason"), at: at)
        case .resumed: self = .resumed(at: at)
        case .clockReached: self = .clockReached(at: at)
        case .observed: self = .observed(try reader.request(), reports: try reader.reports(), at: at)
        case .probed: self = .probed(try reader.request(), reports: try reader.reports(), at: at)
        case .began: self = .began(EffectID(try reader.text("effect")), at: at)
        case .ended: self = .ended(EffectID(try reader.text("effect")), try CommandReport(reader), at: at)
        case .voted: self = .voted(StepKey(try reader.text("step")), try Vote(reader), at: at)
        case .forecasted:
            let (step, text) = (StepKey(try reader.text("step")), try reader.text("text"))
            self = .forecasted(step, text: text, answers: try reader.answers(), at: at)
        case .notified:
            self = .notified(NoticeID(try reader.text("notice")), deliveries: try reader.deliveries(), at: at)
        case .cancelRequested:
            self = .cancelRequested(
                by: PersonName(try reader.text("by")),
                because: try reader.text("because"),
                at: at
            )
        case .settled: self = .settled(StepKey(try reader.text("step")), try Settlement(reader), at: at)
        case .triggerCleared: self = .triggerCleared(what: try reader.text("what"), at: at)
        case .undoRequested:
            self = .undoRequested(by: PersonName(try reader.text("by")), because: try reader.text("because"), at: at)
        case .pauseRequested: self = .pauseRequested(try Pause(reader), at: at)
        case .continued: self = .continued(try Continuation(reader), at: at)
        }
    }
}

/// Takes typed fields out of a record's body.
struct RecordReader {
    let body: JSON
    let kind: String

    func text(_ name: String) throws(ReplayError) -> String {
        guard let text = self.body[name]?.stringValue else {
            throw ReplayError("the event '\(self.kind)' has no string '\(name)'")
        }
        return text
    }

    func optionalText(_ name: String) -> String? {
        self.body[name]?.stringValue
    }

    func bool(_ name: String) throws(ReplayError) -> Bool {
        guard let bool = self.body[name]?.boolValue else {
            throw ReplayError("an event '\(self.kind)' has no '\(name)'")
        }
        return bool
    }

    func number(_ name: String) throws(ReplayError) -> Int {
        guard let number = self.body[name]?.intValue else {
            throw ReplayError("an event '\(self.kind)' has no number '\(name)'")
        }
        return Int(number)
    }

    func list(_ name: String) throws(ReplayError) -> [JSON] {
        guard let list = self.body[name]?.arrayValue else {
            throw ReplayError("an event '\(self.kind)' has no list '\(name)'")
        }
        return list
    }

    func request() throws(ReplayError) -> RequestID {
        RequestID(try self.number("request"))
    }

    func reports() throws(ReplayError) -> [ProbeReport] {
        var reports: [ProbeReport] = []
        for json in try self.list("reports") {
            let reader = RecordReader(body: json, kind: self.kind)
            var facts: [String: Fact] = [:]
            for member in json["facts"]?.members ?? [] {
                guard let fact = Fact(json: member.value) else {
                    throw ReplayError("the event '\(self.kind)' has an invalid fact '\(member.name)'")
                }
                facts[member.name] = fact
            }
            reports.append(ProbeReport(target: reader.optionalText("target").map { NodeName($0) }, facts: facts))
        }
        return reports
    }

    func answers() throws(ReplayError) -> [[ProbeReport]]? {
        guard let list = self.body["answers"]?.arrayValue else {
            return nil
        }
        var answers: [[ProbeReport]] = []
        for json in list {
            answers.append(try RecordReader(body: json, kind: self.kind).reports())
        }
        return answers
    }

    func deliveries() throws(ReplayError) -> [Delivery] {
        var deliveries: [Delivery] = []
        for json in try self.list("deliveries") {
            let reader = RecordReader(body: json, kind: self.kind)
            deliveries.append(
                Delivery(
                    channel: try reader.text("channel"),
                    failure: reader.optionalText("failure"),
                    warning: reader.optionalText("warning"),
                    omission: reader.optionalText("omission")
                )
            )
        }
        return deliveries
    }
}

extension CommandReport {
    fileprivate func write(to writer: inout JSONWriter) {
        switch self.ending {
        case .exited(let status):
            writer.field("ending", "exited")
            writer.field("status", status)
        case .signalled(let name):
            writer.field("ending", "signalled")
            writer.field("signal", name)
        case .timedOut: writer.field("ending", "timed_out")
        case .stopped: writer.field("ending", "stopped")
        case .notSent(let reason):
            writer.field("ending", "not_sent")
            writer.field("reason", reason)
        case .inDoubt(let reason, let mayStillRun):
            writer.field("ending", "in_doubt")
            writer.field("reason", reason)
            writer.field("may_still_run", mayStillRun)
        }
        if !self.standardOutput.isEmpty {
            writer.field("stdout", self.standardOutput)
        }
        if !self.standardError.isEmpty {
            writer.field("stderr", self.standardError)
        }
        if self.isOutputCut {
            writer.field("cut", true)
        }
        if let streams = self.nonUTF8 {
            writer.field("not_utf8", JSON.array(streams.map { .string($0) }))
        }
        if let streams = self.masked {
            writer.field("masked", JSON.array(streams.map { .string($0) }))
        }
        if let hidden = self.hidden {
            writer.field("hidden", JSON(storing: hidden))
        }
        if let size = self.printedBytes {
            writer.field("printed_bytes", size)
        }
        if let cause = self.deferredBy {
            writer.field("deferred_by", cause.rawValue)
        }
        if !self.risks.isEmpty {
            writer.field("risks", JSON.array(self.risks.map { .string($0.text) }))
        }
        if self.isHeldByRun {
            writer.field("held_by_run", true)
        }
        if self.isRefusedByGuardRail {
            writer.field("refused", true)
        }
        if let nodes = self.servingBefore {
            writer.field("serving_before", JSON.array(nodes.map { .string($0.text) }))
        }
        if self.hasHostRebooted {
            writer.field("rebooted", true)
        }
        if let fingerprints = self.fingerprints {
            writer.field("fingerprints", JSON.object(fingerprints.sorted(by: <).map { JSONMember($0, .string($1)) }))
        }
        if let remark = self.remark {
            writer.field("remark", remark)
        }
        if let headers = self.headers {
            writer.field("headers", JSON.array(headers.map { .string($0) }))
        }
    }

    fileprivate init(_ reader: RecordReader) throws(ReplayError) {
        let ending: Ending
        switch try reader.text("ending") {
        case "exited": ending = .exited(status: try reader.number("status"))
        case "signalled": ending = .signalled(name: try reader.text("signal"))
        case "timed_out": ending = .timedOut
        case "stopped": ending = .stopped
        case "not_sent": ending = .notSent(reason: try reader.text("reason"))
        case "in_doubt":
            // Older engines omit this field, so assume the worst.
            let mayStillRun = reader.body["may_still_run"]?.boolValue ?? true
            ending = .inDoubt(reason: try reader.text("reason"), mayStillRun: mayStillRun)
        case let other: throw ReplayError("unknown command ending '\(other)'")
        }
        self.init(
            ending,
            standardOutput: reader.optionalText("stdout") ?? "",
            standardError: reader.optionalText("stderr") ?? "",
            isOutputCut: reader.body["cut"]?.boolValue ?? false,
            headers: reader.body["headers"]?.arrayValue?.compactMap(\.stringValue)
        )
        self.nonUTF8 = reader.body["not_utf8"]?.arrayValue?.compactMap(\.stringValue)
        self.masked = reader.body["masked"]?.arrayValue?.compactMap(\.stringValue)
        self.hidden = try reader.optional("hidden")
        self.remark = reader.optionalText("remark")
        self.printedBytes = reader.body["printed_bytes"] == nil ? nil : try reader.number("printed_bytes")
        self.fingerprints = reader.body["fingerprints"]?.members.map { members in
            Dictionary(members.map { ($0.name, $0.value.stringValue ?? "") }) { $1 }
        }
        self.hasHostRebooted = reader.body["rebooted"]?.boolValue ?? false
        self.deferredBy = reader.optionalText("deferred_by").flatMap(PauseCause.init)
        self.risks = (reader.body["risks"]?.arrayValue ?? []).compactMap(\.stringValue).map { DataRisk.ID($0) }
        self.isHeldByRun = reader.body["held_by_run"]?.boolValue ?? false
        self.isRefusedByGuardRail = reader.body["refused"]?.boolValue ?? false
        self.servingBefore = reader.body["serving_before"]?.arrayValue?.compactMap(\.stringValue).map { NodeName($0) }
    }
}

extension Vote {
    fileprivate func write(to writer: inout JSONWriter) {
        writer.field("person", self.person.text)
        writer.key(literal: "roles")
        writer.beginArray()
        for role in self.roles {
            writer.value(role)
        }
        writer.endArray()
        writer.field("decision", self.decision.rawValue)
        writer.field("digest", self.digest)
        writer.field("comment", self.comment)
        if !self.voided.isEmpty {
            writer.field("voided", JSON.array(self.voided.map { .string($0.text) }))
        }
        if !self.inputs.isEmpty {
            writer.field("inputs", JSON.object(self.inputs.map { JSONMember($0.key, .string($0.value)) }).canonical())
        }
    }

    fileprivate init(_ reader: RecordReader) throws(ReplayError) {
        guard let decision = Decision(rawValue: try reader.text("decision")) else {
            throw ReplayError("a vote has an unknown decision")
        }
        self.init(
            person: PersonName(try reader.text("person")),
            roles: try reader.list("roles").compactMap(\.stringValue),
            decision: decision,
            digest: try reader.text("digest"),
            comment: try reader.text("comment")
        )
        self.voided = (reader.body["voided"]?.arrayValue ?? []).compactMap(\.stringValue).map { PersonName($0) }
        for member in reader.body["inputs"]?.members ?? [] {
            self.inputs[member.name] = member.value.stringValue
        }
    }
}

extension Settlement {
    fileprivate init(_ reader: RecordReader) throws(ReplayError) {
        self.init(
            target: reader.optionalText("target").map { NodeName($0) },
            happened: try reader.bool("happened"),
            by: PersonName(try reader.text("by")),
            because: try reader.text("because")
        )
    }
}

extension Fact {
    fileprivate func write(to writer: inout JSONWriter) {
        switch self {
        case .bool(let bool): writer.value(bool)
        case .int(let int): writer.value(int)
        case .string(let string): writer.value(string)
        case .strings(let strings):
            writer.beginArray()
            for string in strings {
                writer.value(string)
            }
            writer.endArray()
        case .span(let span):
            writer.beginObject()
            writer.field("ms", span.count)
            writer.endObject()
        case .unknown(let reason):
            writer.beginObject()
            writer.field("unknown", reason)
            writer.endObject()
        case .double(let double):
            writer.beginObject()
            writer.field("double", double)
            writer.endObject()
        case .moment(let moment):
            writer.beginObject()
            writer.field("at", moment.milliseconds)
            writer.endObject()
        case .samples(let samples):
            writer.beginObject()
            writer.key(literal: "samples")
            writer.beginArray()
            for sample in samples {
                sample.write(to: &writer)
            }
            writer.endArray()
            writer.endObject()
        }
    }

    fileprivate init?(json: JSON) {
        switch json {
        case .bool(let bool): self = .bool(bool)
        case .int(let int): self = .int(int)
        case .string(let string): self = .string(string)
        case .array(let elements): self = .strings(elements.compactMap(\.stringValue))
        case .object:
            if let reason = json["unknown"]?.stringValue {
                self = .unknown(reason)
            } else if let count = json["ms"]?.intValue {
                self = .span(Milliseconds(count))
            } else if let double = json["double"].flatMap(Self.double) {
                self = .double(double)
            } else if let moment = json["at"]?.intValue {
                self = .moment(Instant(milliseconds: moment))
            } else if let samples = json["samples"]?.arrayValue {
                self = .samples(samples.compactMap(Sample.init))
            } else {
                return nil
            }
        case .null, .largeInt, .double: return nil
        }
    }

    /// Decodes a double.
    ///
    /// Values that JSON cannot represent as numbers are stored as strings.
    fileprivate static func double(_ json: JSON) -> Double? {
        switch json.stringValue {
        case "NaN": .nan
        case "Infinity": .infinity
        case "-Infinity": -.infinity
        case .some: nil
        case nil: json.doubleValue
        }
    }
}

extension Fact.Sample {
    fileprivate func write(to writer: inout JSONWriter) {
        writer.beginObject()
        writer.key(literal: "labels")
        writer.beginObject()
        for (name, value) in self.labels.sorted(by: { $0.key < $1.key }) {
            writer.key(name)
            writer.value(value)
        }
        writer.endObject()
        writer.field("value", self.value)
        writer.endObject()
    }

    fileprivate init?(_ json: JSON) {
        guard let value = json["value"].flatMap(Fact.double), let labels = json["labels"]?.members else {
            return nil
        }
        self.init(
            labels: Dictionary(labels.map { ($0.name, $0.value.stringValue ?? "") }, uniquingKeysWith: { $1 }),
            value: value
        )
    }
}
