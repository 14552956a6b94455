// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService

/// The incident report of a run.
extension Console {
    func reportPage(_ visit: Visit) async throws -> HTTPAnswer {
        let id = visit[path: "run"]
        let report = try await self.control.read(.runReport(run: id, isJSON: false), as: visit.principal)
        guard visit[query: "format"] != "markdown" else {
            return HTTPAnswer(200, report.text + "\n", contentType: "text/plain; charset=utf-8")
        }
        let fields: Fields = [
            "isRuns": true, "id": id, "address": "runs/\(id.percentEncoded)", "problem": report.problem,
            "blocks": ReportBlock.all(in: report.text).map { Self.fields(ofBlock: $0) },
        ]
        return visit.page("report", title: "Report on \(id)", fields)
    }

    private static func fields(ofBlock block: ReportBlock) -> Fields {
        func text(_ pieces: [ReportBlock.Piece]) -> Fields {
            let all = pieces.map { piece -> Fields in
                ["words": piece.text, "isStrong": piece.isStrong, "isCode": piece.isCode]
            }
            return ["pieces": all]
        }
        switch block {
        case .heading(let level, let pieces): return level == 1 ? ["headline": text(pieces)] : ["section": text(pieces)]
        case .paragraph(let pieces): return ["paragraph": text(pieces)]
        case .prompt(let pieces): return ["prompt": text(pieces)]
        case .list(let items): return ["isList": true, "items": items.map(text)]
        case .table(let head, let rows):
            let body = rows.map { cells -> Fields in ["cells": cells.map(text)] }
            return ["isTable": true, "head": head.map(text), "rows": body]
        case .preformatted(let lines): return ["preformatted": lines]
        }
    }
}
