/** A group with a quorum device, whose troubles a test decides. */

import type { Members } from '../../../src/distributed/store/raft/index.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { milliseconds } from '../../../src/stack/base/time.ts'
import { DEVICE, Device } from './device.ts'
import { Events } from './events.ts'
import { History } from './history.ts'
import { Member, type World } from './member.ts'
import { Network } from './network.ts'

/** Longer than an election and what a new leader has to tell the device. */
const WHILE_US = 300_000
const FOR_EVER_US = 1e12

export class DeviceGroup {
  readonly world: World
  private readonly ids: readonly bigint[]

  constructor(count: number, seed = 1) {
    const random = new Prng(seed)
    const events = new Events()
    const network = new Network(events, random)
    const settings = { electionTimeout: milliseconds(20), heartbeat: milliseconds(5) }
    this.world = {
      ...{ events, network, random, settings, flushUs: 300, reignSteps: 0 },
      ...{ device: new Device(network), history: new History(), members: new Map() },
    }
    this.ids = Array.from({ length: count }, (_, at) => BigInt(at + 1))
    const members: Members = {
      all: this.ids.map(id => ({ id, name: `m${id}`, address: '192.0.2.1', port: 1 })),
      ...{ voters: this.ids, leaving: [], removed: [], level: 1 },
      witness: { place: 'device', number: 1, holders: [], since: 0 },
    }
    for (const id of this.ids) this.world.members.set(id, new Member(this.world, id, members, 1))
    for (const member of this.world.members.values()) member.start()
    this.run()
  }

  get leader(): Member | null {
    return this.running.find(({ raft }) => raft!.role === 'leader') ?? null
  }

  get running(): Member[] {
    return [...this.world.members.values()].filter(({ raft }) => raft !== null)
  }

  run(us = WHILE_US): void {
    const { events } = this.world
    const end = events.now + us
    while (events.next(end));
    events.now = end
  }

  kill(member: Member): void {
    member.crash(FOR_EVER_US)
  }

  /** Those who are given reach each other and, if it is among them, the device. Nobody reaches anybody else. */
  connect(...sides: readonly (readonly bigint[])[]): void {
    const { network } = this.world
    network.heal()
    for (const one of [...this.ids, DEVICE])
      for (const other of [...this.ids, DEVICE])
        if (one !== other && !sides.some(side => side.includes(one) && side.includes(other)))
          network.cutLink(one, other)
  }

  /** @returns whether somebody leads, and what is written now is committed after a while */
  works(): boolean {
    const { history } = this.world
    const { writes } = history
    this.leader?.write(1)
    this.run()
    return history.writes > writes
  }
}
