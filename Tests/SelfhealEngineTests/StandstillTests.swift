// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunJournal
import RunVocabulary
import Testing

@testable import SelfhealEngine

@Suite struct StandstillTests {
    @Test(arguments: [(false, []), (true, [EffectClass.starts, .changes])])
    func `who cannot see may only mend what was begun`(isHalfWay: Bool, allowed: [EffectClass]) async throws {
        let folder = "/tmp/selfheal-standstill-\(UUID().uuidString)"
        let store = try RunStore.open(folder: folder, mode: .engine)
        let standstill = Standstill(freezes: FreezeKeeper(store: store), isHalfWay: isHalfWay) { "blind" }
        for effect in EffectClass.allCases.filter(\.changesTheWorld) {
            #expect(await (standstill.refusalWhileBlind(of: effect) == nil) == allowed.contains(effect))
        }
        await store.close()
        try FileManager.default.removeItem(atPath: folder)
    }
}
