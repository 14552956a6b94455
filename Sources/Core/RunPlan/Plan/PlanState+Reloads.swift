// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension PlanState {
    private static let reloadWords: Set<Substring> = ["reload", "force-reload", "reload-or-restart", "-HUP", "HUP"]

    /// Whether its command makes a running service read its files again: a restart, a reload or a SIGHUP.
    package var reloads: Bool {
        guard case .run(let action) = self.action, action.file == nil, action.effect.isMutating else {
            return false
        }
        let texts: [String] =
            switch action.command {
            case .service(_, let verb): [verb.rawValue]
            case .command(let words): words.map(\.text)
            case .script(let text, _): [text]
            }
        return action.fullEffect == .restarts
            || texts.contains { $0.split { $0.isWhitespace || $0 == ";" }.contains(where: Self.reloadWords.contains) }
    }

    /// Whether it starts, drains or returns a node, which is as safe outside a stop or a drain as inside.
    package var isSafeInService: Bool {
        self.action.effect == .starts || self.drains != nil || self.returns != nil
    }
}
