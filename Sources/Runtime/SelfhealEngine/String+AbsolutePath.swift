// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

extension String {
    /// The absolute path without `..`, for processes with another working directory.
    package var absolutePath: String {
        guard !self.hasPrefix("/"), let directory = getcwd(nil, 0) else {
            return self.resolvingParents
        }
        defer { free(directory) }
        return "\(String(cString: directory))/\(self)".resolvingParents
    }

    /// The absolute path with each `..` resolved as the kernel does, after the link before it.
    private var resolvingParents: String {
        guard self.split(separator: "/").contains("..") else {
            return self
        }
        var names: [Substring] = []
        for name in self.split(separator: "/") where name != "." {
            guard name == ".." else {
                names.append(name)
                continue
            }
            if let real = realpath("/" + names.joined(separator: "/"), nil) {
                names = String(cString: real).split(separator: "/")
                free(real)
            }
            _ = names.popLast()
        }
        return "/" + names.joined(separator: "/")
    }
}
