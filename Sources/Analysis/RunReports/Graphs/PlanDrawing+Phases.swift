// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension PlanDrawing.Box {
    /// The same box with a nested box for each phase, for renderers that have clusters.
    var withPhases: PlanDrawing.Box {
        var box = self
        box.boxes = self.boxes.map(\.withPhases)
        return box.grouped(atDepth: 0)
    }

    private func grouped(atDepth depth: Int) -> PlanDrawing.Box {
        var box = self
        box.nodes = self.nodes.filter { $0.phases.count <= depth }
        box.boxes = self.boxes.filter { $0.phases.count <= depth }
        var seen: Set<String> = []
        for title in self.nodes.compactMap({ $0.phases.dropFirst(depth).first }) where seen.insert(title).inserted {
            var phase = PlanDrawing.Box(id: "\(self.id)_Phase\(seen.count)", title: title)
            phase.nodes = self.nodes.filter { $0.phases.dropFirst(depth).first == title }
            phase.boxes = self.boxes.filter { $0.phases.dropFirst(depth).first == title }
            box.boxes.append(phase.grouped(atDepth: depth + 1))
        }
        return box
    }
}
