// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Recognizes a `pkill` or `killall` that selects processes only by their user or terminal.
enum SessionKill {
    /// Accounts that commonly run a service of another name, and the ways to write the current user.
    private static let serviceUsers: Set<String> = [
        "root", "daemon", "nobody", "www", "www-data", "wwwrun", "http", "httpd", "apache", "nginx", "haproxy", "bind",
        "named", "mysql", "postgres", "redis", "mongod", "mongodb", "rabbitmq", "elasticsearch", "tomcat", "kafka",
        "cp-kafka", "zookeeper", "$USER", "${USER}", "$LOGNAME", "${LOGNAME}", "$UID", "$EUID",
    ]
    private static let firstLoginID = 1_000

    /// Returns the users and terminals, or `nil` if the command selects by anything else, or names a service's user.
    static func owners(_ program: String, _ arguments: [String]) -> [String]? {
        guard program == "pkill" || program == "killall" else {
            return nil
        }
        let selectors = program == "pkill" ? ["-u", "-U", "--euid", "--uid", "-t", "--terminal"] : ["-u", "--user"]
        var rest = arguments[...]
        var owners: [String] = []
        while let word = rest.popFirst() {
            if selectors.contains(word), let value = rest.popFirst() {
                owners += value.split(separator: ",").map(String.init)
            } else if let selector = selectors.first(where: { word.hasPrefix($0 + "=") }) {
                owners += word.dropFirst(selector.count + 1).split(separator: ",").map(String.init)
            } else if word == "--signal" || word == "-s" && program == "killall" {
                rest = rest.dropFirst()
            } else if !self.selectsNothing(word) {
                return nil
            }
        }
        return owners.isEmpty || owners.contains(where: self.mayRunService) ? nil : owners
    }

    /// Whether a word is a signal, or an option that only changes what the program prints or waits for.
    private static func selectsNothing(_ word: String) -> Bool {
        let name = word.dropFirst()
        let isSignal = name.allSatisfy(\.isNumber) || name.count > 2 && name.allSatisfy(\.isUppercase)
        return word.hasPrefix("-") && isSignal || word.hasPrefix("--signal=")
            || ["-e", "--echo", "--quiet", "--wait"].contains(word)
    }

    private static func mayRunService(_ user: String) -> Bool {
        self.serviceUsers.contains(user) || user.contains("`") || user.contains("$(")
            || Int(user).map { $0 < self.firstLoginID } == true
    }
}
