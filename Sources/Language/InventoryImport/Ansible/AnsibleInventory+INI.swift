// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Reads the INI format.
extension AnsibleInventory {
    private enum Section: String {
        case hosts
        case children
        case vars
    }

    mutating func readINI(_ source: SourceText) throws(ImportFailure) {
        var (group, section) = ("ungrouped", Section.hosts)
        try self.declare(group: group, at: source.whole)
        for (place, line) in source.lines {
            if let header = try Self.header(line, at: place) {
                (group, section) = header
                try self.declare(group: group, at: place)
                continue
            }
            switch section {
            case .hosts: try self.readHost(line, of: group, at: place)
            case .vars: self.readVariable(line, of: group, at: place)
            case .children:
                guard let words = Self.words(line), words.count == 1, !words[0].contains("=") else {
                    self.result.omit("the line", at: place, because: "expected the name of one group")
                    continue
                }
                try self.declare(group: words[0], under: group, at: place)
            }
        }
    }

    /// Returns `nil` for a line that is not a section header.
    ///
    /// A broken header is fatal, because the hosts below it would get the roles of the previous group.
    private static func header(_ line: Substring, at place: SourceLine) throws(ImportFailure) -> (String, Section)? {
        guard line.hasPrefix("[") else {
            return nil
        }
        let failure = ImportFailure("expected [GROUP], [GROUP:children] or [GROUP:vars]", at: place)
        guard let close = line.firstIndex(of: "]") else {
            throw failure
        }
        let inner = line[..<close].dropFirst()
        let parts = inner.split(separator: ":", omittingEmptySubsequences: false).map { String($0.trimmed) }
        let after = line[close...].dropFirst()
        guard after.trimmed.first.map({ $0 == "#" || $0 == ";" }) ?? true else {
            // A host can begin with a range or an IPv6 address.
            if parts.count > 1, Section(rawValue: parts[1]) == nil {
                return nil
            }
            throw failure
        }
        guard parts.count <= 2, !parts[0].isEmpty, !parts[0].contains(where: \.isWhitespace),
            let section = parts.count == 2 ? Section(rawValue: parts[1]) : .hosts
        else {
            throw failure
        }
        return (parts[0], section)
    }

    /// Returns the words before a comment, which starts with `#` or `;`.
    private static func words(_ line: Substring) -> [String]? {
        let comment = [" ;", "\t;"].compactMap { line.firstRange(of: $0)?.lowerBound }.min()
        return comment.flatMap { line[..<$0].words } ?? line.words
    }

    private mutating func readHost(_ line: Substring, of group: String, at place: SourceLine) throws(ImportFailure) {
        guard let words = Self.words(line), let pattern = words.first, !pattern.contains("="),
            case let variables = words.dropFirst().compactMap({ Self.assignment($0[...], at: place) }),
            variables.count == words.count - 1
        else {
            // The words of an unquoted password would look like further variables, so none of them is used.
            let reason = "expected 'HOST name=value …', with closed quotes around values that have spaces"
            return self.result.omit("the line", at: place, because: reason)
        }
        try self.add(hosts: pattern, to: group, variables, at: place)
    }

    private mutating func readVariable(_ line: Substring, of group: String, at place: SourceLine) {
        guard var variable = Self.assignment(line, at: place), let value = variable.value else {
            return self.result.omit("the line", at: place, because: "expected 'name=value'")
        }
        if value.hasPrefix("[") || value.hasPrefix("{") && !value.hasPrefix("{{") {
            variable.value = nil
        } else if let words = Self.words(value[...]), words.count == 1 {
            variable.value = words[0]
        }
        self.groups[group]?.variables.append(variable)
    }

    private static func assignment(_ text: Substring, at place: SourceLine) -> AnsibleVariable? {
        guard let equals = text.firstIndex(of: "="), equals != text.startIndex else {
            return nil
        }
        let value = String(text[equals...].dropFirst().trimmed)
        return AnsibleVariable(name: String(text[..<equals].trimmed), value: value, place: place)
    }
}
