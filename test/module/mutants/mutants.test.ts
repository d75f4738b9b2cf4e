/**
 * Wrong versions of the example modules run in a node, under TCP in both directions. Another connection of the same
 * node does not pass the module, and must not notice. A quarter of the mutants runs in CI, and all with --release.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { transformSync } from 'rolldown/utils'
import { afterAll, describe, expect, it } from 'vitest'
import type { Node } from '../../../src/entry/node.ts'
import { checkNodeConfig } from '../../../src/entry/node.ts'
import { World } from '../../../src/entry/sim.ts'
import { TcpConnection } from '../../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../src/stack/socket/tcp/listener.ts'
import type { Stream } from '../../../src/stack/streams/stream.ts'
import { moduleTemplate } from '../../../src/tools/cli/module/module-template.ts'
import { ROOT } from '../../project/tree.ts'
import { sized } from '../../support/run-size.ts'
import { RUN_SEED, seededBytes } from '../../support/seed.ts'
import { type Mutant, mutantsOf, withLoopGuards } from './mutate.ts'

const DATA = seededBytes(150_000)
const LOOPS_MAX = 200_000
const CONSUMING = ['putnext', 'freemsg', 'putq', 'putbq', 'free', 'push', 'drop']
const ENTRIES = {
  congestion: 'transport/congestion/index',
  connection: 'module/connection',
  driver: 'driver/index',
  packet: 'packet/index',
  queue: 'module/queue',
  streams: 'checks/index',
  transport: '../entry/transport',
}

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')
const example = (name: string): string => read(`docs/examples/modules/${name}`)

/** The procedures that the reference gives for flow control, for both directions. */
const queueing = `import { canputnext, flushAsAsked, getq, isHighPriority, M_FLUSH, putbq, putnext, putq } from 'putnext/streams'
${/```js\n(function writePut[^`]*)```/.exec(read('docs/reference/modules.md'))![1]}
const side = { put: writePut, service: writeService }
export default { name: 'queueing', hiwat: 8192, lowat: 2048, open: () => null, close() {}, read: side, write: side }`

interface Subject {
  readonly name: string
  readonly source: string
  /** Where it runs. By default it is pushed on the link. */
  readonly as?: 'connection' | 'transport' | 'queue' | 'congestion' | 'driver'
  /** The options at the node with the mutant, and at its peer, which runs the correct module. */
  readonly options?: readonly [unknown, unknown]
}

const QUEUE = { queue: 'red:min=2:max=9:weight=0.2' }
const [NEAR, FAR] = ['10.0.1.1', '10.0.1.2']
const SUBJECTS: readonly Subject[] = [
  {
    name: 'hole',
    source: example('black-hole.mjs').replace('> 500', '> 500 && ++count % 7 === 0').concat('let count = 0'),
  },
  { name: 'made', source: moduleTemplate('made', '0', null)['made.mjs']!, options: [{ every: 9 }, {}] },
  {
    name: 'cipher',
    source: example('cipher.mjs'),
    options: [{ secret: 'only a test' }, { secret: 'only a test' }],
  },
  { name: 'pace', source: example('templates/plain.ts') },
  { name: 'pace', source: example('templates/plain.ts'), as: 'connection' },
  { name: 'framing', source: read('test/module/mutants/framing.mjs') },
  { name: 'queueing', source: queueing },
  { name: 'queueing', source: queueing, as: 'connection' },
  {
    name: 'tunnel',
    source: example('tunnel.ts'),
    options: [
      { local: NEAR, remote: FAR },
      { local: FAR, remote: NEAR },
    ],
  },
  { name: 'compress', source: example('compress.ts'), as: 'connection' },
  {
    name: 'nat',
    source: example('nat.ts'),
    options: [
      { inside: NEAR, outside: '10.0.1.99', mss: 1_200 },
      { inside: FAR, outside: FAR },
    ],
  },
  { name: 'sr', source: example('selective-repeat.ts'), as: 'transport' },
  { name: 'red', source: example('red.ts'), as: 'queue' },
  { name: 'vegas', source: example('vegas.ts'), as: 'congestion' },
  { name: 'dctcp', source: example('dctcp.ts'), as: 'congestion' },
  { name: 'bond', source: example('bond.ts'), as: 'driver' },
]

const folder = mkdtempSync(join(tmpdir(), 'putnext-mutants-'))
afterAll(() => rmSync(folder, { recursive: true }))
let files = 0

function save(source: string): string {
  const path = join(folder, `${++files}.mjs`)
  const ours = (_: string, entry: keyof typeof ENTRIES): string =>
    JSON.stringify(new URL(`../../../src/stack/${ENTRIES[entry]}.ts`, import.meta.url).href)
  writeFileSync(path, withLoopGuards(source).replace(/['"]putnext\/(\w+)['"]/g, ours))
  return path
}

/** One end of a connection. It sends DATA, and expects DATA. */
class End {
  got = 0
  isWrong = false
  error: string | null = null
  private sent = 0
  private readonly socket: TcpConnection
  private static readonly into = Buffer.alloc(65_536)

  constructor(socket: TcpConnection) {
    this.socket = socket
    socket.set({ sendBytes: 16_384, receiveBytes: 16_384 })
    socket.onClosed = (_, error) => (this.error ??= error?.code ?? null)
  }

  step(): void {
    try {
      for (let size = 1; size > 0 && this.sent < DATA.length; this.sent += size)
        size = this.socket.write(DATA.subarray(this.sent, this.sent + 1_900))
      const size = this.socket.fill(End.into, 0, 20_000)
      this.isWrong ||= !End.into.subarray(0, size).equals(DATA.subarray(this.got, this.got + size))
      this.got += size
    } catch (error) {
      this.error ??= String(error)
    }
  }
}

const wire = (name: string): object => ({ name, driver: 'wire', wire: name })
const linkTo = (name: string, address: string): object => ({ ...wire(name), addresses: [`${address}/24`] })

/** The link `ab` as a bond of two wires, with the driver in a file. */
function bonded(file: string, address: string): object[] {
  const lower = ['left', 'right']
  const bond = { name: 'ab', driver: { [file]: { probeMs: 100 } }, lower, addresses: [`${address}/24`] }
  return [...lower.map(wire), bond].map(link => ({ ...link, ethernet: true }))
}

const start = (world: World, name: string, links: object[]): Promise<Node> =>
  world.start(checkNodeConfig({ version: 1, name, arena: { size: '16MiB' }, links }))

async function connect(
  world: World,
  from: Node,
  to: Node,
  address: string,
  how = {},
): Promise<TcpConnection[]> {
  const listener = TcpListener.open(to.runtime, { port: 7, ...how })
  const near = TcpConnection.connect(from.runtime, { address, port: 7, ...how })
  // A link may lose the handshake, and a wrong module may prevent it.
  for (let tries = 0; tries < 20; tries++) {
    await world.run(tries === 0 ? 10 : 500)
    const far = listener.accept()
    if (far !== null) return [near, far]
  }
  return [near]
}

async function run({ name, options, as }: Subject, correct: string, wrong: string) {
  const events: string[] = []
  const world = new World({
    onEvent: (node, event) => event.level !== 'info' && events.push(`${node} ${event.name} ${event.text}`),
  })
  let [loops, isReached] = [0, false]
  Object.assign(globalThis, {
    reached: () => (isReached = true),
    looping() {
      if (++loops > LOOPS_MAX) throw new Error('an endless loop in the module itself')
    },
  })
  const between = (file: string, address: string): object[] =>
    as === 'driver' ? bonded(file, address) : [linkTo('ab', address)]
  const node = await start(world, 'a', [...between(wrong, NEAR), linkTo('ac', '10.0.2.1')])
  const peer = await start(world, 'b', between(correct, FAR))
  const other = await start(world, 'c', [linkTo('ac', '10.0.2.2')])
  await world.still(Promise.all([node.loadModules(wrong), peer.loadModules(correct)]))
  let refusal = ''
  const push = (streams: readonly { stream: Stream }[]): void => {
    try {
      for (const at of [1, 0]) streams[at]!.stream.push(name, options?.[at])
    } catch (error) {
      refusal = String(error)
    }
  }
  const links = [node, peer].map(({ links }) => links.get('ab')!)
  if (as === undefined) push(links)
  // A full queue and some loss reach the code for drops, retransmissions and reduced windows.
  else if (as !== 'connection')
    links[0]!.stream.push('impair', { rate: '20mbit', ...(as === 'queue' ? QUEUE : { loss: '2%' }) })
  const how =
    as === 'transport' ? { transport: name } : as === 'congestion' ? { settings: { congestion: name } } : {}
  const sockets = [
    ...(await connect(world, node, other, '10.0.2.2')),
    // A wrong module may take its link down.
    ...(await connect(world, node, peer, FAR, how).catch(() => [])),
  ]
  const ends = sockets.map(socket => new End(socket))
  if (as === 'connection') push(sockets.slice(2))
  for (let i = 0; i < 60 && ends.some(({ got }) => got < DATA.length); i++) {
    for (const end of ends) end.step()
    await world.run(i < 40 ? 5 : 600)
  }
  const failures = world.nodes.flatMap(({ runtime }) => runtime.failures.list())
  for (const socket of sockets) socket.abort()
  for (const each of ['a', 'b', 'c']) await world.kill(each)
  const { holders } = node.runtime.arena.state()
  const [first, second, ...through] = ends.map(({ got, isWrong, error }) => ({ got, isWrong, error }))
  return { events, failures, refusal, isReached, holders, through, beside: [first, second] }
}

/** A driver's `send` and `deliver` also take bytes, which they copy. */
const consumes = ({ call, argument }: Mutant): boolean =>
  CONSUMING.includes(call) || (['send', 'deliver'].includes(call) && argument === 'mp')

/**
 * Whether the mistake is certainly one of ownership, once its line has run. A transport may leave `free` to the end of
 * its connection.
 */
function misusesMessage(mutant: Mutant): boolean {
  const { kind, call, isRepeatable } = mutant
  return consumes(mutant) && ((kind === 'double' && isRepeatable) || (kind === 'drop' && call !== 'free'))
}

describe.each(SUBJECTS)('$name, as $as', subject => {
  const source = transformSync('module.ts', subject.source).code
  const correct = save(source)
  const all = mutantsOf(source)
  const chosen = all.filter((_, at) => (at + RUN_SEED) % sized(4, 1) === 0)

  it('carries the data unchanged when it is correct', async () => {
    const { events, holders, through, beside } = await run(subject, correct, correct)
    expect([...through, ...beside]).toMatchObject(
      Array(4).fill({ got: DATA.length, isWrong: false, error: null }),
    )
    expect([events, holders]).toEqual([[], []])
    expect(all.length).toBeGreaterThan(3)
  })

  it.each(chosen)('$kind $call in line $line harms nothing else', async mutant => {
    const file = save(mutant.source)
    const { events, failures, refusal, isReached, holders, through, beside } = await run(
      subject,
      correct,
      file,
    )
    expect(beside).toMatchObject(Array(2).fill({ got: DATA.length, isWrong: false, error: null }))
    const faults = events.filter(event => /^\w+ stream\.(module|close)-fault/.test(event))
    const ofModule = new RegExp(
      `^[ab] \\S+ (\\S+/${subject.name}\\.(read|write)|(ab/)?${subject.name} threw)`,
    )
    expect(faults.filter(event => !ofModule.test(event))).toEqual([])
    expect(holders.filter(holder => !holder.includes(`/${subject.name}`))).toEqual([])
    // A message that is never passed on leaves a hole, which only a leak's report can name.
    if (consumes(mutant) && mutant.kind !== 'drop')
      expect(through.filter(({ isWrong }) => isWrong)).toEqual([])
    if (!misusesMessage(mutant) || !isReached) return
    const named = [...failures.map(({ place }) => place), ...holders, ...faults, refusal].filter(Boolean)
    expect(named).not.toEqual([])
    if (mutant.kind !== 'double') return
    expect([...failures.map(({ place }) => place), ...faults].join()).toContain(file)
  })
})
