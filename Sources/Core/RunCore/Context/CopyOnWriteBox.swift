// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A copy-on-write box for a large part of a machine.
///
/// Machines are copied more often than they are read, so a large part should cost one reference count. The value is
/// read in place, and is mutated in place unless it is shared. Move the box out of the machine before mutating it, or
/// the machine's own reference forces a copy.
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
