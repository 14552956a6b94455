// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension CELStandardFunction {
    static let times: [CELStandardFunction] = [
        part("getFullYear") { time, _ in time.date.year },
        part("getMonth") { time, _ in Int64(time.date.month) - 1 },
        part("getDate") { time, _ in Int64(time.date.day) },
        part("getDayOfMonth") { time, _ in Int64(time.date.day) - 1 },
        part("getDayOfWeek") { date, _ in Int64(date.weekday) },
        part("getDayOfYear") { date, _ in date.dayOfYear },
        part("getHours", of: { $0 / 3_600_000_000_000 }, { date, _ in date.secondOfDay / 3_600 }),
        part("getMinutes", of: { $0 / 60_000_000_000 }, { date, _ in date.secondOfDay / 60 % 60 }),
        part("getSeconds", of: { $0 / 1_000_000_000 }, { date, _ in date.secondOfDay % 60 }),
        part(
            "getMilliseconds",
            of: { $0 / 1_000_000 % 1_000 },
            { _, nanoseconds in nanoseconds / 1_000_000 }
        ),
        getter("formatDate", .string) { time, _ in .string(time.dateText) },
    ]

    private static func part(
        _ name: String,
        of duration: (@Sendable (Int64) -> Int64)? = nil,
        _ timestamp: @escaping @Sendable (CivilDateTime, Int64) -> Int64
    ) -> CELStandardFunction {
        self.getter(name, .int, of: duration) { .int(timestamp($0, $1)) }
    }

    /// A getter of timestamps, in UTC or a given zone, and perhaps of durations (given in nanoseconds).
    private static func getter(
        _ name: String,
        _ result: CELType,
        of duration: (@Sendable (Int64) -> Int64)? = nil,
        _ timestamp: @escaping @Sendable (CivilDateTime, Int64) -> CELValue
    ) -> CELStandardFunction {
        var overloads: [CELFunctionDeclaration] = [
            .method(name, [.timestamp], result), .method(name, [.timestamp, .string], result),
        ]
        if duration != nil {
            overloads.append(.method(name, [.duration], .int))
        }
        let atOffset: @Sendable (CELTimestamp, Int64) -> CELValue = { moment, offset in
            let date = CivilDateTime(seconds: moment.seconds + offset)
            return timestamp(date, Int64(moment.nanoseconds))
        }
        return CELStandardFunction(overloads, atOffset: atOffset) { arguments, _ throws(CELEvaluationError) in
            switch arguments[0] {
            case .duration(let value) where arguments.count == 1:
                return duration.map { .int($0(value.nanoseconds)) }
            case .timestamp(let value) where arguments.count == 1:
                return atOffset(value, 0)
            case .timestamp(let value):
                guard arguments.count == 2, case .string(let zone) = arguments[1] else {
                    return nil
                }
                // The evaluator resolves named zones through the host before calling this body.
                guard let offset = zoneOffset(named: zone) else {
                    throw CELEvaluationError(.invalidArgument, Self.unknownZone(zone), help: Self.helpForZone)
                }
                return atOffset(value, offset)
            default:
                return nil
            }
        }
    }

    static func unknownZone(_ name: String) -> String {
        "time zone '\(name.prefix(64))' is not known"
    }

    static let helpForZone = "use UTC or a fixed offset such as '+01:00'"
}

extension CELExpression {
    /// The zone argument of a getter.
    package enum Zone: Hashable, Sendable {
        /// A literal other than UTC and a fixed offset.
        case named(String)
        /// A field of a global name, such as `settings.zone`.
        case field(root: String, name: String)
        case computed
    }

    package var zones: [(zone: Zone, range: Range<Int>)] {
        func values(of zone: CELNode) -> [(zone: Zone, range: Range<Int>)] {
            switch zone.kind {
            case .literal(.string(let name)): return Self.needsRules(zone: name) ? [(.named(name), zone.range)] : []
            case .conditional(_, let yes, let no): return values(of: yes) + values(of: no)
            case .select(let selection):
                guard case .global(let root) = selection.operand.kind else { fallthrough }
                return [(.field(root: root, name: selection.field), zone.range)]
            default: return [(.computed, zone.range)]
            }
        }
        func zones(in node: CELNode) -> [(zone: Zone, range: Range<Int>)] {
            let inside = node.children.flatMap(zones)
            guard case .call(let call) = node.kind, call.standard?.atOffset != nil, let zone = call.arguments.first
            else {
                return inside
            }
            return inside + values(of: zone)
        }
        return zones(in: self.root)
    }

    /// Whether a zone is neither UTC nor a fixed offset.
    package static func needsRules(zone name: String) -> Bool {
        zoneOffset(named: name) == nil
    }
}
