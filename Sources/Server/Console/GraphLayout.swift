// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI

/// Lays out a state machine as a column of steps, with jumps in lanes to its right.
///
/// All jumps to one step share a lane, which keeps the graph narrow enough for a phone.
struct GraphLayout {
    private static let rowHeight = 38
    private static let boxHeight = 26
    private static let boxWidth = 300
    private static let indent = 14
    private static let laneWidth = 8
    /// The number of characters of a name and its label that fit into a box.
    private static let lineLength = 40

    private let graph: StepGraph
    /// The state of each step that a run has entered.
    private let states: [String: String]
    private var tops: [String: Int] = [:]
    private var headings: [Fields] = []
    private var height = 2

    init(_ graph: StepGraph, states: [String: String] = [:]) {
        self.graph = graph
        self.states = states
        var section = graph.nodes.first?.section
        for node in graph.nodes {
            if node.section != section {
                section = node.section
                self.headings.append(["text": node.section, "y": self.height + 16])
                self.height += Self.boxHeight
            }
            self.tops[node.id] = self.height
            self.height += Self.rowHeight
        }
    }

    var fields: Fields {
        let (edges, lanes) = self.edges
        return [
            "width": Self.boxWidth + (lanes + 2) * Self.laneWidth, "height": self.height, "headings": self.headings,
            "edges": edges, "nodes": self.graph.nodes.map(self.box),
        ]
    }

    private func left(of node: GraphNode) -> Int {
        1 + min(node.depth, 4) * Self.indent
    }

    private func box(_ node: GraphNode) -> Fields {
        let (x, y, state) = (self.left(of: node), self.tops[node.id] ?? 0, self.states[node.id])
        let label = state?.hasPrefix("waiting_for_") == true ? "waiting" : state?.replacing("_", with: " ") ?? node.kind
        let room = max(8, Self.lineLength - label.count - node.depth * 2)
        return [
            "x": x, "y": y, "width": Self.boxWidth - x, "height": Self.boxHeight, "textX": x + 8, "textY": y + 17,
            "labelX": Self.boxWidth - 8, "radius": node.kind == "end" ? Self.boxHeight / 2 : 4,
            "name": node.name.count > room ? String(node.name.prefix(room - 1)) + "…" : node.name, "label": label,
            "title": node.title.map { "\(node.name): \($0)" } ?? node.name, "isMutating": node.isMutating,
            "state": state.map(Fields.state),
            "isCurrent": ["running", "paused", "waiting_for_approval", "waiting_for_answer", "in_doubt"].contains(
                state
            ),
        ]
    }

    private var edges: (paths: [Fields], lanes: Int) {
        var paths: [Fields] = []
        var jumps: [Int: [(from: Int, edge: GraphEdge)]] = [:]
        let lefts = Dictionary(self.graph.nodes.map { ($0.id, self.left(of: $0)) }) { $1 }
        func add(_ path: String, _ edge: GraphEdge) {
            let label = edge.label.isEmpty ? "" : ": \(edge.label)"
            paths.append(["path": path, "isFailure": edge.isFailure, "title": "\(edge.from) → \(edge.to)\(label)"])
        }
        for edge in self.graph.edges {
            guard let from = self.tops[edge.from], let to = self.tops[edge.to] else {
                continue
            }
            if to == from + Self.rowHeight {
                let x = max(lefts[edge.from] ?? 0, lefts[edge.to] ?? 0) + (edge.isFailure ? 44 : 20)
                add("M\(x) \(from + Self.boxHeight)V\(to)m-3 -5l3 5l3 -5", edge)
            } else {
                jumps[to, default: []].append((from, edge))
            }
        }
        // Short jumps take the inner lanes, so that few lines cross.
        var spans: [(to: Int, range: ClosedRange<Int>)] = jumps.map { to, sources in
            let ends = sources.map(\.from) + [to]
            return (to, (ends.min() ?? to)...(ends.max() ?? to))
        }
        spans.sort { ($0.range.count, $0.to) < ($1.range.count, $1.to) }
        var lanes: [[ClosedRange<Int>]] = []
        for (to, range) in spans {
            let lane = lanes.firstIndex { !$0.contains(where: range.overlaps) } ?? lanes.count
            lanes += lane == lanes.count ? [[]] : []
            lanes[lane].append(range)
            let x = Self.boxWidth + (lane + 2) * Self.laneWidth - 4
            for (from, edge) in jumps[to] ?? [] {
                add(
                    "M\(Self.boxWidth) \(from + (edge.isFailure ? 21 : 17))H\(x)V\(to + 8)H\(Self.boxWidth)m5 -3l-5 3l5 3",
                    edge
                )
            }
        }
        return (paths, lanes.count)
    }
}
