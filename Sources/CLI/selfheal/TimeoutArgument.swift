// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import RunVocabulary

/// The value of a `--timeout` flag: a duration such as `90s`, or a number of seconds.
struct TimeoutArgument: ExpressibleByArgument {
    private let text: String
    private let parsed: Milliseconds?

    /// Accepts any text, so that ``validate(atMost:)`` can say what is expected.
    init(argument: String) {
        self.text = argument
        self.parsed = Milliseconds(text: argument) ?? Milliseconds(text: argument + "s")
    }

    var length: Milliseconds {
        self.parsed ?? .zero
    }

    var defaultValueDescription: String {
        self.length.description
    }

    func validate(atMost limit: Milliseconds) throws {
        guard self.length > .zero, self.length <= limit else {
            throw ValidationError(
                "--timeout must be a duration above zero and up to \(limit), such as 30s, or a number of seconds; got '\(self.text)'"
            )
        }
    }
}
