// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Parses the payloads that monitoring systems post to webhooks.
extension AlertReader {
    /// The fields by which a path can name an element of a list, as in `Dimensions.InstanceId.value`.
    private static let elementNames = ["name", "tag", "key"]

    /// Parses a webhook body for the triggers of `runbooks`.
    ///
    /// The fields that they read become labels, and only those can cause a refusal. The other top-level strings, numbers and
    /// Booleans are kept as far as the limits allow. Other nested fields are not, because senders include passwords in them.
    ///
    /// Deliveries with the same `identifier` are duplicates.
    package static func webhook(
        _ name: String,
        _ body: [UInt8],
        identifier: String,
        for runbooks: [WatchedRunbook] = []
    ) throws(Refusal) -> Alert {
        let read = Set(runbooks.flatMap { $0.labelNames(ofWebhook: name) })
        let fields = self.fields(of: try self.object(body), at: read.union(WebhookFields.nestedPaths))
        var labels: [String: String] = [:]
        for path in read.sorted() {
            labels[path] = fields[path]?.scalarText
            guard labels[path] != nil || fields[path]?.isString != true else {
                throw Refusal("the body: the field '\(path.prefix(60))' is not a valid JSON string")
            }
        }
        let triggers = runbooks.flatMap { $0.plan.alerts ?? [] }.filter { $0.kind == .webhook && $0.name == name }
        for path in Set(triggers.flatMap(\.parameters).map(\.value)) {
            if let text = fields[path]?.structuredText {
                labels[path + Alert.structuredSuffix] = text
            }
        }
        try self.check(labels, "the body")
        var unread = fields.filter { !read.contains($0.key) }.compactMapValues(\.scalarText)
        let status = fields["status"]?.scalarText
        let isExplicit = status == "firing" || status == "resolved"
        if isExplicit {
            unread["status"] = nil
        }
        let known = unread.filter { WebhookFields.isKnown($0.key) }
        let marker = isExplicit ? nil : WebhookFields.recoveryLabel(among: known.merging(labels) { $1 })
        self.fill(&labels, from: known)
        self.fill(&labels, from: unread)
        let isFiring = isExplicit ? status == "firing" : marker == nil
        var alert = Alert(kind: .webhook, name: name, labels: labels, isFiring: isFiring, began: identifier)
        alert.recoveryLabel = marker
        return alert.classified(by: triggers)
    }

    private static func object(_ body: [UInt8]) throws(Refusal) -> JSONSlice {
        let json: JSONSlice
        do throws(JSONError) {
            json = try self.slice(body.isEmpty ? Array("{}".utf8) : body)
        } catch {
            throw Refusal("cannot read the body: \(error)")
        }
        guard json.members != nil else {
            throw Refusal("the body is \(json.shallow.kindName), not an object")
        }
        return json
    }

    private static func slice(_ bytes: [UInt8]) throws(JSONError) -> JSONSlice {
        let limits = JSONLimits(bytes: self.messageBytes, depth: self.depthLimit)
        return try JSONSlice(validating: bytes, limits: limits, isLenient: true)
    }

    /// Returns the top-level fields, and the nested ones at `paths`; of two fields with the same path, the last counts.
    ///
    /// A path may lead into a string that holds JSON, which is how Amazon SNS wraps an alarm. Names may contain dots.
    private static func fields(of object: JSONSlice, at paths: Set<String>) -> [String: JSONSlice] {
        var parents: Set<String> = []
        for path in paths {
            for index in path.indices where path[index] == "." {
                parents.insert(String(path[..<index]))
            }
        }
        var (top, nested) = ([String: JSONSlice](), [String: JSONSlice]())
        func visit(_ value: JSONSlice, at path: String, depth: Int) {
            if paths.contains(path) {
                nested[path] = value
            }
            guard depth < Self.depthLimit, parents.contains(path) else {
                return
            }
            let container = value.shallow.stringValue.flatMap { try? Self.slice(Array($0.utf8)) } ?? value
            var members = container.members
            while let member = members?.next() {
                visit(member.value, at: "\(path).\(member.name)", depth: depth + 1)
            }
            var (elements, index) = (container.elements, 0)
            while let element = elements?.next()?.value {
                visit(element, at: "\(path).\(index)", depth: depth + 1)
                let names = element.members(named: Self.elementNames)
                if let name = Self.elementNames.compactMap({ names[$0]?.scalarText }).first, Int(name) == nil {
                    visit(element, at: "\(path).\(name)", depth: depth + 1)
                }
                index += 1
            }
        }
        var members = object.members
        while let member = members?.next() {
            top[member.name] = member.value
            visit(member.value, at: member.name, depth: 1)
        }
        return top.merging(nested) { own, _ in own }
    }

    /// Adds the fields that fit the limits of an alert, in the order of their names.
    private static func fill(_ labels: inout [String: String], from fields: [String: String]) {
        var total = labels.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        for (name, value) in fields.sorted(by: { $0.key < $1.key }) where labels.count < self.labelLimit {
            let bytes = name.utf8.count + value.utf8.count
            if labels[name] == nil, bytes <= self.labelBytes, total + bytes <= self.allLabelBytes,
                !name.utf8.contains(0), !value.utf8.contains(0)
            {
                labels[name] = value
                total += bytes
            }
        }
    }
}
