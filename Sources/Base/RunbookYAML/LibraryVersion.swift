// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibYAML

extension YAMLDocument {
    /// The version of the loaded libyaml.
    package static var libraryVersion: String? {
        unsafe yaml_get_version_string().map { unsafe String(cString: $0) }
    }
}
