import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { ETHERNET_LAB } from '../../../test/support/lab/ethernet-lab.ts'
import { parseLab, readLab } from '../file/lab-file.ts'
import { withSite } from '../inproc/inproc-foreground.ts'
import { askLab } from '../lab-client.ts'
import { LabDirectory } from '../lab-directory.ts'
import { simulateLab } from './lab.ts'

const example = (name: string): string =>
  new URL(`../../../docs/examples/labs/${name}.yaml`, import.meta.url).pathname
const STORM = example('storm')

describe('sim/lab', () => {
  it('storm.yaml: five nodes with 200 calls a second through cuts, a death and a partition; the same trace twice', async () => {
    const report = await simulateLab(readLab(STORM))
    const [ping, call] = report.traffic
    // n1 reaches n3 over n2 alone: routes stay as they are. The link is cut for 3 s, n2 dead for 2 s, and n1 apart for 3 s.
    expect([ping!.sent, call!.sent]).toEqual([231, 4_601])
    expect(ping!.answered).toBeGreaterThan(130)
    expect(ping!.answered).toBeLessThanOrEqual(151)
    expect(call!.answered).toBeGreaterThan(2_600)
    // Calls of the last second of each trouble wait, and are answered after it.
    expect(call!.answered).toBeLessThanOrEqual(3_601)
    expect(await simulateLab(readLab(STORM))).toEqual(report)
  })

  it('switches carry frames: neighbours in one subnet reach each other while their switch is there', async () => {
    const events = 'events: [{ at 10s: kill s1 for=5s }]'
    const report = await simulateLab(parseLab('f', `${ETHERNET_LAB}${events}\n`, { mode: 'sim' }))
    const pings = report.traffic.filter(({ kind }) => kind === 'ping')
    const cutOff = pings.filter(({ sent, answered }) => sent - answered === 5)
    expect(cutOff.map(({ from, to }) => `${from} ${to}`).join()).toBe(
      'a b,a r,a host,b a,b r,b host,r a,r b,host a,host b',
    )
    expect(pings.filter(({ sent, answered }) => sent === answered)).toHaveLength(pings.length - cutOff.length)
    expect(await simulateLab(parseLab('f', `${ETHERNET_LAB}${events}\n`, { mode: 'sim' }))).toEqual(report)
  })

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
    const { counts } = await simulateLab(parseLab('f', text, { mode: 'sim' }))
    expect(counts).toMatchObject([{ by: ['p'], stores: ['a', 'b', 'c'], twice: [] }])
    // Without c they never stop. Without a they do until another one leads.
    expect(counts[0]!.counted).toBeGreaterThan(80)
  })

  it('lease.yaml: a holder that stood still is refused when it wakes up; somebody else had the lease meanwhile', async () => {
    const said: string[] = []
    await simulateLab(readLab(example('lease')), {
      say: line => said.push(line.replace(/: number \d+$/, '')),
    })
    const pausedAt = said.indexOf('5.000 s: pause anna')
    const wakeAt = said.indexOf('20.000 s: continue anna')
    expect(said[pausedAt - 1]).toMatch(/ anna has the printer$/)
    const meanwhile = said.slice(pausedAt + 1, wakeAt)
    expect(meanwhile.length).toBeGreaterThan(2)
    for (const line of meanwhile) expect(line).toMatch(/ ben has the printer$/)
    expect(said[wakeAt + 1]).toMatch(/^20\.\d+ s: anna is refused: this lease has ended/)
    expect(said.slice(wakeAt).some(line => line.endsWith('anna has the printer'))).toBe(true)
  })

  it('reservation.yaml: there is one master, until the device fails: then there is none, though both nodes are well', async () => {
    const said: string[] = []
    await simulateLab(readLab(example('reservation')), { say: line => said.push(line) })
    const masters = said
      .filter(line => line.includes('master'))
      .map(line => line.replace(/^(\d+)\.\d+/, '$1'))
    expect(masters).toMatchInlineSnapshot(`
      [
        "0 s: hold n1 device as=master",
        "0 s: n1 is the master",
        "1 s: hold n2 device as=master",
        "13 s: n2 is the master",
        "43 s: n2 is no longer the master",
        "64 s: n1 is the master",
      ]
    `)
  })

  it('master.yaml: a master dies, and others have its place and its work; a link that comes and goes is left alone at last', async () => {
    const said: string[] = []
    await simulateLab(readLab(example('master')), { say: line => said.push(line) })
    const find = (from: number, pattern: RegExp): number =>
      Number.parseFloat(said.find(line => Number.parseFloat(line) >= from && pattern.test(line)) ?? 'NaN')
    expect(find(0, /n1 \(master\), n2, n3$/)).toBeLessThan(1)
    expect(find(0, /n1: \d \d, n2: \d \d, n3: \d \d$/)).toBeLessThan(1)
    const [view, work] = [find(5, /n2 \(master\), n3$/), find(5, /n2: \d \d \d, n3: \d \d \d$/)]
    expect(view).toBeLessThan(5 + 4.6)
    expect(work).toBeLessThan(view + 0.1)
    // It is back at 56 s, and its last drop was noticed at 54 s.
    expect(said.filter(line => /n3 dropped out/.test(line))).toHaveLength(4)
    expect(find(47, /view \d+ .*n3/)).toBeGreaterThan(113)
    expect(find(113, /n1: \d \d, n2: \d \d, n3: \d \d$/)).toBeLessThan(116)
  })

  it('workers.yaml: a node dies that leads the store and the cluster; the others have its work, and share it when it is back', async () => {
    const said: string[] = []
    await simulateLab(readLab(example('workers')), { say: line => said.push(line) })
    const find = (from: number, pattern: RegExp): number =>
      Number.parseFloat(said.find(line => Number.parseFloat(line) >= from && pattern.test(line)) ?? 'NaN')
    expect(find(2, /n[23] leads: /)).toBeLessThan(12)
    expect(find(10, /view \d+ of shop: n2 \(master\), n3$/)).toBeLessThan(17)
    expect(find(10, /work of n2: \d \d \d, n3: \d \d \d$/)).toBeLessThan(17)
    expect(find(25, /work of n1: \d \d, n2: \d \d, n3: \d \d$/)).toBeLessThan(28)
  })

  it('commit.yaml: the coordinator dies at each step, and nothing is half done', async () => {
    const { commits } = await simulateLab(readLab(example('commit')))
    const all = ['n1', 'n2', 'n3']
    expect(commits).toMatchObject([{ undone: all }, { undone: all }, { done: all }, { done: all }])
  })

  it('three-phase.yaml: under a partition three-phase commit is half done, E3PC is not', async () => {
    const { commits } = await simulateLab(readLab(example('three-phase')))
    const all = ['n1', 'n2', 'n3']
    expect(commits).toMatchObject([
      { protocol: 'three-phase', done: all },
      { protocol: 'three-phase', done: ['n1', 'n2'], undone: ['n3'] },
      { protocol: 'e3pc', done: all },
    ])
  })

  it('election.yaml: a node that hears nobody does not keep the others from electing one; who comes late hears of it', async () => {
    const { elections } = await simulateLab(readLab(example('election')))
    const of = (number: number, what: string): unknown[] =>
      elections.flatMap(step => (step.election === number && step.what === what ? [step] : []))
    expect(of(1, 'nominates').map(step => (step as { member: string }).member)).toEqual(['n1', 'n2', 'n3'])
    expect(of(1, 'judges')).toMatchObject([
      { member: 'n3', who: 'n3', by: 'n3' },
      { member: 'n1', who: 'n3', by: 'n3' },
      { member: 'n2', who: 'n3', by: 'n3' },
    ])
    expect(of(1, 'has-majority')).toMatchObject([{ member: 'n3', members: ['n1', 'n2', 'n3'] }])
    expect(of(1, 'announces')).toMatchObject([{ member: 'n3', who: 'n3' }])
    expect(of(1, 'has-quorum')).toMatchObject([{ who: 'n3', members: ['n1', 'n2', 'n3'] }])
    expect(of(1, 'hears-winner')).toMatchObject([
      { member: 'n1' },
      { member: 'n2' },
      { member: 'n5', who: 'n3' },
      { member: 'n4', who: 'n3' },
    ])
    expect(of(2, 'has-quorum')).toMatchObject([{ who: 'n5' }])
    expect(of(2, 'hears-winner')).toHaveLength(4)
  })

  it('split-brain.yaml: a minority waits, a majority goes on; stores without that rule give numbers twice', async () => {
    const said: string[] = []
    const { counts } = await simulateLab(readLab(example('split-brain')), { say: line => said.push(line) })
    const apart = said.slice(
      said.findIndex(line => line.includes('partition')),
      said.findIndex(line => line.endsWith('heal')),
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
    const said: string[] = []
    const { counts } = await simulateLab(readLab(example(name)), { say: line => said.push(line) })
    expect(said.flatMap(line => / (\w+) leads: /.exec(line)?.[1] ?? [])).toEqual(leaders)
    const numbers = said.flatMap(line => / counts (\d+)$/.exec(line)?.[1] ?? [])
    // Twice a second for thirteen seconds, but for those in which it waits for a leader.
    expect(numbers.length).toBeGreaterThan(22)
    expect(numbers).toEqual(numbers.map((_, at) => `${at + 1}`))
    expect(counts).toMatchObject([{ counted: numbers.length, twice: [] }])
  })

  it('dying-device.yaml: a quorum device dies, helps one node to go on, and is told anew what it has forgotten', async () => {
    const said: string[] = []
    const { counts } = await simulateLab(readLab(example('dying-device')), { say: line => said.push(line) })
    const leaders = said.flatMap(line => / (\w+) leads: /.exec(line)?.[1] ?? [])
    expect(leaders).toEqual(['n1', 'n2', 'n1', 'n2', 'n2'])
    const counted = said.filter(line => / anna counts \d+$/.test(line)).map(line => Number.parseFloat(line))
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
    const said: string[] = []
    const { counts } = await simulateLab(parseLab('f', text, { mode: 'sim' }), {
      say: line => said.push(line),
    })
    expect(said.flatMap(line => / (\w+) leads: /.exec(line)?.[1] ?? [])).toEqual(['n1', 'n2', 'n1'])
    expect(counts[0]!.twice).toEqual([])
    expect(counts[0]!.counted).toBeGreaterThan(25)
  })

  it('holders whose machines die begin again with them; one that stands still to the end is no trouble', async () => {
    const events = [
      'at 0s: hold a s',
      'at 3s: power-off a for=1s',
      'at 25s: kill s for=1s',
      'at 40s: pause a',
    ]
    const text = `version: 1\nname: x\nnodes: {a: , s: {services: {store: {directory: d}}}}\nlinks: [a -- s]\nevents: [${events.join(', ')}]`
    const said: string[] = []
    await simulateLab(parseLab('f', text, { mode: 'sim' }), { say: line => said.push(line) })
    const turns = said.filter(line => line.includes('a has the printer')).map(line => Number.parseFloat(line))
    for (const [from, to] of [
      [0, 3],
      [4, 25],
      [26, 40],
    ] as const)
      expect(turns.some(at => at >= from && at < to)).toBe(true)
  })

  it('without events all neighbours ping and call each other; another seed is another run', async () => {
    const text =
      'version: 1\nname: x\nnodes: {a: , b: {services: {echo: true, iperf: true, files: {directory: d}}}}\nlinks: [a -- b]\n'
    const said: string[] = []
    const run = (seed: number) =>
      simulateLab(parseLab('f', text, { mode: 'sim', seed }), { seconds: 3, say: line => said.push(line) })
    const report = await run(1)
    expect(report.traffic.map(({ kind, from, sent, answered }) => [kind, from, sent, answered])).toEqual([
      ['ping', 'a', 4, 4],
      ['call', 'a', 4, 4],
      ['ping', 'b', 4, 4],
      ['call', 'b', 4, 4],
    ])
    expect(said.join('\n')).toContain('b: the service "files" is not simulated')
    expect((await run(2)).trace).not.toBe(report.trace)
  })

  it('iperf: a link without a limit has what a sender may, others what the link lets through; one server has one test at a time', async () => {
    const run = (impair: string) => {
      const text = `version: 1\nname: x\nnodes: {a: , b: {services: {iperf: {port: 5000}}}}\nlinks: [{endpoints: [a, b], impair: {${impair}}}]\n`
      const events = ['at 0s: iperf a b for=2s', 'at 1s: iperf a b']
      return simulateLab(parseLab('f', `${text}events: [${events.join(', ')}]`, { mode: 'sim' }))
    }
    const free = await run('')
    expect(free.iperf).toMatchObject([
      { from: 'a', to: 'b', seconds: 2, retransmits: 0, failed: null },
      { received: 0, failed: expect.stringContaining('busy with another test') as string },
    ])
    expect(Math.round(free.iperf[0]!.bitsPerSecond / 1e6)).toBe(100)
    expect(free.iperf[0]!.received).toBe(free.iperf[0]!.sent)
    // From its beginning: the last event ends when two seconds are over.
    expect(free.seconds).toBe(7)
    const slow = await run('rate: 10mbit, delay: 5ms')
    expect(slow.iperf[0]!.bitsPerSecond).toBeGreaterThan(8e6)
    expect(slow.iperf[0]!.bitsPerSecond).toBeLessThan(10e6)
    expect(await run('rate: 10mbit, delay: 5ms')).toEqual(slow)
  })

  it('iperf: machines die meanwhile, and the next test begins anew', async () => {
    const events = [
      'at 0s: iperf a b for=9s',
      'at 1s: power-off a for=1s',
      'at 3s: kill b for=1s',
      'at 5s: iperf a b',
      'at 7s: iperf a b for=9s',
    ]
    const text = 'version: 1\nname: x\nnodes: {a: , b: {services: [iperf]}}\nlinks: [a -- b]\n'
    const topology = parseLab('f', `${text}events: [${events.join(', ')}]`, { mode: 'sim' })
    const { iperf } = await simulateLab(topology, { seconds: 8 })
    expect(iperf.map(({ failed }) => failed)).toEqual(['a has died', null, 'the lab ended before it'])
    expect(() => parseLab('f', `${text}events: [at 0s: iperf b a]`, { mode: 'sim' })).toThrow(
      'iperf: a has no server for it; write "services: [iperf]" there',
    )
  })

  it('faults of machines and links, each undone after its time', async () => {
    const events = [
      'at 0s: ping a b every=100ms',
      'at 950ms: cut b--a from=b for=1s',
      'at 2950ms: pause b for=900ms',
      'at 3950ms: power-off b for=1s',
      'at 5950ms: impair a--b delay=20ms for=1s',
      'at 5960ms: clock b speed=1.5 wall=-1440min for=1s',
      'at 5970ms: disk b error=10% stall=5ms for=1s',
    ]
    const text =
      'version: 1\nname: x\nnodes: {a: , b: }\nlinks: [{endpoints: [a, b], impair: {delay: 1ms}}]\n'
    const said: string[] = []
    const topology = parseLab('f', `${text}events: [${events.join(', ')}]`, { mode: 'sim' })
    const { traffic } = await simulateLab(topology, { say: line => said.push(line), seconds: 8 })
    // Silent for a second each time; one that is paused answers what still waits for its answer, late.
    expect(traffic[0]).toMatchObject({ sent: 81, answered: 61, maxMs: 851 })
    expect(said.slice(1)).toEqual(
      expect.arrayContaining([
        '4.950 s: start b',
        '6.950 s: impair a--b delay=1ms',
        '6.960 s: clock b is healthy again',
        '6.970 s: disk b is healthy again',
      ]),
    )
  })

  it('at a pace commands take part, and a file with them as events repeats the run', async () => {
    const text = 'version: 1\nname: x\nnodes: {a: , b: }\nlinks: [{endpoints: [a, b], impair: {loss: 20%}}]\n'
    const topology = parseLab('f', text, { mode: 'sim' })
    const state = mkdtempSync(join(tmpdir(), 'putnext-lab-'))
    const end = new AbortController()
    const ask = async (): Promise<void> => {
      const directory = new LabDirectory('x', state)
      expect(await askLab(directory)).toMatchObject({ down: [] })
      expect(await askLab(directory, 'cut b--a')).toMatchObject({ down: ['a--b'] })
      await expect(askLab(directory, 'cut a--c')).rejects.toThrow('there is no link "a--c"')
      // Its peers are told, which takes some virtual time.
      for (const what of ['join a--b', 'stop a', 'start a', 'impair a--b delay=3ms'])
        await askLab(directory, what)
      end.abort()
    }
    try {
      let asked: Promise<void> | null = null
      const report = await withSite(topology, { say: () => {}, state }, site => {
        const up: typeof site.up = async lab => {
          await site.up(lab)
          asked = ask()
        }
        const pace = { secondsPerSecond: 50, signal: end.signal, site: { ...site, up } }
        return simulateLab(topology, { pace })
      })
      await asked
      expect(report.commands).toHaveLength(5)
      const again = parseLab('f', `${text}events: [${report.commands.join(', ')}]`, { mode: 'sim' })
      expect(await simulateLab(again, { seconds: report.seconds })).toEqual({ ...report, commands: [] })
    } finally {
      rmSync(state, { recursive: true, force: true })
    }
  })
})
