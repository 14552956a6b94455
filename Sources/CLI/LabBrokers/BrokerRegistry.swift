// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import Synchronization

/// The shared directory in which stand-in servers keep what real ones keep in ZooKeeper or in the metadata log.
///
/// ```
/// 1, 2, 3            a lock that each broker holds while it runs; the file contains its process id
/// 1.session          the broker's failed log directories; its modification time is the last heartbeat
/// 11.voter           the same lock for a KRaft controller
/// leader             the controller that leads, as long as it runs
/// view               the cluster's metadata, which is written only while there is a quorum
/// orders.retention   a topic's retention.ms
/// ```
///
/// The kernel releases a lock when its process exits. All writers compute the same content, so the last writer may win.
package struct BrokerRegistry: Sendable {
    package struct Refusal: Error, CustomStringConvertible {
        package let description: String

        package init(description: String) {
            self.description = description
        }
    }

    /// The cluster's metadata.
    struct View: Hashable, Codable {
        /// The registered brokers, each with the indices of its failed log directories.
        var brokers: [Int32: [Int]] = [:]
        /// The broker that is the controller in ZooKeeper mode, or -1.
        var controller: Int32 = -1
    }

    /// The commands of `fcntl` for locks that belong to an open file rather than a process.
    private static let getLock: Int32 = 36
    private static let setLock: Int32 = 37
    /// Keeps a broker from replacing a newer view of another broker in this process.
    ///
    /// Between processes, the next tick corrects that. A file lock would block all brokers if its holder were paused.
    private static let publishing = Mutex(())

    package let directory: String
    /// The ids of all brokers, sorted.
    package let brokers: [Int32]

    package init(directory: String, brokers: some Sequence<Int32>) {
        self.directory = directory
        self.brokers = brokers.sorted()
    }

    // MARK: Processes

    /// Marks a server as running until the returned descriptor is closed.
    func enter(_ id: Int32, asVoter: Bool = false) throws(Refusal) -> Int32 {
        mkdir(self.directory, 0o700)
        let path = self.path(asVoter ? "\(id).voter" : "\(id)")
        let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            throw Refusal(description: "'\(path)' cannot be opened: \(String(cString: strerror(errno)))")
        }
        var lock = Self.wholeFile
        guard fcntl(descriptor, Self.setLock, &lock) == 0 else {
            close(descriptor)
            throw Refusal(
                description: "another process is already running as \(asVoter ? "controller" : "broker") \(id)"
            )
        }
        let line = "\(getpid())\n"
        _ = pwrite(descriptor, line, line.utf8.count, 0)
        return descriptor
    }

    /// The brokers whose processes run.
    package var alive: [Int32] { self.brokers.filter { self.isRunning("\($0)") } }

    func running(voters: some Sequence<Int32>) -> [Int32] {
        voters.sorted().filter { self.isRunning("\($0).voter") }
    }

    /// A process that is stopped by a signal holds its lock but does not count.
    private func isRunning(_ name: String) -> Bool {
        let descriptor = open(self.path(name), O_RDWR | O_CLOEXEC)
        guard descriptor >= 0 else {
            return false
        }
        defer { close(descriptor) }
        var lock = Self.wholeFile
        guard fcntl(descriptor, Self.getLock, &lock) == 0, lock.l_type != Int16(F_UNLCK) else {
            return false
        }
        let status = self.number(in: name).flatMap { Self.text(at: "/proc/\($0)/stat") }
        return status?.contains(") T ") != true
    }

    /// The leader of the KRaft controllers, or `nil` without a majority.
    func leader(of voters: some Collection<Int32>) -> Int32? {
        let running = self.running(voters: voters)
        guard running.count > voters.count / 2, let first = running.first else {
            return nil
        }
        if let recorded = self.number(in: "leader").flatMap({ Int32(exactly: $0) }), running.contains(recorded) {
            return recorded
        }
        self.replace("leader", with: Data("\(first)\n".utf8))
        return first
    }

    // MARK: Sessions

    func renewSession(of id: Int32, failedDirectories: [Int]) {
        if self.decode([Int].self, from: "\(id).session") == failedDirectories {
            utimes(self.path("\(id).session"), nil)
        } else if let data = try? JSONEncoder().encode(failedDirectories) {
            self.replace("\(id).session", with: data)
        }
    }

    func closeSession(of id: Int32) {
        unlink(self.path("\(id).session"))
    }

    func hasSession(_ id: Int32, timeout: Duration) -> Bool {
        Self.age(of: self.path("\(id).session")).map { $0 < timeout } ?? false
    }

    // MARK: Metadata

    /// The metadata as it was last published.
    var view: View { self.decode(View.self, from: "view") ?? View() }

    /// The metadata that a quorum would publish now.
    ///
    /// A killed broker stays registered until its session expires.
    func currentView(sessionTimeout: Duration) -> View {
        var view = View()
        for id in self.brokers where self.hasSession(id, timeout: sessionTimeout) || self.isRunning("\(id)") {
            view.brokers[id] = self.decode([Int].self, from: "\(id).session")
        }
        let controller = self.view.controller
        view.controller = view.brokers[controller] != nil ? controller : view.brokers.keys.min() ?? -1
        return view
    }

    func publishCurrentView(sessionTimeout: Duration) {
        Self.publishing.withLock { _ in
            if let data = try? JSONEncoder().encode(self.currentView(sessionTimeout: sessionTimeout)) {
                self.replace("view", with: data)
            }
        }
    }

    /// The retention that was set for a topic, or `nil` if it is unlimited.
    func retention(of topic: String) -> Duration? {
        self.number(in: "\(topic).retention").flatMap { $0 < 0 ? nil : .milliseconds($0) }
    }

    // MARK: Files

    /// The time since a file was modified, or `nil` if it does not exist.
    static func age(of path: String) -> Duration? {
        var status = stat()
        guard stat(path, &status) == 0 else {
            return nil
        }
        let modified = Double(status.st_mtim.tv_sec) + Double(status.st_mtim.tv_nsec) / 1e9
        return .seconds(Date().timeIntervalSince1970 - modified)
    }

    private func path(_ name: String) -> String { "\(self.directory)/\(name)" }

    private func replace(_ name: String, with data: Data) {
        try? data.write(to: URL(fileURLWithPath: self.path(".\(name).\(pthread_self()).\(getpid())")))
        rename(self.path(".\(name).\(pthread_self()).\(getpid())"), self.path(name))
    }

    private func decode<Value: Decodable>(_: Value.Type, from name: String) -> Value? {
        Self.text(at: self.path(name)).flatMap { try? JSONDecoder().decode(Value.self, from: Data($0.utf8)) }
    }

    private func number(in name: String) -> Int64? {
        Self.text(at: self.path(name)).flatMap { Int64($0.prefix { $0 != "\n" }) }
    }

    /// The first 4 KiB of a file, which is more than any of these files holds.
    private static func text(at path: String) -> String? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            return nil
        }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: 4_096)
        let count = read(descriptor, &bytes, 4_096)
        return count < 0 ? nil : String(decoding: bytes[..<count], as: UTF8.self)
    }

    private static var wholeFile: flock {
        flock(l_type: Int16(F_WRLCK), l_whence: Int16(SEEK_SET), l_start: 0, l_len: 0, l_pid: 0)
    }
}
