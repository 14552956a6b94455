// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A part of a machine that lies behind one reference.
///
/// A machine is copied more often than it is looked at, so that what is large must be one count there. It is looked at where it lies. It is
/// changed in place, too, unless somebody else holds it: then it is copied first. Take it out of the machine for that, or the machine is
/// somebody else.
struct CopyOnWriteBox<Value> {
    private var one: ContiguousArray<Value>

    init(_ value: Value) {
        self.one = [value]
    }

    var value: Value {
        _read { yield self.one[0] }
        _modify { yield &self.one[0] }
    }
}

extension CopyOnWriteBox: Equatable where Value: Equatable {}
extension CopyOnWriteBox: Hashable where Value: Hashable {}
extension CopyOnWriteBox: Sendable where Value: Sendable {}
