/** Today's processes work with those of the last release, and refuse older ones. Both releases are built from git. */

import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { compileCommit, hasCommit } from '../../scripts/project/build/built-commit.mjs'
import { LAST_RELEASE, RELEASES } from '../../scripts/project/figures/releases.mjs'
import type { StateMachineMember } from '../../src/distributed/state-machine/index.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import type { StoreClient, StoreRefusal, Transaction } from '../../src/distributed/store/index.ts'
import { STORE_PORT } from '../../src/distributed/store/index.ts'
import type { StackError } from '../../src/stack/base/errors.ts'
import { isTooOld } from '../../src/stack/base/too-old.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { kernelHost } from '../../src/stack/kernel/index.ts'
import { NOT_BUILT, ROOT } from '../released/today.ts'
import { text } from '../store/site.ts'
import { HANG_MS, until } from '../support/until.ts'
import { addressOf, type Release, releaseIn, Site } from './release-site.ts'

const TOO_OLD = RELEASES.findLast(({ version }) => isTooOld(version))!
const reason =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  NOT_BUILT ||
  (hasCommit(LAST_RELEASE.commit) && hasCommit(TOO_OLD.commit) ? '' : 'a shallow clone')

/** n1 to n3 are the members of one store. */
const BANK = 4
/** The kernel's side of the bridge. */
const CLIENTS = 254
const place = (number: number) => ({ address: addressOf(number), port: STORE_PORT })

let old: Release
let today: Release
let site: Site

/** Snapshots are frequent, so that each version reads those of the other. */
function start(release: Release, number: number): Promise<void> {
  const store = { directory: `data${number}`, replicated: number < BANK, snapshotBytes: 8_000 }
  // The list has no member of the same store: those admit each other by themselves.
  const from = (number < BANK ? [CLIENTS, BANK] : [CLIENTS, 1, 2, 3]).map(addressOf)
  return site.start(release, number, { services: { store: release === old ? store : { ...store, from } } })
}

async function lead(number: number): Promise<void> {
  const group = await Group.connect(kernelHost(), place(number))
  const isLate = ({ reason }: StoreRefusal): boolean => reason === 'member-late' || reason === 'member-silent'
  await until(() =>
    group.transferLeadership(`n${number}`).then(
      () => true,
      error => (isLate(error) ? false : Promise.reject(error)),
    ),
  )
  group.close()
}

const numberAt = async (from: StoreClient | Transaction, key: string): Promise<number> => {
  const found = await from.get(key)
  return Number(text(found instanceof Uint8Array ? found : found?.value))
}

/** Repeats a change, and counts what its caller was told. */
class Work {
  done = 0
  unknown = 0
  private isOver = false
  private readonly ended: Promise<void>

  constructor(change: () => Promise<unknown>) {
    this.ended = this.repeat(change)
  }

  private async repeat(change: () => Promise<unknown>): Promise<void> {
    for (; !this.isOver; await delay(200))
      await change().then(
        () => this.done++,
        (error: StackError) => {
          if (!`${error.code}`.startsWith('ERR_')) throw error
          if (error.mayHaveRun) this.unknown++
        },
      )
  }

  async goesOn(): Promise<void> {
    const { done } = this
    await until(() => this.done > done, 'further work')
  }

  end(): Promise<void> {
    this.isOver = true
    return this.ended
  }
}

async function expectCount(works: readonly Work[], ...counts: Promise<number>[]): Promise<void> {
  const [count, other] = await Promise.all(counts)
  const done = works.reduce((sum, work) => sum + work.done, 0)
  expect(other).toBe(count)
  expect(count).toBeGreaterThanOrEqual(done)
  expect(count).toBeLessThanOrEqual(works.reduce((sum, work) => sum + work.unknown, done))
}

/** What today's client promises of any store. */
async function expectTodaysCalls(store: StoreClient): Promise<void> {
  await store.put('guest/Zoë', 'here')
  expect((await store.list('guest/')).values.map(({ key }) => key)).toEqual(['guest/Zoë'])
  const leases = today.leasesOf(store)
  const halfway = async (lease: { store: StoreClient }): Promise<never> => {
    await lease.store.put('guest/Zoë', 'gone')
    const other = await old.connect(2)
    for (const waiter of [leases, old.leasesOf(other)])
      await expect(waiter.acquire('Zoë', { waitMs: 20 })).rejects.toMatchObject({
        code: expect.stringMatching(/ERR_BUSY|ERR_TIMED_OUT/),
      })
    await other.close()
    throw new Error('halfway')
  }
  await expect(leases.hold('Zoë', halfway, { savepoint: true, ttlMs: 60_000 })).rejects.toThrow('halfway')
  expect(text((await store.get('guest/Zoë'))?.value)).toBe('here')
}

const CLUSTER = { name: 'shop', store: addressOf(1) }
const OPEN = { from: [`${addressOf(0)}/24`] }
const HUB = { store: { directory: 'hub' }, centre: true, member: true, jobs: { directory: 'jobs' } }

/** Starts n1 with a CA, and n2 as its client. @returns a function that starts n2 again */
async function startWithAuthority(hub: Release, client: Release): Promise<() => Promise<void>> {
  await site.run(hub, 'ca init')
  for (const n of [1, 2]) await site.run(hub, `ca issue node n${n} --for @${n}`)
  const trust = (name: string) => ({ root: 'root.crt', certificate: `${name}.crt`, key: `${name}.key` })
  await site.start(hub, 1, { trust: trust('n1'), services: { authority: { directory: 'ca' } } })
  const startClient = () => site.start(client, 2, { trust: { ...trust('n2'), authority: addressOf(1) } })
  await startClient()
  return startClient
}

async function upLab(release: Release): Promise<void> {
  writeFileSync(
    join(site.folder, 'two.yaml'),
    'version: 1\nname: two\nnodes: { a: {}, b: {} }\nlinks: [{ endpoints: [a, b], impair: { delay: 1ms } }, { segment: s, members: [a, b] }]',
  )
  await site.run(release, 'lab up two.yaml')
}

async function expectLabRefused(): Promise<void> {
  await upLab(old)
  const lines = [
    'lab status',
    'lab ping two',
    'lab exec two/a -- true',
    'lab fault kill two/a',
    'lab up two.yaml',
  ]
  for (const line of [...lines, 'lab up two.yaml --reconfigure'])
    await expect(site.run(today, line), line).rejects.toThrow(
      /the lab two runs a release of Putnext that is too old\n.*run "putnext lab down two", and bring it up again/,
    )
  expect(await site.run(today, 'lab down two')).toMatch(/3 processes, 3 namespaces/)
  expect(execFileSync('ip', ['netns', 'list'], { encoding: 'utf8' })).not.toMatch(/^two-/m)
  await upLab(today)
  await site.run(today, 'lab ping two')
  await site.run(today, 'lab down two')
}

function beside({ commit }: { readonly commit: string }): void {
  beforeAll(() => {
    old = releaseIn(compileCommit(commit))
    today = releaseIn(ROOT)
  })
  beforeEach(() => {
    site = new Site()
  })
  afterEach(async () => {
    await site.run(today, 'lab prune --all')
    await site.end()
  })
  afterAll(() => Promise.all([old, today].map(({ host }) => host.close())))
}

describe.skipIf(reason !== '')(titleWithSkipReason(`beside ${LAST_RELEASE.version}`, reason), () => {
  beside(LAST_RELEASE)

  it('its lab in namespaces is refused, and can be taken down', expectLabRefused)

  it('a store is upgraded member by member under load, and rolled back', async () => {
    await Promise.all([1, 2, 3, BANK].map(number => start(old, number)))
    await foundGroup(kernelHost(), [place(1), place(2), place(3)])
    const [turns, transfers]: [Work[], Work[]] = [[], []]
    const clients: StoreClient[] = []
    for (const release of [old, today]) {
      const [seats, bank] = await Promise.all([release.connect(2), release.connect(BANK)])
      clients.push(seats, bank)
      const turn = async ({ store }: { store: StoreClient }): Promise<void> => {
        const next = `${(await numberAt(store, 'turn')) + 1}`
        for (const key of ['turn', 'copy']) await store.put(key, next)
      }
      const add = async (...txns: Transaction[]): Promise<void> => {
        for (const txn of txns) txn.put('sold', `${(await numberAt(txn, 'sold')) + 1}`)
      }
      turns.push(
        new Work(() => release.leasesOf(seats).hold('turn', turn, { savepoint: true, ttlMs: 60_000 })),
      )
      const both: [StoreClient, StoreClient] = [seats, bank]
      transfers.push(new Work(() => release.transactTogether(both.reverse() as typeof both, add)))
    }
    const [, , seats, bank] = clients as [unknown, unknown, StoreClient, StoreClient]
    const works = [...turns, ...transfers]
    const goesOn = () => Promise.all(works.map(work => work.goesOn()))
    const replace = async (release: Release, number: number): Promise<void> => {
      await start(release, number)
      if (number !== BANK) await lead(number)
      await goesOn()
    }
    await expectTodaysCalls(seats)
    await Promise.all([replace(today, BANK), replace(today, 1)])
    await replace(today, 2)
    // n3 misses so much that it gets a snapshot of today's code, and n1 opens one of its own.
    await site.stop(3)
    for (let i = 0; i < 5; i++) await seats.put('filler', 'x'.repeat(100_000))
    await replace(old, 3)
    await replace(old, 1)
    await replace(today, 3)
    await replace(today, 1)
    await Promise.all(works.map(work => work.end()))
    await expectCount(turns, numberAt(seats, 'turn'), numberAt(seats, 'copy'))
    await expectCount(transfers, numberAt(seats, 'sold'), numberAt(bank, 'sold'))
    await expectTodaysCalls(seats)
    await Promise.all(clients.map(client => client.close()))
  })

  it('a state machine is upgraded member by member, with a way back until the last one', async () => {
    const { defineStateMachine, connectStateMachine, connectStateMachineGroup } = today.machines()
    const counter = defineStateMachine({
      name: 'counter',
      initial: () => ({ count: 0 }),
      commands: {
        add: state => ++state.count,
        halfway(state) {
          state.count++
          throw new Error('halfway')
        },
      },
      queries: { count: state => state.count },
    })
    const ports = [17_401, 17_402, 17_403] as const
    const members = ports.map(port => `127.0.0.1:${port}`)
    const running = new Map<number, StateMachineMember>()
    await using cleanup = new AsyncDisposableStack()
    cleanup.defer(async () => void (await Promise.all(running.values().map(member => member.close()))))
    const restart = async ({ machines, host }: Release, port: number): Promise<void> => {
      await running.get(port)?.close()
      const options = { directory: join(site.folder, `${port}`), port, members, snapshotBytes: 1_024 }
      running.set(port, await machines().startStateMachine(host, counter, options))
    }
    for (const port of ports) await restart(old, port)
    const extended = { ...counter, commands: { ...counter.commands, unknown: () => 0 } }
    const client = cleanup.use(
      await connectStateMachine(today.host, extended, { members, timeoutMs: HANG_MS }),
    )
    let count = await client.add()
    const group = cleanup.use(
      await connectStateMachineGroup(today.host, 'counter', { address: '127.0.0.1', port: ports[0] }),
    )
    /** As 0.7.0 does, and so all members as long as one of them runs it. */
    const keepsHalf = async (): Promise<boolean> => {
      await expect(client.halfway()).rejects.toThrow('halfway')
      const before = count
      count = await client.count()
      return count > before
    }
    for (const [release, port] of [
      [today, ports[0]],
      [today, ports[1]],
      [old, ports[0]],
      [today, ports[0]],
    ] as const) {
      await restart(release, port)
      await until(async () => {
        const { id } = (await group.members()).find(member => member.port === port)!
        await group.transferTo(id).catch(() => {})
        return running.get(port)!.status().role === 'leader'
      }, 'the transfer')
      for (let i = 0; i < 10; i++) expect(await client.add()).toBe(++count)
      await expect(client.unknown()).rejects.toMatchObject({ code: 'ERR_NOT_FOUND', outcome: 'refused' })
      expect(await keepsHalf()).toBe(true)
    }
    await restart(today, ports[2])
    await until(async () => !(await keepsHalf()), 'the next format')
    await until(() => running.values().every(member => member.health() === null), 'healthy members')
    await restart(old, ports[1])
    await until(() => /a later version of Putnext/.test(`${running.get(ports[1])!.health()}`), 'the refusal')
    expect(await client.add()).toBe(count + 1)
  })

  it.each(['the node is older', 'its peers are older'])(
    'commands, IPC, jobs, a centre and a CA work if %s',
    async who => {
      const [hub, other] = who === 'the node is older' ? [old, today] : [today, old]
      const ipc = join(site.folder, 'n1.ipc')
      await site.start(hub, 1, { ipc, cluster: CLUSTER, services: HUB, ...(hub === today && OPEN) })
      await site.start(other, 2, { centre: addressOf(1) })
      await (await other.attach(ipc)).close()
      await site.run(other, 'copies n1 --count 1')
      expect(await site.run(other, 'job submit n1 --wait -- echo done')).toContain('done')
      await until(async () => (await site.run(other, 'centre nodes')).includes('n2'), 'the report of n2')
      const restartClient = await startWithAuthority(hub, other)
      const isOwed = async (): Promise<boolean> => /confirmed.*n2/.test(await site.run(other, 'ca list'))
      await until(async () => (await site.run(other, 'ca list')).includes('n2'), 'the certificate of n2')
      await site.stop(2)
      await site.run(other, 'ca issue node n3')
      await site.run(other, 'ca revoke n3.crt')
      expect(await isOwed()).toBe(true)
      await restartClient()
      await until(async () => !(await isOwed()), 'the receipt of n2')
    },
  )
})

describe.skipIf(reason !== '')(titleWithSkipReason(`beside ${TOO_OLD.version}`, reason), () => {
  const refusal = (peer: string): RegExp =>
    new RegExp(`${peer} runs a release of Putnext that is too old[^]*upgrade one release at a time`)
  const untilLogged = (number: number, peer: string) =>
    until(() => refusal(peer).test(site.logs.get(number)!), `the refusal of ${peer}`)
  beside(TOO_OLD)

  it('its lab is refused, and can be taken down', expectLabRefused)

  it('its node is refused at the control port and the IPC port, and can be stopped', async () => {
    const ipc = join(site.folder, 'n1.ipc')
    await site.start(old, 1, { ipc })
    for (const line of ['node status n1', 'copies n1 --count 1', 'ping n1 127.0.0.1 --count 1'])
      await expect(site.run(today, line)).rejects.toThrow(refusal('n1.sock'))
    await expect(today.attach(ipc)).rejects.toThrow('the node n1 runs a release of Putnext that is too old')
    await site.run(today, 'node stop n1')
  })

  it('a centre refuses its node, and both say so', async () => {
    await site.start(today, 1, { cluster: CLUSTER, services: HUB, ...OPEN })
    await site.start(old, 2, { centre: addressOf(1) })
    await untilLogged(1, 'the node n2')
    await until(() => site.logs.get(2)!.includes('too old'), 'the log of n2')
  })

  it('its CA is refused', async () => {
    await startWithAuthority(old, today)
    await untilLogged(2, `the CA at ${addressOf(1)}:7443`)
  })

  it('its leader is refused a change of members', async () => {
    await start(old, 1)
    await foundGroup(kernelHost(), [place(1)])
    await expect(site.run(today, 'cluster transfer @1 n1')).rejects.toThrow(refusal('the leader'))
  })
})
