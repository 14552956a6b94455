// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Glibc
import HostCommands
import RunPlan
import RunVocabulary
package import SelfhealConfiguration

/// The identity under which one process uses a shared store.
package struct InstanceIdentity: Sendable {
    package let instance: Instance
    /// Identifies the machine and the local directory.
    ///
    /// The directory's lock admits one process, so an earlier process with this place has ended.
    package let place: String
    /// Identifies this process.
    let token = Nonce.fresh()

    /// Finds the daemon's entry in `high_availability.cluster.nodes`.
    ///
    /// - Throws: ``UnknownInstance`` if the configuration lists instances, but not this one.
    package init(daemonOf configuration: SelfhealConfiguration, version: String) throws(UnknownInstance) {
        let (settings, host) = (configuration.highAvailability, Self.hostName)
        let node = settings.nodes.first { node in
            settings.instance.map { $0 == node.id } ?? [node.id, node.host].contains(host)
        }
        guard node != nil || settings.nodes.isEmpty else {
            throw UnknownInstance(name: settings.instance ?? host, known: settings.nodes.map(\.id))
        }
        let scheme = configuration.http?.tls == nil ? "http" : "https"
        self.instance = Instance(
            id: node?.id ?? settings.instance ?? host,
            url: node.map { "\(scheme)://\(WebURL.bracketed($0.host)):\($0.port)" },
            version: version,
            weight: node?.weight ?? 100,
            isStandby: node?.isStandby ?? false,
            isAlive: true
        )
        self.place = Self.place(of: configuration)
    }

    /// The identity of a command such as `selfheal run`, which holds the lease while no daemon does.
    package init(commandOf configuration: SelfhealConfiguration) {
        let id = "process \(getpid()) on \(Self.hostName)"
        self.instance = Instance(id: id, url: nil, version: "", weight: 0, isStandby: false, isAlive: true)
        self.place = Self.place(of: configuration)
    }

    /// Returns the ``place`` of a process with this configuration; its directory must exist.
    package static func place(of configuration: SelfhealConfiguration) -> String {
        let directory = realpath(configuration.storeDirectory, nil)
        defer { free(directory) }
        let path = directory.map { String(cString: $0) } ?? configuration.storeDirectory
        return ContentDigest(of: "\(ReceiptCommandRunner.bootID) \(self.hostName) \(path)".utf8).short
    }

    private static var hostName: String {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        return String(decoding: name.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
    }
}

/// This daemon is none of the configured instances.
package struct UnknownInstance: Error, CustomStringConvertible {
    let name: String
    let known: [String]

    package var description: String {
        "'\(self.name)' is not an instance in 'high_availability.cluster.nodes'; set SELFHEAL_INSTANCE or "
            + "'high_availability.instance' to one of \(self.known.joined(separator: ", "))"
    }
}
