// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension CELStandardFunction {
    static let json: [CELStandardFunction] = [
        CELStandardFunction([.function("fromJSON", [.string], .dyn)]) { arguments, cost throws(CELEvaluationError) in
            guard case .string(let text) = arguments[0] else {
                return nil
            }
            // A value takes at least two bytes.
            try cost.spend(text.utf8.count / 2)
            do throws(JSONError) {
                return CELValue(try JSON(parsing: text))
            } catch {
                throw CELEvaluationError(.invalidArgument, "'fromJSON' found \(error)")
            }
        },
        CELStandardFunction([.function("toJSON", [.parameter("T")], .string)]) {
            arguments,
            cost throws(CELEvaluationError) in
            if let part = arguments[0].opaquePart {
                return part
            }
            return .string(try arguments[0].json(&cost).text)
        },
    ]
}

extension CELValue {
    /// An opaque value inside this one, which makes its JSON text opaque too.
    fileprivate var opaquePart: CELValue? {
        switch self {
        case .list(let elements): elements.compactMap(\.opaquePart).first
        case .map(let map): map.entries.compactMap(\.value.opaquePart).first
        default: self.term == nil ? nil : self
        }
    }
}
