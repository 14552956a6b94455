// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A table with aligned columns.
package struct TextTable {
    private var rows: [[String]]

    package init(_ head: [String]) {
        self.rows = [head]
    }

    package mutating func add(_ row: [String]) {
        self.rows.append(row)
    }

    package var text: String {
        let columns = self.rows.map(\.count).max() ?? 0
        let widths = (0..<columns).map { column in
            self.rows.map { column < $0.count ? $0[column].count : 0 }.max() ?? 0
        }
        return self.rows.map { row in
            row.enumerated().map { column, cell in
                column + 1 == row.count ? cell : cell + String(repeating: " ", count: widths[column] - cell.count + 2)
            }.joined()
        }.joined(separator: "\n")
    }
}
