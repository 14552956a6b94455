// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
import SelfhealEngine

extension StoreUpgrade {
    /// The upgrade by a command, which prints its messages.
    static let printing = StoreUpgrade { Terminal.printMessage($1) }
}
