// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A stack whose uppermost elements become a list of their own without being copied.
///
/// What is inside of open collections lies here, so that each of them gets a list of the right size once it is closed.
@safe struct MovingStack<Element>: ~Copyable {
    private var elements: UnsafeMutablePointer<Element>
    private var capacity = 64
    private(set) var count = 0

    init() {
        unsafe self.elements = .allocate(capacity: self.capacity)
    }

    deinit {
        unsafe self.elements.deinitialize(count: self.count)
        unsafe self.elements.deallocate()
    }

    mutating func push(_ element: consuming Element) {
        if self.count == self.capacity { self.grow() }
        unsafe (self.elements + self.count).initialize(to: element)
        self.count += 1
    }

    private mutating func grow() {
        let larger = UnsafeMutablePointer<Element>.allocate(capacity: self.capacity * 2)
        unsafe larger.moveInitialize(from: self.elements, count: self.count)
        unsafe self.elements.deallocate()
        unsafe self.elements = larger
        self.capacity *= 2
    }

    /// Takes away everything from a place on.
    mutating func pop(from first: Int) -> [Element] {
        var taken: [Element] = []
        taken.reserveCapacity(self.count - first)
        for index in first..<self.count {
            taken.append(unsafe (self.elements + index).move())
        }
        self.count = first
        return taken
    }
}

extension MovingStack<YAMLPair> {
    /// Whether one of the pairs from a place on has this key.
    func hasKey(_ key: String, from first: Int) -> Bool {
        for index in first..<self.count where unsafe self.elements[index].key.text == key {
            return true
        }
        return false
    }
}
