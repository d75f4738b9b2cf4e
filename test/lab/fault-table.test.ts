/** The table "What a client sees" of the guide to faults holds in every mode, on links, segments and switches. */
import { readFileSync } from 'node:fs'
import { connect as connectToFile } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { type LabFileInput, startLab } from '../../src/entry/lab.ts'
import { startLab as simulate } from '../../src/entry/sim.ts'
import { cidrAddress } from '../../src/lab/topology/addressing.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { connect } from '../../src/stack/socket/net/net.ts'
import { until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const CLIENT = fileURLToPath(new URL('fault-client.mjs', import.meta.url))
const ECHO = `net.createServer(one => one.on('error', () => {}).pipe(one)).listen(7, () => console.log('ready'))`
const GUIDE = readFileSync(new URL('../../docs/guides/faults.md', import.meta.url), 'utf8')
const ROWS = /## What a client sees\n[^|]*((?:\|.*\n)+)/
  .exec(GUIDE)![1]!
  .split('\n')
  .slice(2, -1)
  .map(line => line.replaceAll('`', '').slice(2, -2).split(' | ') as [string, string, ...string[]])

/** The port 5432 of the table is that of `echo`. The other one is closed, so its answer is a refusal. */
const [PORT, OTHER_PORT] = [7, 8]
/** How long a client waits that must get no answer, after the others have theirs. Linux gives ARP up after 3 s. */
const [SILENCE_MS, ARP_MS] = [150, 3_500]
const [CLIENTS, SERVERS] = [
  ['stack1', 'linux1'],
  ['stack2', 'linux2'],
] as const

/** In namespaces, the client is a stack and a kernel host by turns. */
const OUTAGES = [
  ['pause', 'continue'],
  ['pause', 'continue'],
  ['kill', 'start'],
  ['power-off', 'start'],
  ['stop', 'start'],
] as const

const WIRINGS = {
  link: { links: CLIENTS.flatMap(one => SERVERS.map(other => `${one} -- ${other}`)) },
  segment: { links: [{ segment: 'lan', members: [...CLIENTS, ...SERVERS] }] },
  switch: { ethernet: true, links: [...CLIENTS, ...SERVERS].map(name => `${name} -- hub`) },
}
type Wiring = keyof typeof WIRINGS

const fileOf = (wiring: Wiring): LabFileInput => ({
  nodes: {
    stack1: {},
    linux1: { kind: 'linux' },
    stack2: { services: ['echo'] },
    linux2: { kind: 'linux' },
    ...(wiring === 'switch' && { hub: { kind: 'switch' } }),
  },
  ...WIRINGS[wiring],
  expect: ['late'],
})

/** A connection, with what its program has seen: `connected`, `echoed`, or the code of an error. */
interface Call {
  readonly seen: string[]
  write(): void
  end(): void
}

interface Bench {
  readonly isLinux: (node: string) => boolean
  fault(words: string): Promise<unknown>
  addresses(node: string): string[]
  call(from: string, address: string, port: number): Call
  nowMs(): number
  sleep(ms: number): Promise<unknown>
  until(condition: () => boolean, what: string): Promise<unknown>
  /** The addresses that Linux cannot use yet. */
  tentative?(node: string): Promise<string>
  end(): Promise<unknown>
}

function callFromStack(stack: Parameters<typeof connect>[0], host: string, port: number): Call {
  const seen: string[] = []
  const socket = connect(stack, { host, port })
    .on('connect', () => seen.push('connected'))
    .on('data', () => seen.push('echoed'))
    .on('error', (error: NodeJS.ErrnoException) => seen.push(error.code!))
  return { seen, write: () => socket.write('x'), end: () => socket.destroy() }
}

function callFromLinux(path: string, address: string, port: number): Call {
  const seen: string[] = []
  const socket = connectToFile(path).on('data', lines => seen.push(...String(lines).trim().split('\n')))
  socket.write(`${address} ${port}`)
  return { seen, write: () => socket.write('x'), end: () => socket.destroy() }
}

async function simulatedBench(wiring: Wiring): Promise<Bench> {
  const { world, lab } = await simulate(fileOf(wiring))
  await world.run(100)
  return {
    isLinux: () => false,
    fault: words => lab.happen(words),
    addresses: node => lab.topology.nodes.find(({ name }) => name === node)!.addresses.map(cidrAddress),
    call: (from, address, port) => callFromStack(lab.node(from), address, port),
    nowMs: () => world.nowMs,
    sleep: ms => world.run(ms),
    async until(condition, what) {
      for (let step = 0; step < 3_000 && !condition(); step++) await world.run(10)
      expect(condition(), what).toBe(true)
    },
    end: () => world.end(),
  }
}

async function realBench(wiring: Wiring, mode: 'inproc' | 'netns'): Promise<Bench> {
  const lab = await startLab(fileOf(wiring), { mode })
  const isLinux = (node: string): boolean => mode === 'netns' && node.startsWith('linux')
  const path = `${state.path}/${wiring}.client`
  const hosts = new Map<string, Parameters<typeof connect>[0]>()
  for (const name of CLIENTS)
    if (isLinux(name)) await (await lab.spawn(name, [process.execPath, CLIENT, path])).waitForOutput('ready')
    else hosts.set(name, await lab.host(name))
  if (isLinux('linux2'))
    await (await lab.spawn('linux2', [process.execPath, '-e', ECHO])).waitForOutput('ready')
  return {
    isLinux,
    fault: words => lab.fault(words),
    addresses: node => [lab.address(node, 4), lab.address(node, 6)],
    call: (from, address, port) =>
      isLinux(from) ? callFromLinux(path, address, port) : callFromStack(hosts.get(from)!, address, port),
    nowMs: () => performance.now(),
    sleep: delay,
    until,
    tentative: async node => (await lab.exec(node, ['ip', '-6', 'address', 'show', 'tentative'])).stdout,
    end: () => lab.close(),
  }
}

interface Scene {
  readonly bench: Bench
  readonly wiring: Wiring
  readonly app: string
  readonly db: string
  readonly web: string
  /** What stands for LINK, and whether that is a whole link. */
  readonly link: string
  readonly isWhole: boolean
}

/** @returns what a new connection sees, or nothing for silence */
function outcomeOf(cell: string, losesRoutes: boolean): string[] {
  const outcomes: Record<string, string[]> = {
    answer: ['answer'],
    'late answer': ['answer'],
    silence: [],
    'silence, or ENETUNREACH': losesRoutes ? ['ENETUNREACH'] : [],
  }
  expect(outcomes, 'a cell of the table').toHaveProperty([cell])
  return outcomes[cell]!
}

const answers = ({ seen }: Call): string[] =>
  seen.map(word => (word === 'connected' || word === 'ECONNREFUSED' ? 'answer' : word))

/** Makes the calls of the table's three columns, over IPv4 and IPv6. */
async function expectCalls(
  scene: Scene,
  cells: readonly string[],
  what: string,
  waitMs: number,
): Promise<void> {
  const { bench, app, db, web } = scene
  const startMs = bench.nowMs()
  const columns = [
    [app, PORT],
    [app, OTHER_PORT],
    [web, PORT],
  ] as const
  const calls = columns.flatMap(([from, port], i) =>
    bench.addresses(db).map(address => ({
      name: `${what}: ${from} to ${address} port ${port}`,
      call: bench.call(from, address, port),
      isLate: cells[i] === 'late answer',
      wanted: outcomeOf(cells[i]!, bench.isLinux(from) && scene.isWhole),
    })),
  )
  const late = calls.filter(({ isLate }) => isLate)
  if (late.length > 0) {
    await bench.until(() => late.some(({ call }) => call.seen.length > 0), what)
    expect(bench.nowMs() - startMs, what).toBeGreaterThanOrEqual(195)
  }
  for (const { name, call, wanted } of calls) await bench.until(() => call.seen.length >= wanted.length, name)
  if (calls.some(({ wanted }) => wanted.length === 0)) await bench.sleep(waitMs)
  for (const { name, call, wanted } of calls) {
    expect(answers(call), name).toEqual(wanted)
    call.end()
  }
}

async function expectRow(scene: Scene, [fault, repair, ...cells]: (typeof ROWS)[number]): Promise<void> {
  const { bench, wiring, app, db, link } = scene
  const inLab = (words: string): string =>
    words
      .replace('LINK', link)
      .replace(/\bapp\b/g, app)
      .replace(/\bdb\b/g, db)
      .replace('5432', `${PORT}`)
  const open = bench.call(app, bench.addresses(db)[0]!, PORT)
  await bench.until(() => open.seen.length === 1, `before ${inLab(fault)}`)
  await bench.fault(inLab(fault))
  // A change of the impairments ends no cut.
  if (fault.startsWith('cut')) await bench.fault(inLab(`clear ${fault.split(' ')[1]}`))
  const isLong =
    fault.startsWith('partition') && wiring !== 'switch' && bench.isLinux(app) && bench.isLinux(db)
  await expectCalls(scene, cells, inLab(fault), isLong ? ARP_MS : SILENCE_MS)
  if (repair !== 'nothing') await bench.fault(inLab(repair))
  if (fault === 'cut LINK' && bench.isLinux(app)) expect(await bench.tentative!(app)).toBe('')
  await expectCalls(scene, ['answer', 'answer', 'answer'], `after ${inLab(fault)}`, 0)
  if (cells[3] === 'survives') open.write()
  await bench.until(() => open.seen.length === 2, `the open connection after ${inLab(fault)}`)
  expect(open.seen, inLab(fault)).toEqual(['connected', cells[3] === 'survives' ? 'echoed' : cells[3]])
  open.end()
}

/** Sets two faults while the server's node is down, and repairs them while it is down again. */
async function expectAcross(scene: Scene, down: string, up: string): Promise<void> {
  const { bench, db, web, link } = scene
  const whileDown = async (...faults: string[]): Promise<void> => {
    for (const words of [`${down} ${db}`, ...faults, `${up} ${db}`]) await bench.fault(words)
  }
  const [port, what] = [`${web}--${db}:${PORT}`, `${down} ${db}`]
  await whileDown(`impair ${link} loss=100%`, `cut ${port}`)
  await expectCalls(scene, ['silence', 'silence', 'silence'], what, SILENCE_MS)
  await whileDown(`reset ${link}`, `join ${port}`)
  await expectCalls(scene, ['answer', 'answer', 'answer'], `after ${what}`, 0)
}

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
})
afterAll(() => {
  vi.unstubAllEnvs()
  state.remove()
})

it.each([
  ['cut stack2:7 from=stack1', 'or name the other node too: stack1--stack2:7'],
  ['cut hub:7', 'hub has no address'],
  ['impair stack2:7 seed=1', 'takes no "seed" in a lab'],
  ['impair stack1--hub direction=in', 'takes no "direction" in a lab'],
  ['reset-connections stack2:65536', 'takes one of NODE, NODE:PORT'],
])('refuses %s', async (words, reason) => {
  const bench = await simulatedBench('switch')
  await expect(bench.fault(words)).rejects.toThrow(reason)
  await bench.end()
})

it('a pop passes over the fault of a port', async () => {
  await using lab = await startLab({ nodes: { a: {}, b: {} }, links: ['a -- b'] }, { mode: 'inproc' })
  await lab.push('b', 'null')
  await lab.fault('cut b:7 from=b')
  await lab.pop('b')
  await expect(lab.pop('b')).rejects.toThrow('no module to pop')
  const control = await lab.control('b')
  await expect(control.change({ op: 'pop', stream: 'eth0' })).rejects.toThrow('is a fault of the lab')
})

const REASONS = { sim: '', inproc: '', netns: missing('shim', 'namespaces', 'tun') || missingProgram('ip') }
for (const [mode, reason] of Object.entries(REASONS) as [keyof typeof REASONS, string][])
  describe.skipIf(reason !== '')(
    titleWithSkipReason(`mode ${mode}`, reason),
    { concurrent: mode !== 'sim' },
    () => {
      it.each(Object.keys(WIRINGS) as Wiring[])('on a %s', async wiring => {
        const bench = await (mode === 'sim' ? simulatedBench(wiring) : realBench(wiring, mode))
        // Only in namespaces do the two kinds of nodes differ.
        const kinds = mode === 'netns' ? 2 : 1
        try {
          for (const [i, app] of CLIENTS.slice(0, kinds).entries())
            for (const db of SERVERS.slice(0, kinds)) {
              const scene = { bench, wiring, app, db, web: CLIENTS[1 - i]! }
              const between = { ...scene, link: `${app}--${db}`, isWhole: wiring === 'link' }
              for (const row of ROWS) await expectRow(between, row)
              const whole = { ...scene, link: wiring === 'switch' ? `${app}--hub` : 'lan', isWhole: true }
              const [cut, join, first] = ROWS.find(([fault]) => fault === 'cut LINK')!
              if (wiring === 'switch')
                for (const row of ROWS.filter(([fault]) => fault.includes('LINK')))
                  await expectRow(whole, row)
              if (wiring === 'segment')
                await expectRow(whole, [cut, join, first!, first!, first!, 'survives'])
            }
          for (const db of wiring === 'switch' ? [] : SERVERS.slice(0, kinds))
            for (const [i, [down, up]] of OUTAGES.entries()) {
              const [app, web] = [CLIENTS[i % kinds]!, CLIENTS[1 - (i % kinds)]!]
              if (wiring === 'link' || i === 0)
                await expectAcross(
                  { bench, wiring, app, db, web, link: `${app}--${db}`, isWhole: false },
                  down,
                  up,
                )
            }
        } finally {
          await bench.end()
        }
      })
    },
  )
