// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

extension String {
    /// The absolute path, for processes with another working directory.
    package var absolutePath: String {
        guard !self.hasPrefix("/"), let folder = getcwd(nil, 0) else {
            return self
        }
        defer { free(folder) }
        return "\(String(cString: folder))/\(self)"
    }
}
