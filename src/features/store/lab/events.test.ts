// @module-tag heavy

import { expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { parseLab, readLab } from '../../../entry/lab.ts'
import { simulateLab } from '../../../lab/sim/lab.ts'
import type { CommitReports } from './lab-commits.ts'
import type { CountReports } from './lab-groups.ts'

const example = (name: string): string => `docs/examples/labs/${name}.yaml`

it('three stores on a LAN, one behind a router: they go on while it is cut off, and with it when another one dies', async () => {
  const store = 'services: { store: { replicated: true, directory: d } }'
  const text = `version: 1
name: f
ethernet: true
nodes: { s: { kind: switch }, r: , p: , a: { ${store} }, b: { ${store} }, c: { ${store} } }
links: [a -- s, b -- s, p -- s, r -- s, r -- c]
events:
  - at 0s: found a b c
  - at 1s: count p a b c every=100ms
  - at 3s: kill r for=3s
  - at 7s: kill a for=3s`
  const { counts } = await simulateLab<CountReports>(FEATURES, parseLab('f', text, { mode: 'sim' }))
  expect(counts).toMatchObject([{ by: ['p'], stores: ['a', 'b', 'c'], twice: [] }])
  // Without c they never stop. Without a they do until another one leads.
  expect(counts[0]!.counted).toBeGreaterThan(80)
})

it('lease.yaml: a holder that stood still is refused when it wakes up; somebody else had the lease meanwhile', async () => {
  const messages: string[] = []
  await simulateLab(FEATURES, readLab(example('lease')), {
    say: line => messages.push(line.replace(/: number \d+$/, '')),
  })
  const pausedAt = messages.indexOf('5.000 s: pause anna')
  const wakeAt = messages.indexOf('20.000 s: continue anna')
  expect(messages[pausedAt - 1]).toMatch(/ anna has the printer$/)
  const meanwhile = messages.slice(pausedAt + 1, wakeAt)
  expect(meanwhile.length).toBeGreaterThan(2)
  for (const line of meanwhile) expect(line).toMatch(/ ben has the printer$/)
  expect(messages[wakeAt + 1]).toMatch(/^20\.\d+ s: anna is refused: this lease has ended/)
  expect(messages.slice(wakeAt).some(line => line.endsWith('anna has the printer'))).toBe(true)
})

it('reservation.yaml: there is one master, until the device fails: then there is none, though both nodes are well', async () => {
  const messages: string[] = []
  await simulateLab(FEATURES, readLab(example('reservation')), { say: line => messages.push(line) })
  const masters = messages
    .filter(line => line.includes('master'))
    .map(line => line.replace(/^(\d+)\.\d+/, '$1'))
  expect(masters).toMatchInlineSnapshot(`
      [
        "0 s: hold n1 device as=master",
        "0 s: n1 is the master",
        "1 s: hold n2 device as=master",
        "13 s: n2 is the master",
        "43 s: n2 is no longer the master",
        "63 s: n1 is the master",
      ]
    `)
})

it('commit.yaml: the coordinator dies at each step, and nothing is half done', async () => {
  const { commits } = await simulateLab<CommitReports>(FEATURES, readLab(example('commit')))
  const all = ['n1', 'n2', 'n3']
  expect(commits).toMatchObject([{ undone: all }, { undone: all }, { done: all }, { done: all }])
})

it('three-phase.yaml: under a partition three-phase commit is half done, E3PC is not', async () => {
  const { commits } = await simulateLab<CommitReports>(FEATURES, readLab(example('three-phase')))
  const all = ['n1', 'n2', 'n3']
  expect(commits).toMatchObject([
    { protocol: 'three-phase', done: all },
    { protocol: 'three-phase', done: ['n1', 'n2'], undone: ['n3'] },
    { protocol: 'e3pc', done: all },
  ])
})

it('split-brain.yaml: a minority waits, a majority goes on; stores without that rule give numbers twice', async () => {
  const messages: string[] = []
  const { counts } = await simulateLab<CountReports>(FEATURES, readLab(example('split-brain')), {
    say: line => messages.push(line),
  })
  const apart = messages.slice(
    messages.findIndex(line => line.includes('partition')),
    messages.findIndex(line => line.endsWith('heal')),
  )
  const of = (name: string): number => apart.filter(line => line.includes(` ${name} counts`)).length
  expect([of('anna') > 0, of('ben') > 3, of('carla') > 3, of('dan') > 3]).toEqual([false, true, true, true])
  expect(counts).toMatchObject([
    { by: ['anna', 'ben'], twice: [] },
    { by: ['carla', 'dan'], twice: [7, 8, 9, 10] },
  ])
})

it.each([
  ['dying-leader', ['n1', 'n2', 'n1']],
  ['one-way', ['n1', 'n3']],
])('%s.yaml: another member leads, and a program counts on without a gap', async (name, leaders) => {
  const messages: string[] = []
  const { counts } = await simulateLab<CountReports>(FEATURES, readLab(example(name)), {
    say: line => messages.push(line),
  })
  expect(messages.flatMap(line => / (\w+) leads: /.exec(line)?.[1] ?? [])).toEqual(leaders)
  const numbers = messages.flatMap(line => / counts (\d+)$/.exec(line)?.[1] ?? [])
  // Twice a second for thirteen seconds, but for those in which it waits for a leader.
  expect(numbers.length).toBeGreaterThan(22)
  expect(numbers).toEqual(numbers.map((_, at) => `${at + 1}`))
  expect(counts).toMatchObject([{ counted: numbers.length, twice: [] }])
})

it('dying-device.yaml: a quorum device dies, helps one node to go on, and is told anew what it has forgotten', async () => {
  const messages: string[] = []
  const { counts } = await simulateLab<CountReports>(FEATURES, readLab(example('dying-device')), {
    say: line => messages.push(line),
  })
  const leaders = messages.flatMap(line => / (\w+) leads: /.exec(line)?.[1] ?? [])
  expect(leaders).toEqual(['n1', 'n2', 'n1', 'n2', 'n2'])
  const counted = messages.filter(line => / anna counts \d+$/.test(line)).map(line => Number.parseFloat(line))
  // Nobody has to wait for a node that is dead.
  expect(counted.filter((at, i) => i > 0 && at - counted[i - 1]! > 5)).toEqual([])
  expect(counts).toMatchObject([{ counted: counted.length, twice: [] }])
})

it('two nodes with a quorum device: the log of one rots, then that of the other; each time one goes on, and nothing is lost', async () => {
  const text = `
version: 1
name: x
nodes:
  n1: &member { services: { store: { directory: data, replicated: true } } }
  n2: *member
  device: { services: { witness: { directory: votes } } }
  anna:
links: [{ segment: lan, members: [n1, n2, device, anna] }]
events:
  - at 0s: found n1 n2 device=device
  - at 5s: count anna n1 n2
  - at 10s: rot n2 for=1s
  - at 15s: rot n1 for=1s
  - at 25s: kill n2 for=4s
  - at 30s: heal
`
  const messages: string[] = []
  const { counts } = await simulateLab<CountReports>(FEATURES, parseLab('f', text, { mode: 'sim' }), {
    say: line => messages.push(line),
  })
  expect(messages.flatMap(line => / (\w+) leads: /.exec(line)?.[1] ?? [])).toEqual(['n1', 'n2', 'n1'])
  expect(counts[0]!.twice).toEqual([])
  expect(counts[0]!.counted).toBeGreaterThan(25)
})

it('holders whose machines die begin again with them; one that stands still to the end is no trouble', async () => {
  const events = ['at 0s: hold a s', 'at 3s: power-off a for=1s', 'at 25s: kill s for=1s', 'at 40s: pause a']
  const text = `version: 1\nname: x\nnodes: {a: , s: {services: {store: {directory: d}}}}\nlinks: [a -- s]\nevents: [${events.join(', ')}]`
  const messages: string[] = []
  await simulateLab(FEATURES, parseLab('f', text, { mode: 'sim' }), {
    say: line => messages.push(line),
  })
  const turns = messages
    .filter(line => line.includes('a has the printer'))
    .map(line => Number.parseFloat(line))
  for (const [from, to] of [
    [0, 3],
    [4, 25],
    [26, 40],
  ] as const)
    expect(turns.some(at => at >= from && at < to)).toBe(true)
})
