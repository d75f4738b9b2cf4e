import { crc32 } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { readWholeFile, replaceFile } from '../../src/distributed/base/whole-file.ts'
import type { StateMachine } from '../../src/distributed/state-machine/definition.ts'
import {
  defineStateMachine,
  loadStateMachine,
  rescueStateMachine,
  saveStateMachine,
} from '../../src/distributed/state-machine/index.ts'
import { readSurvivingLog, type SurvivingLog } from '../../src/distributed/store/journal/survivor.ts'
import { endGroupsAfterEach, ledger, MachineGroup, MEMBERS, upTo } from './group.ts'

endGroupsAfterEach()

const file = '/backups/monday'
const NEW = { directory: '/new' }

const saving = (group: MachineGroup, machine: StateMachine) =>
  saveStateMachine(group.lab.node('desk'), machine, { address: 'n2', file })
const loading = (group: MachineGroup, machine: StateMachine, replace = false) =>
  loadStateMachine(group.lab.node('desk'), machine, { address: 'n2', file, replace })
const save = (group: MachineGroup, machine: StateMachine) => group.world.until(saving(group, machine))
const load = (group: MachineGroup, machine: StateMachine, replace = false) =>
  group.world.until(loading(group, machine, replace))

async function loseAll(group: MachineGroup, next: StateMachine): Promise<void> {
  for (const name of [...group.members.keys()]) await group.kill(name)
  for (const name of MEMBERS) await group.start(name, next, NEW)
}

async function add(group: MachineGroup, items: number[]): Promise<void> {
  const client = await group.connect(ledger)
  await group.world.until(Promise.all(items.map(item => client.add(item))))
}

const itemsOf = async (group: MachineGroup) => group.world.until((await group.connect(ledger)).items())

/** Its state takes several parts of a snapshot, and many chunks. */
const blobs = defineStateMachine({
  name: 'blobs',
  initial: () => ({ all: [] as Uint8Array[] }),
  commands: { put: (state, blob: Uint8Array) => state.all.push(blob) },
  queries: { ends: ({ all }) => all.map(blob => blob.at(-1)) },
})

async function groupOfBlobs(options = {}): Promise<MachineGroup> {
  const group = await MachineGroup.of(blobs, options)
  const client = await group.connect(blobs)
  for (const at of upTo(4)) await group.world.until(client.put(new Uint8Array(600_000).fill(at)))
  return group
}

describe('all three disks are lost', () => {
  test('a new group has every command before the backup, also after a power failure', async () => {
    const group = await MachineGroup.of(ledger)
    await add(group, upTo(50))
    await save(group, ledger)
    await add(group, [99])
    await loseAll(group, ledger)
    await load(group, ledger)
    await add(group, [50])
    for (const name of MEMBERS) await group.kill(name, 'power-off')
    for (const name of MEMBERS) await group.start(name, ledger, NEW)
    expect(await itemsOf(group)).toEqual(upTo(51))
    await group.world.run(5_000)
    expect(MEMBERS.map(name => group.healthOf(name))).toEqual([null, null, null])
  })

  test('old clients and members do not mix with the new group', async () => {
    const group = await MachineGroup.of(ledger)
    const old = await group.connect(ledger)
    await group.world.until(old.add(0))
    await save(group, ledger)
    await group.world.until(old.add(99))
    await loseAll(group, ledger)
    await load(group, ledger)
    await group.restart('n3', ledger)
    expect(await group.failure(old.add(98))).toMatchObject({
      code: 'ERR_NOT_FOUND',
      message: expect.stringContaining('a new group'),
    })
    expect(await itemsOf(group)).toEqual([0])
    expect(group.healthOf('n3')).not.toBeNull()
  })

  test('random() repeats no number of the lost group', async () => {
    const dice = defineStateMachine({
      name: 'dice',
      initial: () => ({}),
      commands: { roll: (_state, _: undefined, { random }) => random() },
      queries: {},
    })
    const group = await MachineGroup.of(dice)
    const rolls: number[] = []
    const roll = async () => {
      const client = await group.connect(dice)
      rolls.push(...(await group.world.until(Promise.all(upTo(3).map(() => client.roll(undefined))))))
    }
    await roll()
    await save(group, dice)
    await roll()
    await loseAll(group, dice)
    for (const replace of [false, true]) {
      await load(group, dice, replace)
      await roll()
    }
    expect(new Set(rolls).size).toBe(12)
  })
})

describe('two of three disks are lost', () => {
  test.each([
    ['without a snapshot', {}],
    ['with entries after its snapshot', { snapshotBytes: 1_024 }],
  ])('a survivor %s gives all commands, and is unchanged', async (_, options) => {
    const group = await MachineGroup.of(ledger, options)
    await add(group, upTo(300))
    await group.world.run(2_000)
    await add(group, [300])
    await group.world.run(200)
    for (const name of MEMBERS) await group.kill(name)
    await group.world.until(group.lab.startNode('n3'))
    const n3 = group.lab.node('n3')
    const files = async () => {
      const names = await n3.disk.list('/data')
      const read = async (name: string) =>
        [name, crc32(await readWholeFile(n3.disk, `/data/${name}`))] as const
      return new Map(await Promise.all(names.map(read)))
    }
    const before = await group.world.until(files())
    expect([...before.keys()].some(name => name.startsWith('snapshot'))).toBe('snapshotBytes' in options)
    expect(await group.failure(rescueStateMachine(n3, 'other', { directory: '/data', file }))).toMatchObject({
      message: '/data has the data of the state machine ledger, not of the state machine other',
    })
    await group.world.until(rescueStateMachine(n3, 'ledger', { directory: '/data', file }))
    expect(await group.world.until(files())).toEqual(before)
    await loseAll(group, ledger)
    await group.world.until(loadStateMachine(n3, ledger, { address: 'n3', file }))
    expect(await itemsOf(group)).toEqual(upTo(301))
  })
})

test('a survivor may still run, but must not write while it is read', async () => {
  const group = await MachineGroup.of(ledger)
  const client = await group.connect(ledger)
  const { world } = group
  const { disk } = group.lab.node(group.leader)
  const read = async (log: SurvivingLog): Promise<number> => (await Array.fromAsync(log.entries())).length
  await world.run(2_000)
  const log = await world.until(readSurvivingLog(disk, '/data'))
  expect(await world.until(read(log))).toBeGreaterThan(0)
  await world.until(client.add(1))
  expect(await group.failure(read(log))).toMatchObject({ code: 'ERR_BUSY' })
})

test('the survivor of a group that was itself restored a moment ago', async () => {
  const group = await MachineGroup.of(ledger)
  await add(group, [0])
  await save(group, ledger)
  await add(group, [99])
  await group.failure(loading(group, ledger))
  await load(group, ledger, true)
  const { leader } = group
  for (const name of MEMBERS) await group.kill(name)
  await loseAll(group, ledger)
  const node = group.lab.node(leader)
  await group.world.until(rescueStateMachine(node, ledger, { directory: '/data', file }))
  await group.world.until(loadStateMachine(node, ledger, { address: 'n1', file }))
  expect(await itemsOf(group)).toEqual([0])
})

describe('a restored group', () => {
  async function restored(): Promise<MachineGroup> {
    const group = await MachineGroup.of(ledger)
    await add(group, [0])
    await save(group, ledger)
    await load(group, ledger, true)
    return group
  }
  const hasSnapshots = ({ world, lab }: MachineGroup) =>
    world.until(
      Promise.all(
        MEMBERS.map(async name => (await lab.node(name).disk.list('/data')).join().includes('snap')),
      ),
    )

  test('saves its state without a further command', async () => {
    const group = await restored()
    await group.world.run(2_000)
    expect(await hasSnapshots(group)).toEqual([true, true, true])
  })

  test('saves it if it stops at once', async () => {
    const group = await restored()
    await group.world.until(Promise.all([...group.members.values()].map(member => member.close())))
    expect(await hasSnapshots(group)).toEqual([true, true, true])
  })

  test('can be backed up right after a command, and again without one', async () => {
    const group = await restored()
    await group.world.run(2_000)
    await add(group, [1, 2])
    await add(group, [3])
    for (const file of ['/first', '/second'])
      await group.world.until(saveStateMachine(group.lab.node('desk'), ledger, { address: 'n1', file }))
    await loseAll(group, ledger)
    await group.world.until(
      loadStateMachine(group.lab.node('desk'), ledger, { address: 'n1', file: '/second' }),
    )
    expect(await itemsOf(group)).toEqual(upTo(4))
  })
})

describe('a transfer', () => {
  const ends = async (group: MachineGroup) => group.world.until((await group.connect(blobs)).ends())

  test('goes on through the loss of the leader, in both directions', async () => {
    const group = await groupOfBlobs()
    const despiteKill = async (transfer: Promise<void>, isMidway: () => Promise<boolean>, options = {}) => {
      let isDone = false
      const done = transfer.finally(() => (isDone = true))
      while (!isDone && !(await isMidway())) await group.world.run(0.2)
      expect(isDone).toBe(false)
      const { leader } = group
      await group.kill(leader)
      await group.world.until(done)
      await group.start(leader, blobs, options)
    }
    const { disk } = group.lab.node('desk')
    const written = () => readWholeFile(disk, `${file}.tmp`, 1_000).catch(() => [])
    await despiteKill(
      saving(group, blobs),
      async () => (await group.world.until<{ length: number }>(written())).length === 1_000,
    )
    await loseAll(group, blobs)
    await group.connect(blobs)
    const applied = () => group.members.get(group.leader)!.status().applied
    const start = applied()
    await despiteKill(loading(group, blobs), async () => applied() > start + 4, NEW)
    expect(await ends(group)).toEqual(upTo(4))
    await group.world.run(5_000)
    expect(MEMBERS.map(name => group.healthOf(name))).toEqual([null, null, null])
  })

  test('that is abandoned leaves the state, and keeps no backup from being made for long', async () => {
    const group = await groupOfBlobs({ electionMs: 5_000 })
    await save(group, blobs)
    const applied = () => group.members.get(group.leader)!.status().applied
    const start = applied()
    loading(group, blobs, true).catch(() => {})
    for (let step = 0; step < 10_000 && applied() < start + 4; step++) await group.world.run(0.2)
    await group.kill('desk')
    await group.world.until(group.lab.startNode('desk'))
    const client = await group.connect(blobs)
    await group.world.until(client.put(Uint8Array.of(4)))
    await group.world.run(45_000)
    await group.world.until(saveStateMachine(group.lab.node('desk'), blobs, { address: 'n1', file: '/b' }))
    expect(await ends(group)).toEqual(upTo(5))
  })
})

describe('refusals', () => {
  test('a group with data needs replace, and a backup a new name', async () => {
    const group = await MachineGroup.of(ledger)
    const client = await group.connect(ledger)
    await group.world.until(client.add(0))
    await save(group, ledger)
    await group.world.until(client.add(99))
    expect(await group.failure(saving(group, ledger))).toMatchObject({ message: `${file} already exists` })
    expect(await group.failure(loading(group, ledger))).toMatchObject({ code: 'ERR_ALREADY' })
    expect(await itemsOf(group)).toEqual([0, 99])
    await load(group, ledger, true)
    await group.world.until(client.add(1))
    expect(await itemsOf(group)).toEqual([0, 1])
    expect(await group.world.until(group.lab.node('desk').disk.list('/backups'))).toEqual(['monday'])
  })

  test("another machine's backup, and one that is damaged or cut off", async () => {
    const group = await MachineGroup.of(ledger)
    await add(group, [0])
    await save(group, ledger)
    const { disk } = group.lab.node('desk')
    const whole = await group.world.until(readWholeFile(disk, file))
    for (const bytes of [whole.subarray(0, -40), whole.with(-80, whole.at(-80)! ^ 1)]) {
      await group.world.until(replaceFile(disk, file, bytes))
      expect(await group.failure(loading(group, ledger, true))).toMatchObject({ code: 'ERR_DAMAGED' })
    }
    await loseAll(group, blobs)
    expect(await group.failure(loading(group, blobs))).toMatchObject({
      message: `${file} is a backup of the state machine ledger, not of blobs`,
    })
  })

  const counter = (version: number, upgrade?: object) =>
    defineStateMachine({
      name: 'counter',
      version,
      initial: () => ({ count: 0 }),
      commands: { up: state => ++state.count },
      queries: { count: state => state.count },
      ...upgrade,
    })
  const from = (migrate: (state: { count: number }) => object) => ({ upgrade: { from: counter(2), migrate } })
  const fail = () => {
    throw new Error('a typo')
  }

  test.each([
    ['an older definition', counter(1), /version 2/, 0],
    ['a later one without its upgrade', counter(3), /version 2/, 0],
    ['a migration that fails', counter(3, from(fail)), /a typo/, 0],
    [
      'but not a migration that works',
      counter(
        3,
        from(({ count }) => ({ count: count * 10 })),
      ),
      null,
      10,
    ],
  ])('%s', async (_, next, message, count) => {
    const group = await MachineGroup.of(counter(2))
    await group.world.until((await group.connect(counter(2))).up())
    await save(group, counter(2))
    await loseAll(group, next)
    if (message === null) await load(group, next)
    else expect((await group.failure(loading(group, next))).message).toMatch(message)
    expect(await group.world.until((await group.connect(next)).count())).toBe(count)
  })
})

test('a restore brings back scheduled commands, and wakes the clients that wait', async () => {
  const alarm = defineStateMachine({
    name: 'alarm',
    initial: () => ({ rings: 0 }),
    commands: {
      set: (_state, afterMs: number, { schedule }) => void schedule('ring', 1, { afterMs }),
      ring: (state, count: number) => (state.rings += count),
    },
    queries: { rings: state => state.rings },
  })
  const group = await MachineGroup.of(alarm)
  const { world } = group
  await world.until((await group.connect(alarm)).set(5_000))
  await save(group, alarm)
  await loseAll(group, alarm)
  const client = await group.connect(alarm)
  const rung = client.rings(undefined, { changedFrom: 0 })
  await load(group, alarm)
  expect(await world.until(client.rings())).toBe(0)
  expect(await world.until(rung)).toBe(1)
  await world.run(2_000)
  expect(await world.until(client.rings())).toBe(1)
})
