// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// A kind of personal address.
package enum Medium: String, Hashable, Sendable, CaseIterable {
    case email
    case phone
    case slack
}

/// A person's roles and addresses.
package struct Contact: Hashable, Sendable {
    package var name: PersonName
    package var roles: [String]
    package var addresses: [Medium: String]

    package init(name: PersonName, roles: [String], addresses: [Medium: String]) {
        self.name = name
        self.roles = roles
        self.addresses = addresses
    }

    package func fits(_ approver: Approver) -> Bool {
        switch approver {
        case .role(let role): self.roles.contains(role)
        case .person(let name): self.name == name
        }
    }
}

/// The people, and the channels that can reach them at their own addresses.
package struct ContactDirectory: Hashable, Sendable {
    package struct Route: Hashable, Sendable {
        package var channel: String
        package var medium: Medium

        package init(channel: String, medium: Medium) {
            self.channel = channel
            self.medium = medium
        }
    }

    package var contacts: [Contact]
    /// The routes in the order of the configuration.
    package var routes: [Route]

    package init(contacts: [Contact] = [], routes: [Route] = []) {
        self.contacts = contacts
        self.routes = routes
    }

    /// Returns the routes of these channels, or the first route of each medium if none is named.
    package func routes(via channels: [String]) -> [Route] {
        channels.isEmpty
            ? Medium.allCases.compactMap { medium in self.routes.first { $0.medium == medium } }
            : self.routes.filter { channels.contains($0.channel) }
    }

    /// Returns the destinations of a level, given the people who may vote.
    package func destinations(of level: EscalationPolicy.Level, approvers: [Contact]) -> [Destination] {
        let routes = self.routes(via: level.via)
        let personal = level.recipients.flatMap { recipient -> [Destination] in
            let people: [Contact]
            switch recipient {
            case .approvers: people = approvers
            case .everyone: people = self.contacts
            case .people(let approver): people = self.contacts.filter { $0.fits(approver) }
            case .address(let medium, let address):
                return routes.filter { $0.medium == medium }.map { Destination(channel: $0.channel, address: address) }
            }
            return people.flatMap { person in
                routes.compactMap { route in
                    person.addresses[route.medium].map {
                        Destination(channel: route.channel, address: $0, person: person.name)
                    }
                }
            }
        }
        return personal + level.channels.map { Destination(channel: $0) }
    }
}

/// The receiver of a page.
package struct Destination: Hashable, Sendable {
    package var channel: String
    /// The address that replaces the channel's own recipients.
    package var address: String?
    package var person: PersonName?

    /// The name of the person, or else the address or the channel.
    package var name: String {
        self.person?.text ?? self.address ?? self.channel
    }

    /// The name and the channel, such as `ada via mail` or `channel chat`.
    package var text: String {
        self.address == nil ? "channel \(self.channel)" : "\(self.name) via \(self.channel)"
    }
}
