// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Failover
import RunVocabulary
import Synchronization

/// The failover's lock and keys in Consul or etcd.
///
/// The lock is a key whose value is its holder. It has no lease, so it outlives a crash of the engine, and a paused
/// engine cannot lose it unnoticed. The index at which it was written is the fencing token. Each write is one
/// transaction that the coordinator rejects if the lock or the key has changed since it was read.
struct Coordinator {
    struct Entry {
        let value: String
        let index: Int64
    }

    /// The member that answered last, so that a dead one does not delay every request.
    final class Member: Sendable {
        let index = Atomic(0)
    }

    private enum Decision {
        case keep
        case write(String)
        case delete
    }

    private static let attemptLimit = 4
    private static let pause = Duration.milliseconds(300)

    let site: FailoverSite

    private var settings: FailoverSettings { self.site.settings }
    private var member: Int { self.site.context.member.index.load(ordering: .relaxed) }
    private var url: String { self.settings.urls[self.member] }

    // MARK: Reading

    func read(_ key: String) async throws(FailoverProblem) -> Entry? {
        guard let service = self.settings.service else {
            throw FailoverProblem(
                "no coordinator is configured; set multi_datacenter.coordination.coordination_service to consul or etcd"
            )
        }
        var reason = ""
        let end = ContinuousClock.now + self.site.patience
        for attempt in 1... {
            let start = ContinuousClock.now
            let (urls, first) = (self.settings.urls, self.member)
            for index in urls.indices.map({ ($0 + first) % urls.count }) {
                do throws(FailoverProblem) {
                    let url = urls[index]
                    let entry =
                        try await service == .consul ? self.readConsul(key, at: url) : self.readEtcd(key, at: url)
                    self.site.context.member.index.store(index, ordering: .relaxed)
                    return entry
                } catch {
                    reason = error.message
                }
            }
            // An election ends soon, but a timeout has already used up the patience.
            guard attempt < Self.attemptLimit && ContinuousClock.now - start < .seconds(2) || .now < end,
                (try? await Task.sleep(for: Self.pause)) != nil
            else {
                break
            }
        }
        let urls = self.settings.urls.joined(separator: ", ")
        throw FailoverProblem("\(service.rawValue) at \(urls) cannot be read: \(reason)")
    }

    private func path(_ key: String) -> String { "\(self.settings.prefix)/\(key)" }

    private func readConsul(_ key: String, at url: String) async throws(FailoverProblem) -> Entry? {
        let response = try await self.site.send("GET", "\(url)/v1/kv/\(self.path(key))?consistent")
        // Status 404 means that there is no such key, but only if it comes from Consul's key-value store.
        if response.status == 404, response.headers.contains(where: { $0.name.lowercased() == "x-consul-index" }) {
            return nil
        }
        guard response.status == 200, let entry = response.json?[0], let index = entry["ModifyIndex"]?.intValue else {
            throw FailoverProblem(response.summary)
        }
        return Entry(value: Self.decoded(entry["Value"]), index: index)
    }

    private func readEtcd(_ key: String, at url: String) async throws(FailoverProblem) -> Entry? {
        let body: JSON = ["key": Self.encoded(self.path(key))]
        let response = try await self.site.send("POST", "\(url)/v3/kv/range", body)
        // etcd omits empty values and lists, but always sends a revision.
        guard response.status == 200, let json = response.json, json["header"]?["revision"] != nil else {
            throw FailoverProblem(response.summary)
        }
        return json["kvs"]?[0].map {
            Entry(value: Self.decoded($0["value"]), index: $0["mod_revision"]?.stringValue.flatMap { Int64($0) } ?? 0)
        }
    }

    private static func encoded(_ text: String) -> JSON { .string(Base64.text(Array(text.utf8))) }

    private static func decoded(_ value: JSON?) -> String {
        String(decoding: value?.stringValue.flatMap { Base64.bytes($0) } ?? [], as: UTF8.self)
    }

    /// Returns the datacenter that a key names, or `nil` if the key does not exist.
    func datacenter(in key: String) async throws(FailoverProblem) -> String? {
        try self.datacenter(in: await self.read(key), key)
    }

    private func datacenter(in entry: Entry?, _ key: String) throws(FailoverProblem) -> String? {
        guard let entry else {
            return nil
        }
        guard let name = (try? JSON(parsing: entry.value))?["datacenter"]?.stringValue else {
            throw FailoverProblem("the key \(self.path(key)) must be a JSON object with a datacenter")
        }
        return name.printable
    }

    /// Returns the key of a record about a cluster, whose name may have characters that a URL cannot.
    static func key(_ kind: String, of cluster: String) -> String {
        "\(kind)/" + cluster.map { $0.isASCII && ($0.isLetter || $0.isNumber || "_-".contains($0)) ? $0 : "_" }
    }

    func value<Value: Decodable>(_ key: String) async throws(FailoverProblem) -> Value? {
        guard let entry = try await self.read(key) else {
            return nil
        }
        guard let value = try? JSONDecoding.decode(Value.self, from: JSON(parsing: entry.value)) else {
            throw FailoverProblem("the key \(self.path(key)) is damaged; restore or delete it")
        }
        return value
    }

    func handover(to cluster: String) async throws(FailoverProblem) -> Handover? {
        try await self.value(Self.key("handover", of: cluster))
    }

    // MARK: The lock

    /// Returns the fencing token, and fails unless `holder` has the lock.
    @discardableResult
    func token(of holder: String) async throws(FailoverProblem) -> Int64 {
        try Self.token(of: holder, in: await self.read("lock"))
    }

    private static func token(of holder: String, in lock: Entry?) throws(FailoverProblem) -> Int64 {
        guard let lock, lock.value == holder else {
            let state = lock.map { "it is held by \($0.value.printable)" } ?? "it is free"
            throw FailoverProblem("\(holder) does not hold the failover lock: \(state)")
        }
        return lock.index
    }

    func lock(for holder: String, whileActive datacenter: String) async throws(FailoverProblem) {
        try await self.update("lock", guardedBy: "active") { lock, active throws(FailoverProblem) in
            guard lock == nil else {
                _ = try Self.token(of: holder, in: lock)
                return .keep
            }
            // Without this check, a second engine would repeat a failover that the first one has completed.
            if let name = try self.datacenter(in: active, "active"), name != datacenter {
                throw FailoverProblem(
                    "\(datacenter) is not the active datacenter; \(self.path("active")) names \(name)"
                )
            }
            return .write(holder)
        }
    }

    func unlock(for holder: String) async throws(FailoverProblem) {
        try await self.update("lock", guardedBy: "active") { lock, _ in lock?.value == holder ? .delete : .keep }
    }

    /// Writes a key while `holder` has the lock; `value` receives the fencing token.
    func write(_ key: String, as holder: String, _ value: (Int64) -> JSON) async throws(FailoverProblem) {
        try await self.update(key, guardedBy: "lock") { entry, lock throws(FailoverProblem) in
            let text = value(try Self.token(of: holder, in: lock)).text
            return entry?.value == text ? .keep : .write(text)
        }
    }

    // MARK: Writing

    /// Writes a key that no move depends on, or deletes it for `nil`.
    func set(_ key: String, to text: String?) async throws(FailoverProblem) {
        try await self.update(key, guardedBy: "active") { entry, _ in
            entry?.value == text ? .keep : text.map(Decision.write) ?? .delete
        }
    }

    /// Reads both keys and writes the decision.
    ///
    /// After a write that failed or whose response was lost, it reads again.
    private func update(
        _ key: String,
        guardedBy other: String,
        _ decide: (Entry?, Entry?) throws(FailoverProblem) -> Decision
    ) async throws(FailoverProblem) {
        var reason: String?
        for attempt in 1...Self.attemptLimit {
            let entries: [Entry?]
            do throws(FailoverProblem) {
                entries = try await [self.read(key), self.read(other)]
            } catch {
                let doubt = "; the write of \(self.path(key)) may have taken effect"
                throw FailoverProblem(error.message + (reason == nil ? "" : doubt))
            }
            let value: String?
            switch try decide(entries[0], entries[1]) {
            case .keep: return
            case .write(let text): value = text
            case .delete: value = nil
            }
            guard attempt < Self.attemptLimit else {
                break
            }
            reason = await self.transact(
                key,
                value,
                index: entries[0]?.index ?? 0,
                other,
                index: entries[1]?.index ?? 0
            )
            guard reason != nil else {
                return
            }
            try? await Task.sleep(for: Self.pause)
        }
        throw FailoverProblem("\(self.url) did not accept the write of \(self.path(key)): \(reason ?? "")")
    }

    /// Returns `nil` if the write was accepted, and otherwise the reason.
    ///
    /// The index of a key that does not exist is 0.
    private func transact(
        _ key: String,
        _ value: String?,
        index: Int64,
        _ other: String,
        index otherIndex: Int64
    ) async -> String? {
        let (key, other) = (self.path(key), self.path(other))
        do throws(FailoverProblem) {
            guard self.settings.service == .etcd else {
                let check: JSON = [
                    "Verb": otherIndex == 0 ? "check-not-exists" : "check-index", "Key": .string(other),
                    "Index": .int(otherIndex),
                ]
                let change: JSON = [
                    "Verb": value == nil ? "delete-cas" : "cas", "Key": .string(key), "Index": .int(index),
                    "Value": Self.encoded(value ?? ""),
                ]
                let response = try await self.site.send(
                    "PUT",
                    "\(self.url)/v1/txn",
                    [["KV": check], ["KV": change]]
                )
                return response.status == 200 ? nil : response.summary
            }
            let comparisons = [(key, index), (other, otherIndex)].map { key, index -> JSON in
                ["key": Self.encoded(key), "target": "MOD", "result": "EQUAL", "mod_revision": .string("\(index)")]
            }
            let change: JSON =
                value.map { ["request_put": ["key": Self.encoded(key), "value": Self.encoded($0)]] }
                ?? ["request_delete_range": ["key": Self.encoded(key)]]
            let body: JSON = ["compare": .array(comparisons), "success": [change]]
            let response = try await self.site.send("POST", "\(self.url)/v3/kv/txn", body)
            return response.json?["succeeded"] == true
                ? nil : response.status == 200 ? "the keys kept changing" : response.summary
        } catch {
            return error.message
        }
    }
}
