// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunbookSource
import RunbookYAML

/// Reads the entries of `services`.
extension ConfigurationReader {
    /// `zookeeper: { start: [systemctl, start, zookeeper] }`, `kafka: systemctl` or `kafka: { systemctl: kafka.service }`.
    func service(name: Spanned<String>, node: YAMLNode) -> Service? {
        guard self.name(name, "service") != nil else {
            return nil
        }
        if node.scalar != nil {
            return self.serviceByWord(name.value, node)
        }
        let help =
            "write 'systemctl', { docker: NAME }, { podman: NAME }, or a command for each of start, stop, restart, status"
        let what = "service '\(name.value)'"
        guard var reader = MappingReader(node, what: what, keys: .service, sink: self.sink, help: help) else {
            return nil
        }
        defer { reader.finish() }
        var service = Service(name: name.value, commands: [:])
        if let driver = self.driver(&reader) {
            service = Service(name: name.value, driver: driver)
        }
        service.usesSudo = reader.bool("sudo")?.value
        for verb in Self.verbs + [Service.logsKey] {
            if let words = self.command(verb, &reader) {
                service.commands[verb] = words
            }
        }
        return service
    }

    private static let verbs = ServiceVerb.allCases.map(\.rawValue)

    /// The built-in service managers.
    private enum ServiceWord: String, CaseIterable {
        case systemctl
    }

    private func serviceByWord(_ name: String, _ node: YAMLNode) -> Service? {
        guard let reader = MappingReader.forTexts(self.sink, at: node.span),
            reader.word(node, name, ServiceWord.self) != nil
        else {
            return nil
        }
        return Service(name: name, driver: .systemd(unit: name))
    }

    private func driver(_ reader: inout MappingReader) -> ServiceDriver? {
        guard let (pair, second) = reader.choice(of: ["systemctl", "docker", "podman"]) else {
            return nil
        }
        if let second {
            self.sink.report(.sameMeaning(second.key.text, pair.key.text, at: second.key.span, first: pair.key.span))
        }
        let engine = ContainerEngine(rawValue: pair.key.text)
        guard
            let name = reader.text(pair.key.text).flatMap({
                self.name($0, engine == nil ? "systemd unit" : "container")
            })
        else {
            return nil
        }
        return engine.map { .container(engine: $0, name: name.value) } ?? .systemd(unit: name.value)
    }

    func command(_ verb: String, _ reader: inout MappingReader) -> [String]? {
        guard let node = reader.take(verb) else {
            return nil
        }
        guard case .sequence(let elements) = node.kind else {
            let help = "write [systemctl, \(verb), kafka]; each word is passed unchanged, without a shell"
            self.sink.report(.wrongShape(verb, needed: "a list of words", shape: .list, found: node, help: help))
            return nil
        }
        if elements.isEmpty {
            self.sink.report(.emptyCommand(verb, at: node.span))
        }
        return elements.compactMap { reader.text($0, verb)?.value }
    }
}
