// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import Testing

@Suite struct FunctionTests {
    static let conversions: [Row] = [
        Row("int(42u)", "42"),
        Row("int(18446744073709551615u)", "error: overflow"),
        Row("int(1.9)", "1"),
        Row("int(-7.9)", "-7"),
        Row("int(1e99)", "error: overflow"),
        Row("int(9223372036854775808.0)", "error: overflow"),
        Row("int(0.0 / 0.0)", "error: overflow"),
        Row("int('987')", "987"),
        Row("int('-5')", "-5"),
        Row("int('1.5')", "error: invalidArgument"),
        Row("int('')", "error: invalidArgument"),
        Row("int('9223372036854775808')", "error: invalidArgument"),
        Row("int(timestamp('2004-09-16T23:59:59Z'))", "1095379199"),
        Row("int(true)", "error: noMatchingOverload"),
        Row("int()", "error: noMatchingOverload"),
        Row("uint(1729)", "1729u"),
        Row("uint(-1)", "error: overflow"),
        Row("uint(3.9)", "3u"),
        Row("uint(1e19)", "10000000000000000000u"),
        Row("uint(6.022e23)", "error: overflow"),
        Row("uint(-0.5)", "error: overflow"),
        Row("uint('300')", "300u"),
        Row("uint('-3')", "error: invalidArgument"),
        Row("double(3)", "3.0"),
        Row("double(18446744073709551615u)", "1.8446744073709552e+19"),
        Row("double('-84.32e7')", "-843200000.0"),
        Row("double('NaN')", #"double("NaN")"#),
        Row("double('-Infinity')", #"double("-Infinity")"#),
        Row("double('0x10')", "error: invalidArgument"),
        Row("double('abc')", "error: invalidArgument"),
        Row("string(123)", #""123""#),
        Row("string(-456)", #""-456""#),
        Row("string(9876u)", #""9876""#),
        Row("string(123.456)", #""123.456""#),
        Row("string(-4.5e-3)", #""-0.0045""#),
        Row("string(1.0)", #""1""#),
        Row("string(true)", #""true""#),
        Row("string(b'abc')", #""abc""#),
        Row(#"string(b'\xff')"#, "error: invalidArgument"),
        Row("string(duration('1000000s'))", #""1000000s""#),
        Row("string(duration('-1500ms'))", #""-1.5s""#),
        Row("string(timestamp('2009-02-13T23:31:30+01:00'))", #""2009-02-13T22:31:30Z""#),
        Row("string(ensemble[0])", #""zk1""#),
        Row("string([])", "error: noMatchingOverload"),
        Row("bytes('ÿ')", #"b"\xc3\xbf""#),
        Row("bytes(b'a')", #"b"a""#),
        Row("bool('true')", "true"),
        Row("bool('F')", "false"),
        Row("bool('yes')", "error: invalidArgument"),
        Row("bool(true)", "true"),
        Row("dyn(1)", "1"),
        Row("type(1)", "int"),
        Row("type(type(1))", "type"),
        Row("type(null)", "null_type"),
        Row("type([]) == list", "true"),
        Row("type(timestamp(0)) == google.protobuf.Timestamp", "true"),
        Row("type(duration('1s'))", "google.protobuf.Duration"),
        Row("type(ensemble[0])", "node"),
        Row("type(1) == type(1u)", "false"),
        Row("type('a') == string", "true"),
    ]

    static let strings: [Row] = [
        Row("size('hello')", "5"),
        Row("'größe'.size()", "5"),
        Row("size('😀')", "1"),
        Row(#"size('e\u0301')"#, "2"),
        Row("size(b'ÿ')", "2"),
        Row("size([1, 2])", "2"),
        Row("size({'a': 1})", "1"),
        Row("size(1)", "error: noMatchingOverload"),
        Row("'abc'.contains('bc')", "true"),
        Row("'abc'.contains('')", "true"),
        Row("'abc'.contains('x')", "false"),
        Row("''.contains('a')", "false"),
        Row("'abc'.startsWith('ab')", "true"),
        Row("'abc'.startsWith('abcd')", "false"),
        Row("'abc'.endsWith('bc')", "true"),
        Row("'abc'.endsWith('')", "true"),
        Row("'c'.endsWith('bc')", "false"),
        Row("(1).contains('a')", "error: noMatchingOverload"),
        Row("contains('a', 'a')", "error: unknownName"),
        Row("'TacoCÆt'.lowerAscii()", #""tacocÆt""#),
        Row("'tacoCαt'.upperAscii()", #""TACOCαT""#),
        Row(#"' \f\n\r\t\vtext  '.trim()"#, #""text""#),
        Row(#"'\u0085\u00a0text\u2003'.trim()"#, #""text""#),
        Row("'   '.trim()", #""""#),
        Row(#"'\u200btext'.trim().size()"#, "5"),
        Row("'tacocat'.charAt(3)", #""o""#),
        Row("'tacocat'.charAt(7)", #""""#),
        Row("'tacocat'.charAt(8)", "error: indexOutOfRange"),
        Row("'tacocat'.substring(4)", #""cat""#),
        Row("'tacocat'.substring(0, 4)", #""taco""#),
        Row("'ta©o©αT'.substring(2, 6)", #""©o©α""#),
        Row("'abc'.substring(2, 1)", "error: indexOutOfRange"),
        Row("'abc'.substring(-1)", "error: indexOutOfRange"),
        Row("'abc'.substring(4)", "error: indexOutOfRange"),
        Row("'tacocat'.indexOf('')", "0"),
        Row("'tacocat'.indexOf('ac')", "1"),
        Row("'tacocat'.indexOf('none')", "-1"),
        Row("'tacocat'.indexOf('', 3)", "3"),
        Row("'tacocat'.indexOf('a', 3)", "5"),
        Row("'ta©o©αT'.indexOf('©', 3)", "4"),
        Row("'tacocat'.indexOf('a', 9)", "error: indexOutOfRange"),
        Row("'tacocat'.lastIndexOf('')", "7"),
        Row("'tacocat'.lastIndexOf('at')", "5"),
        Row("'tacocat'.lastIndexOf('a', 3)", "1"),
        Row("''.lastIndexOf('@')", "-1"),
        Row("'{0} days {0}'.replace('{0}', '2')", #""2 days 2""#),
        Row("'aaa'.replace('a', 'b', 2)", #""bba""#),
        Row("'aaa'.replace('a', 'b', 0)", #""aaa""#),
        Row("'ab'.replace('', '_')", #""_a_b_""#),
        Row("'aa'.replace('a', 'aa', -1)", #""aaaa""#),
        Row("'a b c'.split(' ')", #"["a", "b", "c"]"#),
        Row("'a b c'.split(' ', 2)", #"["a", "b c"]"#),
        Row("'a b c'.split(' ', 0)", "[]"),
        Row("'a b c'.split(' ', 1)", #"["a b c"]"#),
        Row("'abc'.split('')", #"["a", "b", "c"]"#),
        Row("'abc'.split('', 2)", #"["a", "bc"]"#),
        Row("''.split(',')", #"[""]"#),
        Row("'a,'.split(',')", #"["a", ""]"#),
        Row("['x', 'y'].join()", #""xy""#),
        Row("['x', 'y'].join('-')", #""x-y""#),
        Row("[].join('-')", #""""#),
        Row("[1].join()", "error: noMatchingOverload"),
        Row("'abc'.reverse()", #""cba""#),
        Row(#"strings.quote('a"b')"#, #""\"a\\\"b\"""#),
    ]

    static let lists: [Row] = [
        Row("[3, 1, 2].sort()", "[1, 2, 3]"),
        Row("['b', 'a'].sort()", #"["a", "b"]"#),
        Row("[2.5, 1, 2u].sort()", "[1, 2u, 2.5]"),
        Row("[1, 'a'].sort()", "error: noMatchingOverload"),
        Row("[[1]].sort()", "error: noMatchingOverload"),
        Row("[3, 1, 2].min()", "1"),
        Row("[3, 1, 2].max()", "3"),
        Row("[].max()", "error: invalidArgument"),
        Row("['a', 'b'].max()", #""b""#),
        Row("[duration('1s'), duration('2s')].min()", #"duration("1s")"#),
        Row("[1, 'a'].min()", "error: noMatchingOverload"),
        Row("[1, 2, 3].sum()", "6"),
        Row("[1.5, 2.0].sum()", "3.5"),
        Row("[].sum()", "0"),
        Row("[duration('1s'), duration('500ms')].sum()", #"duration("1.5s")"#),
        Row("['a', 'b'].sum()", "error: noMatchingOverload"),
        Row("[9223372036854775807, 1].sum()", "error: overflow"),
        Row("[1, 2u].sum()", "error: noMatchingOverload"),
        Row("[1, 2, 1.0, 2u, 3].distinct()", "[1, 2, 3]"),
        Row("[].distinct()", "[]"),
        Row("[1, 2].reverse()", "[2, 1]"),
        Row("[1, 2].first()", "optional.of(1)"),
        Row("[1, 2].last()", "optional.of(2)"),
        Row("[].first()", "optional.none()"),
        Row("[].last().orValue(3)", "3"),
        Row("[1, 2, 3].slice(1, 3)", "[2, 3]"),
        Row("[1].slice(0, 2)", "error: indexOutOfRange"),
        Row("[1].slice(1, 0)", "error: indexOutOfRange"),
        Row("[[1], [2, [3]]].flatten()", "[1, 2, [3]]"),
        Row("[1, [2, [3, [4]]]].flatten(2)", "[1, 2, 3, [4]]"),
        Row("[1].flatten(-1)", "error: invalidArgument"),
        Row("lists.range(3)", "[0, 1, 2]"),
        Row("lists.range(-1)", "[]"),
        Row("lists.range(9223372036854775807)", "error: costExceeded"),
        Row("abs(-3)", "3"),
        Row("abs(-3.5)", "3.5"),
        Row("abs(3u)", "3u"),
        Row("abs(-9223372036854775808)", "error: overflow"),
        Row("math.abs(-1)", "1"),
        Row("math.greatest(1, 2.5, 2u)", "2.5"),
        Row("math.least(-1, 0)", "-1"),
        Row("math.greatest([3, 5, 4])", "5"),
        Row("math.greatest([])", "error: invalidArgument"),
        Row("math.greatest('a')", "error: noMatchingOverload"),
        Row("math.greatest(5)", "5"),
        Row("math.greatest(1, 1.0)", "1"),
        Row("math.ceil(-1.2)", "-1.0"),
        Row("math.ceil(1.2)", "2.0"),
        Row("math.floor(-1.2)", "-2.0"),
        Row("math.floor(1.2)", "1.0"),
        Row("math.round(-1.5)", "-2.0"),
        Row("math.round(1.5)", "2.0"),
        Row("math.round(1.4)", "1.0"),
        Row("math.trunc(-1.9)", "-1.0"),
        Row("math.isNaN(0.0 / 0.0)", "true"),
        Row("math.isInf(1.0 / 0.0)", "true"),
        Row("math.isFinite(1.0)", "true"),
        Row("math.sign(-4)", "-1"),
        Row("math.ceil(1)", "error: noMatchingOverload"),
    ]

    @Test(arguments: conversions)
    func `conversions are exact or refused`(row: Row) {
        #expect(outcome(row.text, Sample.variables) == row.expected)
    }

    @Test(arguments: strings)
    func `strings are sequences of code points`(row: Row) {
        #expect(outcome(row.text) == row.expected)
    }

    @Test(arguments: lists)
    func `list and number functions are evaluated`(row: Row) {
        #expect(outcome(row.text) == row.expected)
    }
}

@Suite struct TimeTests {
    static let rows: [Row] = [
        Row("duration('1h30m')", #"duration("1h30m")"#),
        Row("duration('1.5s')", #"duration("1.5s")"#),
        Row("duration('-1m')", #"duration("-1m")"#),
        Row("duration('0')", #"duration("0s")"#),
        Row("duration('1d')", #"duration("24h")"#),
        Row("duration('20us')", #"duration("20us")"#),
        Row("duration('1µs')", #"duration("1us")"#),
        Row("duration('7ns')", #"duration("7ns")"#),
        Row("duration('')", "error: invalidArgument"),
        Row("duration('5')", "error: invalidArgument"),
        Row("duration('s')", "error: invalidArgument"),
        Row("duration('1x')", "error: invalidArgument"),
        Row("duration('320000000000s')", "error: invalidArgument"),
        Row("duration('-320000000000s')", "error: invalidArgument"),
        Row("duration('9000000000s') + duration('9000000000s')", "error: overflow"),
        Row("duration('600s') + duration('50s') == duration('650s')", "true"),
        Row("duration('900s') - duration('42s') == duration('858s')", "true"),
        Row("duration('1s') < duration('2s')", "true"),
        Row("duration('60s') == duration('1m')", "true"),
        Row("duration('1s') * 2", "error: noMatchingOverload"),
        Row("duration('10000s').getHours()", "2"),
        Row("duration('3730s').getMinutes()", "62"),
        Row("duration('3730s').getSeconds()", "3730"),
        Row("duration('123.321s').getMilliseconds()", "321"),
        Row("duration('1s').getFullYear()", "error: noMatchingOverload"),
        Row("timestamp('2009-02-13T23:31:30Z')", #"timestamp("2009-02-13T23:31:30Z")"#),
        Row("timestamp('2009-02-13T23:31:30.5+02:00')", #"timestamp("2009-02-13T21:31:30.5Z")"#),
        Row("timestamp(0)", #"timestamp("1970-01-01T00:00:00Z")"#),
        Row("timestamp(-1)", #"timestamp("1969-12-31T23:59:59Z")"#),
        Row("timestamp('2024-02-29T00:00:00Z')", #"timestamp("2024-02-29T00:00:00Z")"#),
        Row("timestamp('2023-02-29T00:00:00Z')", "error: invalidArgument"),
        Row("timestamp('1900-02-29T00:00:00Z')", "error: invalidArgument"),
        Row("timestamp('2023-13-01T00:00:00Z')", "error: invalidArgument"),
        Row("timestamp('2023-01-01')", "error: invalidArgument"),
        Row("timestamp('2023-01-01T24:00:00Z')", "error: invalidArgument"),
        Row("timestamp('2023-01-01T00:00:00')", "error: invalidArgument"),
        Row("timestamp('0000-01-01T00:00:00Z')", "error: invalidArgument"),
        Row("timestamp('10000-01-01T00:00:00Z')", "error: invalidArgument"),
        Row("timestamp('2023-01-01T00:00:00.Z')", "error: invalidArgument"),
        Row("timestamp('9999-12-31T23:59:59.999999999Z')", #"timestamp("9999-12-31T23:59:59.999999999Z")"#),
        Row("timestamp(253402300800)", "error: overflow"),
        Row("timestamp('9999-12-31T23:59:59Z') + duration('1s')", "error: overflow"),
        Row("timestamp('9999-12-31T23:59:59.999999999Z') + duration('1ns')", "error: overflow"),
        Row("timestamp('0001-01-01T00:00:00Z') + duration('-1ns')", "error: overflow"),
        Row("timestamp('9999-12-31T23:59:59Z') - timestamp('0001-01-01T00:00:00Z')", "error: overflow"),
        Row(
            "timestamp('0001-01-01T00:00:01.000000001Z') + duration('-999999999ns') == timestamp('0001-01-01T00:00:00.000000002Z')",
            "true"
        ),
        Row("duration('120s') + timestamp('2009-02-13T23:01:00Z') == timestamp('2009-02-13T23:03:00Z')", "true"),
        Row("timestamp(600) - duration('1m') == timestamp(540)", "true"),
        Row("timestamp(120) - timestamp(60)", #"duration("1m")"#),
        Row("duration('1s') - timestamp(1)", "error: noMatchingOverload"),
        Row("timestamp(1) + timestamp(1)", "error: noMatchingOverload"),
        Row("timestamp(1) < timestamp(2)", "true"),
        Row("timestamp(1) == 1", "false"),
        Row("timestamp('2009-02-13T23:31:30Z').getDate()", "13"),
        Row("timestamp('2009-02-13T23:31:30Z').getDayOfMonth()", "12"),
        Row("timestamp('2009-02-13T23:31:30Z').getDayOfWeek()", "5"),
        Row("timestamp('2009-02-13T23:31:30Z').getDayOfYear()", "43"),
        Row("timestamp('2009-02-13T23:31:30Z').getFullYear()", "2009"),
        Row("timestamp('2009-02-13T23:31:30Z').getHours()", "23"),
        Row("timestamp('2009-02-13T23:31:20.123456789Z').getMilliseconds()", "123"),
        Row("timestamp('2009-02-13T23:31:30Z').getMinutes()", "31"),
        Row("timestamp('2009-02-13T23:31:30Z').getMonth()", "1"),
        Row("timestamp('2009-02-13T23:31:30Z').getSeconds()", "30"),
        Row("timestamp('2009-02-13T23:31:30Z').getDayOfMonth('+11:00')", "13"),
        Row("timestamp('2009-02-13T02:00:00Z').getDayOfMonth('-02:30')", "11"),
        Row("timestamp('2009-02-13T23:31:30Z').getHours('02:00')", "1"),
        Row("timestamp('2009-02-13T23:31:30Z').getMonth('UTC')", "1"),
        Row("timestamp('2009-02-13T23:31:30Z').getSeconds('-00:00')", "30"),
        Row("timestamp(0).getHours('Europe/Paris')", "error: invalidArgument"),
        Row("timestamp('1969-12-31T23:59:59Z').getDayOfWeek()", "3"),
        Row("timestamp('0001-01-01T00:00:00Z').getDayOfYear()", "0"),
        Row("timestamp('2024-12-31T00:00:00Z').getDayOfYear()", "365"),
        Row("timestamp(1) + u", Sample.unknown.cel),
        Row("u - timestamp(1) < duration('1s')", Sample.unknown.cel),
    ]

    @Test(arguments: rows)
    func `timestamps and durations follow the calendar`(row: Row) {
        #expect(outcome(row.text, Sample.variables) == row.expected)
    }

    @Test(arguments: [
        Row("timestamp('2024-07-01T23:30:00Z').getHours('Lab/Summer')", "1"),
        Row("timestamp('2024-07-01T23:30:00Z').getDate('Lab/Summer')", "2"),
        Row("timestamp(0).getSeconds('Lab/Summer')", "59"),
        Row("timestamp(0).getHours('+01:00')", "1"),
        Row("timestamp(0).getHours('UTC')", "0"),
        Row("timestamp(0).getHours('Lab/Winter')", "error: invalidArgument"),
    ])
    func `named time zones come from the host`(row: Row) {
        let host = CELHostFunctions.none.with { zone, moment in
            zone == "Lab/Summer" ? (moment < 1_000 ? -3_601 : 7_200) : nil
        }
        #expect(outcome(row.text, hostFunctions: host) == row.expected)
    }

    @Test(arguments: [
        (0, "0s"), (90_000_000_000, "1m30s"), (3_600_000_000_000, "1h"), (3_605_000_000_000, "1h5s"),
        (500_000_000, "500ms"),
        (1_500_000, "1.5ms"), (-90_500_000_000, "-1m30.5s"), (999, "999ns"), (1_001, "1.001us"),
        (Int64.min, "-2562047h47m16.854775808s"),
    ])
    func `a duration round-trips through text`(nanoseconds: Int64, text: String) {
        let duration = CELDuration(nanoseconds: nanoseconds)
        #expect(duration.text == text)
        #expect(CELDuration(parsing: text) == duration)
    }

    @Test func `timestamps round-trip over four hundred years`() throws {
        var seconds: Int64 = -62_135_596_800
        while seconds < 253_402_300_799 {
            let moment = try #require(CELTimestamp(seconds: seconds, nanoseconds: 5_000_000))
            #expect(CELTimestamp(parsing: moment.text) == moment)
            seconds += 86_400 * 1_237 + 3_601
        }
    }
}
