/** Stores on machines of their own that speak to each other without a network, so that a test decides what arrives. */

import { THREE_PHASE } from '../../src/distributed/lecture/commit/protocol.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { Coordinator } from '../../src/distributed/store/commit/coordinator.ts'
import { Participant } from '../../src/distributed/store/commit/participant.ts'
import type { StorePeer } from '../../src/distributed/store/commit/store-peer.ts'
import { StoreSites } from '../../src/distributed/store/commit/store-sites.ts'
import type { OpenTxn, StorePlace } from '../../src/distributed/store/protocol/store-types.ts'
import { StoreService } from '../../src/distributed/store/server/service.ts'
import { Store } from '../../src/distributed/store/server/store.ts'
import { World } from '../../src/entry/sim.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { createTimers } from '../../src/stack/machine/deadline.ts'

export interface Member {
  readonly store: Store
  readonly client: StoreClient
  readonly coordinator: Coordinator
  readonly participant: Participant
  readonly sites: StoreSites
  readonly service: StoreService
}

export class StoreGroup {
  readonly world = new World({ seed: 1 })
  readonly members = new Map<string, Member>()
  /** Nobody reaches these. */
  readonly unreachable = new Set<string>()
  /** May put something between a store and those who speak to it. */
  between: (name: string, peer: StorePeer) => StorePeer = (_, peer) => peer

  static async open(...names: string[]): Promise<StoreGroup> {
    const group = new StoreGroup()
    for (const name of names) await group.start(name)
    return group
  }

  /** @param address - of which other store it has; its own by default */
  async start(name: string, address = name): Promise<Member> {
    const { world } = this
    const machine = world.machine(name)
    const { clock } = machine
    const timers = createTimers(machine)
    const random = new Prng(name.charCodeAt(name.length - 1) + this.members.size)
    const wallMs = () => machine.wallMs()
    const place = { disk: machine.disk.mount(), folder: '/s', name, found: true, segmentBytes: 16_384 }
    const store = await world.until(Store.open({ ...place, random, clock, timers }))
    const peerAt = async (place: StorePlace): Promise<StorePeer> => {
      await world.delay(1)
      const member = this.members.get(place.address)
      if (member === undefined || this.unreachable.has(place.address))
        throw new Error(`${place.name} is down`)
      return this.between(place.address, member.service)
    }
    const common = { store: () => store, peerAt, wallMs }
    const coordinator = new Coordinator({ ...common, random, clock, timers })
    const participant = new Participant(common)
    const sites = new StoreSites({ ...common, random, clock, timers, threePhase: THREE_PHASE })
    const parts = { coordinator, participant, sites, wallMs }
    const service = new StoreService(() => store, name, { clock, timers }, parts)
    const client = new StoreClient(service, { cluster: store.cluster, name, address, port: 1 })
    const member = { store, client, coordinator, participant, sites, service }
    this.members.set(address, member)
    return member
  }

  at(name: string): Member {
    return this.members.get(name)!
  }

  /** Its program dies and starts again. */
  async restart(name: string): Promise<Member> {
    this.at(name).store.abandon()
    await this.world.run(10)
    return this.start(name)
  }

  /** What servers do each second. */
  async look(): Promise<void> {
    for (const [name, { coordinator, participant, sites }] of this.members) {
      if (this.unreachable.has(name)) continue
      participant.retry()
      coordinator.resendOutcomes()
      sites.resumeStalled()
    }
    await this.world.run(100)
  }

  async openTxns(name: string): Promise<readonly OpenTxn[]> {
    return this.at(name).service.openTxns()
  }
}

/** What goes through to a store, to change some of it. */
export const wrapped = (peer: StorePeer): StorePeer => ({
  prepare: argument => peer.prepare(argument),
  check: argument => peer.check(argument),
  decide: argument => peer.decide(argument),
  outcome: argument => peer.outcome(argument),
  site: argument => peer.site(argument),
  status: () => peer.status(),
})
