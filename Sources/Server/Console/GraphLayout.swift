// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI

/// Lays out a state machine as a column of steps, with jumps in lanes to its right.
///
/// All jumps to one step share a lane, which keeps the graph narrow enough for a phone.
struct GraphLayout {
    private static let rowHeight = 38
    private static let boxHeight = 26
    private static let boxWidth = 340
    private static let indent = 14
    private static let laneWidth = 8
    /// The number of characters of a name and its label that fit into a box.
    private static let lineLength = 49

    private let graph: StepGraph
    /// The state of each step that a run has entered.
    private let states: [String: String]
    /// The latest iteration of each loop.
    private let iterations: [String: String]
    private var tops: [String: Int] = [:]
    private var headings: [Fields] = []
    private var height = 2
    /// The position of each step in the column.
    private var rows: [String: Int] = [:]

    init(_ graph: StepGraph, states: [String: String] = [:], iterations: [String: String] = [:]) {
        self.graph = graph
        self.iterations = iterations
        var phases: [String] = []
        self.states = states
        var section = graph.nodes.first?.section
        for node in graph.nodes {
            if node.section != section {
                section = node.section
                self.headings.append(["text": node.section, "x": 1, "y": self.height + 16])
                self.height += Self.boxHeight
            }
            if let own = node.phases, !phases.starts(with: own) {
                let text = Self.shortened(own.joined(separator: " › "), to: Self.lineLength - 8)
                self.headings.append([
                    "text": text, "x": self.left(of: node) + 24, "y": self.height + 14, "isPhase": true,
                ])
                self.height += Self.boxHeight - 4
            }
            phases = node.phases ?? []
            self.rows[node.id] = self.rows.count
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

    private static func shortened(_ text: String, to length: Int) -> String {
        text.count > length ? text.prefix(length - 1) + "…" : text
    }

    private func left(of node: GraphNode) -> Int {
        1 + min(node.depth, 4) * Self.indent
    }

    private func box(_ node: GraphNode) -> Fields {
        let (x, y, state) = (self.left(of: node), self.tops[node.id] ?? 0, self.states[node.id])
        let name = node.title ?? node.name
        let escalates = node.remarks?.contains { $0.firstRange(of: "escalates") != nil } ?? false
        let word = state?.hasPrefix("waiting_for_") == true ? "waiting" : state?.replacing("_", with: " ") ?? node.kind
        let label =
            self.iterations[node.id].map { Self.shortened($0, to: 24) } ?? word
            + (escalates && state == nil ? " ↗" : "")
        let room = max(8, Self.lineLength - label.count - node.depth * 2 - (node.isMutating ? 5 : 0))
        return [
            "x": x, "y": y, "width": Self.boxWidth - x, "height": Self.boxHeight, "textX": x + 8, "textY": y + 17,
            "labelX": Self.boxWidth - 8, "radius": node.kind == "end" ? Self.boxHeight / 2 : 4,
            "name": Self.shortened(name, to: room), "label": label,
            "title": ([node.title.map { "\(node.name): \($0)" } ?? node.name] + (node.remarks ?? [])).joined(
                separator: "\n"
            ), "isMutating": node.isMutating,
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
        func add(_ path: String, _ edge: GraphEdge, x: Int, y: Int) {
            let answer: Fields? = ["yes", "no"].contains(edge.label) ? ["text": edge.label, "x": x, "y": y] : nil
            let label = edge.label.isEmpty ? "" : ": \(edge.label)"
            paths.append([
                "path": path, "isFailure": edge.isFailure, "answer": answer,
                "title": "\(edge.from) → \(edge.to)\(label)",
            ])
        }
        for edge in self.graph.edges {
            guard let from = self.tops[edge.from], let to = self.tops[edge.to] else {
                continue
            }
            if self.rows[edge.to] == self.rows[edge.from].map({ $0 + 1 }) {
                // Headings begin to the right of these arrows.
                let x = max(lefts[edge.from] ?? 0, lefts[edge.to] ?? 0) + (edge.isFailure ? 6 : 14)
                add("M\(x) \(from + Self.boxHeight)V\(to)m-3 -5l3 5l3 -5", edge, x: x + 6, y: from + Self.boxHeight + 9)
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
                    edge,
                    x: Self.boxWidth - 18,
                    y: from + Self.boxHeight + 9
                )
            }
        }
        return (paths, lanes.count)
    }
}
