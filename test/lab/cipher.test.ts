/** A module with a peer, on both ends of a link: the same lab file in namespaces, in one process, and in virtual time. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { InprocLab, readLab } from '../../src/entry/lab.ts'
import type { Node } from '../../src/entry/node.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'
import { makeTraceModule, Trace } from '../../src/lab/sim/trace.ts'
import { findStream } from '../../src/node/plumbing/plumbing.ts'
import { runClient } from '../../src/node/services/iperf/client.ts'
import type { EndLine, EndStream, IperfLine, StartLine } from '../../src/node/services/iperf/lines.ts'
import { readParameters, type TestParameters } from '../../src/node/services/iperf/parameters.ts'
import { TcpNetwork } from '../../src/node/services/iperf/tcp-network.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { Runtime } from '../../src/stack/streams/runtime.ts'
import { startSimulation } from '../support/sim/simulation.ts'
import { HANG_MS } from '../support/until.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const FILE = here('../../docs/examples/labs/cipher.yaml')
const COMMAND = here('../../dist/cli/main.js')
const reason = [missing('shim', 'packet', 'namespaces', 'ip'), existsSync(COMMAND) ? '' : 'dist is not built']
  .filter(Boolean)
  .join(', ')

const BYTES = 3_000_000
const PROTOCOL_TCP = 6
/** For experiments (RFC 3692): that of the module. */
const PROTOCOL_SEALED = 253
/** Of packets on the link in the clear, so many are looked for on the other one, by their last bytes. */
const LOOKED_FOR = 10
const LAST_BYTES = 32

/** Has far send to a: then the test is over when all has arrived. Looks at b's two links meanwhile. */
async function measure(
  node: (name: string) => Node,
  run: (test: Promise<void>) => Promise<void>,
): Promise<void> {
  const clear = watch(node('b').runtime, 'eth0', 'head')
  const sealed = watch(node('b').runtime, 'eth1', 'cipher')
  const read = readParameters({ tcp: true, num: BYTES, reverse: true })
  if (read.kind === 'refused') throw new Error(read.reason)
  const network = new TcpNetwork(node('a').runtime)
  const lines: IperfLine[] = []
  const test = runClient(
    {
      network,
      address: '10.77.3.2',
      port: 5_201,
      parameters: read.parameters,
      intervalSeconds: 1,
      timeoutMs: HANG_MS,
      report: line => lines.push(line),
    },
    new AbortController().signal,
  )
  await run(test).finally(() => network.close())
  expect(lines.at(-1)).toMatchObject({ kind: 'end', streams: [{ sent: BYTES, received: BYTES }] })

  const data = clear.filter(packet => packet[9] === PROTOCOL_TCP && packet.length > 1_000)
  expect(data.length).toBeGreaterThan(LOOKED_FOR)
  for (const packet of data.slice(0, LOOKED_FOR)) {
    const last = packet.subarray(-LAST_BYTES)
    expect(sealed.some(other => other.includes(last))).toBe(false)
  }
  expect(new Set(sealed.map(packet => packet[9]))).toEqual(new Set([PROTOCOL_SEALED]))
  expect(sealed.reduce((sum, { length }) => sum + length, 0)).toBeGreaterThan(BYTES)
}

/** @returns the packets that pass below a module of a link, from now on */
function watch(runtime: Runtime, link: string, above: string): Buffer[] {
  const packets: Buffer[] = []
  const trace = new Trace()
  trace.listener = (_us, _isRead, packet) => void packets.push(Buffer.from(packet))
  const stream = findStream(runtime, link)
  stream.insert(makeTraceModule(trace), undefined, stream.find(above))
  return packets
}

/**
 * Sends datagrams for a second, by the link that the module has made narrow.
 * @returns of each, and how many of them the other end has missed
 */
async function measureDatagrams(
  node: Node,
  run: (test: Promise<void>) => Promise<void>,
  address: string,
  changes: Partial<TestParameters>,
): Promise<{ bytes: number; lost: number }> {
  const read = readParameters({ udp: true, time: 1, len: 1_000 })
  if (read.kind === 'refused') throw new Error(read.reason)
  const network = new TcpNetwork(node.runtime)
  const lines: IperfLine[] = []
  const options = {
    network,
    address,
    port: 5_201,
    parameters: { ...read.parameters, blockBytes: 0, bitsPerSecond: 2_000_000, ...changes },
    intervalSeconds: 1,
    timeoutMs: HANG_MS,
    report: (line: IperfLine) => lines.push(line),
  }
  await run(runClient(options, new AbortController().signal)).finally(() => network.close())
  const [first, last] = [lines[0] as StartLine, lines.at(-1) as EndLine]
  const [{ received, datagrams }] = last.streams as [EndStream]
  const bytes = first.parameters.blockBytes
  expect(received).toBeGreaterThan(10 * bytes)
  return { bytes, lost: datagrams!.lost }
}

it('in virtual time, under iperf', async () => {
  const simulation = await startSimulation(readLab(FILE, { mode: 'sim' }), {
    log: () => {},
  })
  await measure(
    name => simulation.lab.node(name),
    test => simulation.world.until(test),
  )
  await simulation.end()
})

it('in virtual time, as its file says: each run is the same', async () => {
  const report = await simulateLab(FEATURES, readLab(FILE, { mode: 'sim' }))
  expect(report.traffic).toMatchObject([{ from: 'a', to: 'far', sent: 8, answered: 8 }])
  expect(report.iperf).toMatchObject([{ from: 'a', to: 'far', seconds: 1, failed: null }])
  expect(report.iperf[0]!.received).toBeGreaterThan(BYTES)
  expect(await simulateLab(FEATURES, readLab(FILE, { mode: 'sim' }))).toEqual(report)
})

/** What the module leaves of 1,500 bytes, without the headers of TCP. */
const SEGMENT_BYTES = 1_500 - 88 - 20 - 32

it('in virtual time, under iperf with datagrams: they have the size of the path, or travel in fragments', async () => {
  const simulation = await startSimulation(readLab(FILE, { mode: 'sim' }), {
    log: () => {},
  })
  const sendFrom = (from: string, address: string, changes: Partial<TestParameters> = {}) =>
    measureDatagrams(simulation.lab.node(from), test => simulation.world.until(test), address, changes)
  for (const direction of ['forward', 'reverse'] as const) {
    expect(await sendFrom('a', '10.77.3.2', { direction })).toEqual({ bytes: SEGMENT_BYTES, lost: 0 })
    expect(await sendFrom('a', 'fd77:3::2', { direction })).toEqual({ bytes: SEGMENT_BYTES - 20, lost: 0 })
    // Far answers b from the address that b has called, which is not that of the link.
    const large = await sendFrom('b', '10.77.3.2', { direction, blockBytes: 8_000 })
    expect(large).toEqual({ bytes: 8_000, lost: 0 })
  }
  // The first one is lost, and b tells a how much fits.
  for (const address of ['10.77.3.2', 'fd77:3::2'])
    expect(await sendFrom('a', address, { blockBytes: 1_448 })).toEqual({ bytes: 1_448, lost: 1 })
  await simulation.end()
})

it('in one process, under iperf', async () => {
  await using lab = await InprocLab.start(readLab(FILE, { mode: 'inproc' }))
  await measure(
    name => lab.node(name),
    test => test,
  )
  expect(
    await lab.node('a').network.ping({ address: 'fd77:3::2', sequence: 1, bytes: 1_200, timeoutMs: HANG_MS }),
  ).toMatchObject({ kind: 'reply' })
  const modules = lab
    .node('b')
    .plumbing()
    .flatMap(({ instances }) => instances)
  const { counters } = modules.find(({ label }) => label === 'cipher')!
  expect(counters).toMatchObject({ refused: 0 })
  expect((counters as Record<string, number>)['sealed']).toBeGreaterThan(1)
})

describe.skipIf(reason !== '')(titleWithSkipReason('in namespaces', reason), () => {
  let directory = ''
  const putnext = (...words: string[]): string =>
    execFileSync(process.execPath, [COMMAND, ...words], {
      encoding: 'utf8',
      env: { ...process.env, PUTNEXT_STATE_DIR: directory },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-cipher-'))
    putnext('lab', 'up', FILE)
  })
  afterAll(() => {
    putnext('lab', 'down', 'cipher')
    rmSync(directory, { recursive: true, force: true })
  })

  it('under iperf3, and after a restart', () => {
    for (let i = 0; i < 2; i++) {
      expect(putnext('iperf', 'a', '-c', 'far', '-t', '1')).toMatch(/Mbits\/sec|Gbits\/sec/)
      expect(putnext('iperf', 'a', '-c', 'far', '-u', '-t', '1')).toMatch(/ 0\/\d+ \(0%\) {2}receiver/)
      const { result } = JSON.parse(putnext('plumb', 'far', '--json'))
      expect(JSON.stringify(result)).toMatch(/"opened":[1-9]\d*,"refused":0/)
      putnext('lab', 'fault', 'restart', 'far')
    }
  })
})
