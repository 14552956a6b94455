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

    /// Returns the table without as many of the `optional` columns, in their order, as it takes to fit `width`.
    package func fitting(_ width: Int?, without optional: [String]) -> TextTable {
        var table = self
        for title in optional where table.text.split(separator: "\n").contains(where: { $0.count > width ?? .max }) {
            if let column = table.rows[0].firstIndex(of: title) {
                table.rows = table.rows.map { Array($0.prefix(column) + $0.dropFirst(column + 1)) }
            }
        }
        return table
    }

    /// The columns that a narrow list of runs gives up; a run's id begins with its start.
    package static let optionalRunColumns = ["STARTED", "REQUESTED BY", "TOOK", "CLUSTER"]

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
