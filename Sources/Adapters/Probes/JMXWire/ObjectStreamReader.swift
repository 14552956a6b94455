// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Parses Java's serialization format into an ``ObjectGraph``.
///
/// Every value takes at least one byte of input, so the reader's size limit also bounds time and memory.
struct ObjectStreamReader {
    /// The deepest nesting of values; a garbage collector's `LastGcInfo` needs about 15.
    static let depthLimit = 48
    /// The most superclasses of one class.
    static let ancestorLimit = 16
    /// The most fields that one class declares.
    static let fieldLimit = 256
    private static let firstHandle = 0x7E_0000

    private var input: ByteReader
    private var depth = 0
    private(set) var graph = ObjectGraph()

    /// Creates a reader for input that is past the stream's header.
    init(_ input: ByteReader) {
        self.input = input
    }

    mutating func value() throws(WireError) -> JavaValue {
        guard self.depth < Self.depthLimit else { throw .tooLarge("\(Self.depthLimit) levels of nesting") }
        self.depth += 1
        defer { self.depth -= 1 }
        switch try self.input.byte() {
        case StreamCode.null: return .null
        case StreamCode.reference: return try self.reference()
        case StreamCode.string: return self.add(.text(try self.input.text()))
        case StreamCode.longString:
            let length = Int(clamping: try self.input.integer(Int64.self))
            return self.add(.text(try self.input.text(ofLength: length)))
        case StreamCode.classDescription: return try self.classDescription()
        case StreamCode.proxyDescription: return try self.proxyDescription()
        case StreamCode.object: return try self.object()
        case StreamCode.array: return try self.array()
        case StreamCode.enumConstant: return try self.enumConstant()
        case StreamCode.classObject:
            _ = try self.requiredClass()
            return self.add(.opaque)
        case StreamCode.exception: throw .aborted
        case let code: throw .malformed("the type code 0x\(String(code, radix: 16)) in place of a value")
        }
    }

    // MARK: Handles

    private mutating func add(_ entry: ObjectGraph.Entry) -> JavaValue {
        self.fill(self.reserve(), with: entry)
    }

    /// Assigns the next handle, which the stream does before an entry's contents.
    private mutating func reserve() -> Int {
        self.graph.entries.append(.opaque)
        return self.graph.entries.count - 1
    }

    private mutating func fill(_ index: Int, with entry: ObjectGraph.Entry) -> JavaValue {
        self.graph.entries[index] = entry
        return .reference(index)
    }

    private mutating func reference() throws(WireError) -> JavaValue {
        let index = Int(try self.input.integer(Int32.self)) - Self.firstHandle
        guard self.graph.entries.indices.contains(index) else { throw .malformed("a reference to nothing") }
        return .reference(index)
    }

    // MARK: Classes

    private mutating func classDescription() throws(WireError) -> JavaValue {
        var described = JavaClass(name: try self.input.text())
        let index = self.reserve()
        _ = try self.input.integer(Int64.self)
        described.flags = JavaClass.Flags(rawValue: try self.input.byte())
        let fieldCount = try self.input.integer(UInt16.self)
        guard fieldCount <= Self.fieldLimit else { throw .tooLarge("\(Self.fieldLimit) fields in a class") }
        for _ in 0..<fieldCount {
            let type = try self.input.byte()
            described.fields.append((type, try self.input.text()))
            if Self.isReference(type) { _ = try self.value() }
        }
        return try self.finish(described, at: index)
    }

    private mutating func proxyDescription() throws(WireError) -> JavaValue {
        let index = self.reserve()
        for _ in 0..<(try self.count()) { _ = try self.input.text() }
        return try self.finish(JavaClass(name: "a proxy"), at: index)
    }

    /// Skips the annotation, in which RMI can name a code base, and reads the superclass.
    private mutating func finish(_ described: JavaClass, at index: Int) throws(WireError) -> JavaValue {
        var described = described
        var annotation = JavaObject(className: "")
        try self.readExtras(into: &annotation)
        if try self.input.peek() == StreamCode.null {
            _ = try self.input.byte()
        } else {
            let parent = try self.requiredClass()
            described.ancestors = parent.layout.ancestors + [parent.index]
        }
        guard described.ancestors.count <= Self.ancestorLimit else {
            throw .tooLarge("\(Self.ancestorLimit) superclasses")
        }
        return self.fill(index, with: .description(described))
    }

    /// Reads a class that is completely described, which rules out a class that extends itself.
    private mutating func requiredClass() throws(WireError) -> (index: Int, layout: JavaClass) {
        guard case .reference(let index) = try self.value(), case .description(let layout) = self.graph.entries[index]
        else {
            throw .malformed("a value in place of a class")
        }
        return (index, layout)
    }

    // MARK: Instances

    private mutating func object() throws(WireError) -> JavaValue {
        let (own, layout) = try self.requiredClass()
        let index = self.reserve()
        var object = JavaObject(className: layout.name)
        if layout.flags.contains(.externalizable) {
            guard layout.flags.contains(.writesBlocks) else { throw .malformed("an object in a private format") }
            try self.readExtras(into: &object)
            return self.fill(index, with: .object(object))
        }
        for ancestor in layout.ancestors + [own] {
            guard case .description(let part) = self.graph.entries[ancestor] else { continue }
            for field in part.fields { object.fields.append((field.name, try self.value(ofType: field.type))) }
            if part.flags.contains(.writesOwnData) { try self.readExtras(into: &object) }
        }
        return self.fill(index, with: .object(object))
    }

    private mutating func readExtras(into object: inout JavaObject) throws(WireError) {
        while true {
            let code = try self.input.peek()
            guard code == StreamCode.endOfBlocks || code == StreamCode.block || code == StreamCode.longBlock else {
                object.extraValues.append(try self.value())
                continue
            }
            _ = try self.input.byte()
            guard code != StreamCode.endOfBlocks else { return }
            let length = code == StreamCode.block ? Int(try self.input.byte()) : try self.count()
            object.extraBytes += try self.input.take(length)
        }
    }

    private mutating func array() throws(WireError) -> JavaValue {
        let name = try self.requiredClass().layout.name.utf8
        guard name.first == UInt8(ascii: "["), let type = name.dropFirst().first else {
            throw .malformed("an array of a class that is not an array")
        }
        let index = self.reserve()
        var elements: [JavaValue] = []
        for _ in 0..<(try self.count()) { elements.append(try self.value(ofType: type)) }
        return self.fill(index, with: .array(elements))
    }

    private mutating func enumConstant() throws(WireError) -> JavaValue {
        _ = try self.requiredClass()
        let index = self.reserve()
        let name = try self.value()
        guard let text = self.graph.text(name) else { throw .malformed("an enum constant without a name") }
        return self.fill(index, with: .text(text))
    }

    private mutating func value(ofType type: UInt8) throws(WireError) -> JavaValue {
        switch Unicode.Scalar(type) {
        case "Z": .bool(try self.input.byte() != 0)
        case "B": .integer(Int64(try self.input.integer(Int8.self)))
        case "C": .integer(Int64(try self.input.integer(UInt16.self)))
        case "S": .integer(Int64(try self.input.integer(Int16.self)))
        case "I": .integer(Int64(try self.input.integer(Int32.self)))
        case "J": .integer(try self.input.integer(Int64.self))
        case "F": .double(Double(Float(bitPattern: try self.input.integer(UInt32.self))))
        case "D": .double(Double(bitPattern: try self.input.integer(UInt64.self)))
        case "L", "[": try self.value()
        default: throw .malformed("a field of an unknown type")
        }
    }

    /// Reads a number of items, each of which takes at least one byte.
    private mutating func count() throws(WireError) -> Int {
        let count = Int(try self.input.integer(Int32.self))
        try self.input.require(count)
        return count
    }

    private static func isReference(_ type: UInt8) -> Bool {
        type == UInt8(ascii: "L") || type == UInt8(ascii: "[")
    }
}
