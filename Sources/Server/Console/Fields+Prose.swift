// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI

extension Fields {
    /// The `paragraphs` of the template `description`, for a text that an author wrote.
    static func prose(_ text: String?) -> [Fields] {
        self.prose(parts: [MessagePart(text: text ?? "", isLiteral: true)])
    }

    /// The same for a message with values in it.
    static func prose(parts: [MessagePart]) -> [Fields] {
        Prose(parts).blocks.map { block -> Fields in
            let first: Int? = if case .numbers(let first) = block.kind { first } else { nil }
            let items = block.items.map { pieces -> Fields in ["pieces": pieces.map { Fields($0) }] }
            return [
                "isParagraph": block.kind == .paragraph, "hasBullets": block.kind == .bullets, "start": first,
                "items": items,
            ]
        }
    }

    private init(_ piece: Prose.Piece) {
        switch piece {
        case .text(let words): self = ["words": words, "link": nil, "isCode": false]
        case .code(let words): self = ["words": words, "link": nil, "isCode": true]
        case .link(let words, let address): self = ["words": words, "link": address, "isCode": false]
        }
    }
}
