// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Reports a `validate` that cannot see the new file.
enum FileRules {
    static func check(_ act: RuleRegion.Action) -> [Diagnostic] {
        guard let validation = act.syntax.file?.validation, !validation.text.holds("CANDIDATE") else {
            return []
        }
        let command = validation.text.holds("%s") ? validation.text : "PROGRAM %s"
        let line = command.replacing("'%s'", with: "%s").replacing("\"%s\"", with: "%s").replacing(
            "%s",
            with: "\"$CANDIDATE\""
        )
        return [
            .waivableError(
                Diagnostic.Code(419),
                "'validate' does not name $CANDIDATE, so it cannot see the new file",
                at: validation.span,
                help:
                    "write 'validate: \(line)'; if the program checks only installed files, run it in the next step and add 'on_failure: undo'"
            )
        ]
    }
}
