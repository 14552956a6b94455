// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

extension String {
    /// The absolute path, for processes with another working directory.
    package var absolutePath: String {
        guard !self.hasPrefix("/"), let directory = getcwd(nil, 0) else {
            return self
        }
        defer { free(directory) }
        return "\(String(cString: directory))/\(self)"
    }
}
