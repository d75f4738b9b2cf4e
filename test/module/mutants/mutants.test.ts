/**
 * Wrong versions of the example modules run in a node, under TCP in both directions. Another connection of the same
 * node does not pass the module, and must not notice. A quarter of the mutants runs in CI, and all with --release.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { transformSync } from 'rolldown/utils'
import { afterAll, describe, expect, it } from 'vitest'
import { World } from '../../../src/lab/sim/world.ts'
import { checkNodeConfig } from '../../../src/node/config/config.ts'
import type { Node } from '../../../src/node/node.ts'
import { TcpConnection } from '../../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../src/stack/socket/tcp/listener.ts'
import { moduleTemplate } from '../../../src/tools/cli/module/module-template.ts'
import { ROOT } from '../../project/tree.ts'
import { sized } from '../../support/run-size.ts'
import { RUN_SEED, seededBytes } from '../../support/seed.ts'
import { type Mutant, mutantsOf, withLoopGuards } from './mutate.ts'

const DATA = seededBytes(150_000)
const LOOPS_MAX = 200_000
const CONSUMING = ['putnext', 'freemsg', 'putq', 'putbq']
const ENTRIES = { streams: 'streams/index', packet: 'packet/index', connection: 'module/connection' }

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
  readonly isOnConnection?: true
  /** The options at the node with the mutant, and at its peer, which runs the correct module. */
  readonly options?: readonly [unknown, unknown]
}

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
  { name: 'pace', source: example('templates/plain.ts'), isOnConnection: true },
  { name: 'framing', source: read('test/module/mutants/framing.mjs') },
  { name: 'queueing', source: queueing },
  { name: 'queueing', source: queueing, isOnConnection: true },
  {
    name: 'tunnel',
    source: example('tunnel.ts'),
    options: [
      { local: NEAR, remote: FAR },
      { local: FAR, remote: NEAR },
    ],
  },
  { name: 'compress', source: example('compress.ts'), isOnConnection: true },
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

async function start(world: World, name: string, links: Record<string, string>): Promise<Node> {
  const wires = Object.entries(links).map(([wire, address]) => ({
    name: wire,
    driver: 'wire',
    wire,
    addresses: [`${address}/24`],
  }))
  return world.start(checkNodeConfig({ version: 1, name, arena: { size: '16MiB' }, links: wires }))
}

async function connect(world: World, from: Node, to: Node, address: string): Promise<TcpConnection[]> {
  const listener = TcpListener.open(to.runtime, { port: 7 })
  const near = TcpConnection.connect(from.runtime, { address, port: 7 })
  await world.run(10)
  return [near, listener.accept()!]
}

async function run({ name, options, isOnConnection }: Subject, correct: string, wrong: string) {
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
  const node = await start(world, 'a', { ab: NEAR, ac: '10.0.2.1' })
  const peer = await start(world, 'b', { ab: FAR })
  const other = await start(world, 'c', { ac: '10.0.2.2' })
  await world.still(Promise.all([node.loadModules(wrong), peer.loadModules(correct)]))
  const sockets = [
    ...(await connect(world, node, peer, FAR)),
    ...(await connect(world, node, other, '10.0.2.2')),
  ]
  const ends = sockets.map(socket => new End(socket))
  let refusal = ''
  try {
    for (const at of [1, 0]) {
      const stream = isOnConnection ? sockets[at]!.stream : [node, peer][at]!.links.get('ab')!.stream
      stream.push(name, options?.[at])
    }
  } catch (error) {
    refusal = String(error)
  }
  for (let i = 0; i < 60 && ends.some(({ got }) => got < DATA.length); i++) {
    for (const end of ends) end.step()
    await world.run(i < 40 ? 5 : 600)
  }
  const failures = world.nodes.flatMap(({ runtime }) => runtime.failures.list())
  for (const socket of sockets) socket.abort()
  for (const each of ['a', 'b', 'c']) await world.kill(each)
  const { holders } = node.runtime.arena.state()
  return { events, failures, refusal, isReached, holders, through: ends.slice(0, 2), beside: ends.slice(2) }
}

/** Whether the mistake is certainly one of ownership, once its line has run. */
const misusesMessage = ({ kind, call }: Mutant): boolean =>
  CONSUMING.includes(call) && (kind === 'double' || kind === 'drop')

describe.each(SUBJECTS)('$name, on a connection: $isOnConnection', subject => {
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
    const ofModule = new RegExp(`^[ab] \\S+ \\S+/${subject.name}\\.(read|write)`)
    expect(faults.filter(event => !ofModule.test(event))).toEqual([])
    expect(holders.filter(holder => !holder.includes(`/${subject.name}`))).toEqual([])
    if (!misusesMessage(mutant) || !isReached) return
    const named = [...failures.map(({ place }) => place), ...holders, ...faults, refusal].filter(Boolean)
    expect(named).not.toEqual([])
    if (mutant.kind !== 'double') return
    expect([...failures.map(({ place }) => place), ...faults].join()).toContain(file)
    expect(through.map(({ isWrong }) => isWrong)).toEqual([false, false])
  })
})
