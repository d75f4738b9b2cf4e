/** `putnext bench exec`: a program's network, against slirp4netns and pasta. Their host is a closed namespace. Needs root. */

import { setTimeout as delay } from 'node:timers/promises'
import { resolveNode } from '../../../node/base/find-node.ts'
import { ControlClient } from '../../../node/control/client.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { copiesByPlace } from '../harness/copy-counts.ts'
import { type Arm, type LoadTimes, loadTimeoutMs, TIMEOUT_MS } from '../harness/harness.ts'
import { buildPeers, outputIn, type PeerSite, runPeer } from '../harness/peers.ts'
import { PeerProcess } from '../harness/processes.ts'
import {
  chooseScenarios,
  type Demand,
  type MeasuredScenario,
  reportScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../harness/scenario-run.ts'
import { BenchSite } from '../harness/site.ts'
import type { Limit } from '../harness/statistics.ts'
import { type ExecRelay, findRelays, RelayProcess, tuneRelayEnd } from './exec-relays.ts'

const TIMES = { rounds: 5, seconds: 1, warmupSeconds: 1 }
const SERVER = '198.51.100.1'
const PORT = { sink: '5009', source: '5019', echo: '5007', brief: '5010', waiting: '5020' }
/** `brief` is a sink with a small buffer, which it fills for each connection. `waiting` sends after a first byte. */
const MODES: Record<string, string[]> = { brief: ['--bytes=64', 'sink'], waiting: ['--wait', 'source'] }
const WEB_PORT = 5080
const WEB_SERVER = `require('http').createServer((_, reply) => reply.end('hello')).listen(${WEB_PORT}, '${SERVER}', () => console.log('ready'))`
/** The user's proxy and .curlrc must not take part. */
const CURL = ['curl', '-q', '-fsS', '--noproxy', '*', `http://${SERVER}:${WEB_PORT}/`]
/** Bound on the gateway's copies since its start. TCP's send queue may gather a short read behind data that waits. */
const COPIED_BYTES_MAX = 4_096
const UNTIL_STOPPED = '--seconds=86400'
const BRIEF_LOAD = { seconds: 0.01, warmupSeconds: 0 }
const DOWNLOADS = 100
/** Longest wait for the first byte of all downloads. A relay shares the processors with a server for each. */
const FIRST_BYTE_MS = 60_000
/** Unread downloads have filled their buffers when they move fewer bytes than this in that time. */
const FILLED = { bytes: 1e6, ms: 300 }
/** Time by which a stalled load may overrun. */
const STALL_SECONDS = 1

type Figures = Record<string, number>
/** @param state - directory of Putnext's control socket */
type RelayLoad = (inside: PeerSite, times: LoadTimes, relay: string, state: string) => Promise<Figures>

/** @throws StackError `ERR_PERMISSION` without root or TUN, `ERR_HOST` if a load fails */
export async function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  const site = new BenchSite()
  const servers: PeerProcess[] = []
  try {
    const host = makeHost(site)
    const hasCurl = findProgram(['curl']) !== null
    const selected = chooseScenarios('exec', scenarios(host, site.directory, hasCurl), options.only)
    const needsCurl = selected.some(({ name }) => name === 'start')
    await buildPeers(options)
    for (const [name, port] of Object.entries(PORT)) {
      const mode = MODES[name] ?? [name]
      servers.push(new PeerProcess(host, 'tcp-load', [...mode, SERVER, port, UNTIL_STOPPED]))
    }
    if (needsCurl) servers.push(new PeerProcess(host, 'node', ['-e', WEB_SERVER]))
    await Promise.all(servers.map(server => server.start()))
    const report = await reportScenarios('exec', selected, 'the scheduler places all processes', 2, {
      ...TIMES,
      ...options,
    })
    if (hasCurl || !needsCurl) return report
    return {
      ...report,
      warnings: [...report.warnings, 'start: curl is not installed, so its run was left out'],
    }
  } finally {
    await Promise.all(servers.map(server => server.stop()))
    site.close()
  }
}

function makeHost(site: BenchSite): PeerSite {
  const host = site.namespace('host')
  site.control(host.namespace, control => {
    control.addAddress('lo', `${SERVER}/32`)
    // pasta needs a default route. Both ends of its device are here.
    control.createVeth('out0', { name: 'out1', namespace: host.namespace, up: true }, { up: true })
    control.addAddress('out0', '192.0.2.2/24')
    control.addRoute({ to: '0.0.0.0/0', via: '192.0.2.1' })
  })
  tuneRelayEnd(host)
  return host
}

/** Comparisons with pasta have no limit, because its versions differ too much. */
const demand = (figure: string, against: string | null, limit?: Limit): Demand => ({
  figure,
  arm: 'putnext',
  ...(against && { against }),
  ...(limit && { limit }),
})

function scenarios(
  host: PeerSite,
  state: string,
  hasCurl: boolean,
): (MeasuredScenario & { name: (typeof NAMES)[number] })[] {
  const relays = findRelays(host, state)
  const arms = (load: RelayLoad): Arm[] =>
    relays.map(relay => {
      const part = new RelayProcess(host, [
        ...relay.argv,
        ...(relay.name === 'putnext' ? ['--name=bench'] : []),
      ])
      return { ...relay, parts: [part], run: times => load(part.inside, times, relay.name, state) }
    })
  const runNode: Arm['run'] = async times => ({
    'run ms': await runMs(host, [process.execPath, '-e', '0'], times),
  })
  return [
    {
      name: 'bulk',
      title: 'one stream and four, from the program to a server on its host and back',
      keep: true,
      demands: [
        ...['send', 'receive'].flatMap(direction => [
          demand(`${direction} Gbit/s`, 'slirp4netns', { atLeast: 1.4 }),
          demand(`four ${direction} Gbit/s`, 'pasta'),
        ]),
        demand('receive Gbit/s', 'pasta'),
        { ...demand('bytes copied', null, { atMost: COPIED_BYTES_MAX }), isCount: true },
      ],
      arms: arms(bulk),
    },
    {
      name: 'turns',
      title: 'round trips of one byte; connections opened and closed, one at a time',
      keep: true,
      demands: [
        demand('round trip µs', 'slirp4netns', { atMost: 1.4 }),
        demand('connections/s', 'slirp4netns', { atLeast: 0.35 }),
        demand('round trip µs', 'pasta'),
        demand('connections/s', 'pasta'),
      ],
      arms: arms(turns),
    },
    {
      name: 'unread',
      title: `echoes of 64 KiB, alone and beside ${DOWNLOADS} downloads that are not read`,
      keep: true,
      demands: [demand('slowdown', null, { atMost: 1.4 })],
      arms: arms((inside, times, relay) => unread(host, inside, times, relay)),
    },
    {
      name: 'first',
      title: "one download in a relay's first second, and later",
      seconds: 1,
      demands: [
        demand('first Gbit/s', 'slirp4netns', { atLeast: 1 }),
        demand('% of later', null, { atLeast: 50 }),
      ],
      arms: arms(first),
    },
    {
      name: 'start',
      title:
        'start to exit of `true` (run ms) and of curl (curl ms); start to the first answer from a server',
      demands: [
        demand('run ms', 'node', { atMost: 4 }),
        ...(hasCurl
          ? [
              { ...demand('curl ms', 'node'), theirFigure: 'run ms' },
              demand('curl ms', 'slirp4netns'),
              demand('curl ms', 'pasta'),
            ]
          : []),
      ],
      arms: [
        ...relays.map(relay => startArm(host, relay, hasCurl)),
        { name: 'node', title: 'node -e 0', parts: [], run: runNode },
      ],
    },
  ]
}

/**
 * pasta (2023 and 2025) loses segments of one fast stream at every MTU, and the sender then waits for ever longer
 * timeouts. The retransmissions show this. A load that does not end counts as starved, so pasta keeps its other figures.
 */
async function sendOneStream(inside: PeerSite, times: LoadTimes, relay: string): Promise<Figures> {
  const args = ['send', SERVER, PORT.sink]
  if (relay !== 'pasta') return runPeer(inside, 'tcp-load', args, times)
  const stalled = AbortSignal.timeout(
    Math.ceil((times.seconds + times.warmupSeconds + STALL_SECONDS) * 1_000),
  )
  const signal = AbortSignal.any(times.signal ? [stalled, times.signal] : [stalled])
  return runPeer(inside, 'tcp-load', args, { ...times, signal }).catch(error => {
    if (error !== stalled.reason) throw error
    return { gbitPerSecond: Number.NaN, retransmits: Number.NaN }
  })
}

const bulk: RelayLoad = async (inside, times, relay, state) => {
  const rate = async (direction: 'send' | 'receive', streams: number): Promise<number> => {
    const args = [direction, SERVER, direction === 'send' ? PORT.sink : PORT.source, `--streams=${streams}`]
    return (await runPeer(inside, 'tcp-load', args, times))['gbitPerSecond']!
  }
  const sent = await sendOneStream(inside, times, relay)
  return {
    'send Gbit/s': sent['gbitPerSecond']!,
    'send retransmits': sent['retransmits']!,
    'receive Gbit/s': await rate('receive', 1),
    'four send Gbit/s': await rate('send', 4),
    'four receive Gbit/s': await rate('receive', 4),
    ...(relay === 'putnext' && { 'bytes copied': await bytesCopied(state) }),
  }
}

/** @returns the bytes that the gateway has copied in user space since its start */
async function bytesCopied(state: string): Promise<number> {
  const control = resolveNode('bench', { PUTNEXT_STATE_DIR: state })
  const { stack, edge } = copiesByPlace(await new ControlClient(control).metrics())
  return stack.bytes + edge.bytes
}

const first: RelayLoad = async (inside, times) => {
  const args = ['receive', SERVER, PORT.source]
  const rate = async (warmupSeconds: number): Promise<number> =>
    (await runPeer(inside, 'tcp-load', args, { ...times, warmupSeconds }))['gbitPerSecond']!
  const [fresh, later] = [await rate(0), await rate(times.warmupSeconds)]
  return { 'first Gbit/s': fresh, 'later Gbit/s': later, '% of later': (100 * fresh) / later }
}

const turns: RelayLoad = async (inside, times) => {
  const trips = await runPeer(inside, 'tcp-load', ['pingpong', SERVER, PORT.echo], times)
  const churn = await runPeer(inside, 'tcp-load', ['churn', SERVER, PORT.brief, '--connections=1'], times)
  return { 'round trip µs': trips['p50Us']!, 'connections/s': churn['perSecond']!, failed: churn['failed']! }
}

/** The buffers take about a gigabyte. On a busy machine, filling them can keep a relay from answering for seconds. */
async function untilFilled(host: PeerSite, { signal }: LoadTimes): Promise<void> {
  const loopbackBytes = async (): Promise<number> =>
    Number(/\blo:\s*(\d+)/.exec(await outputIn(host, 'cat', ['/proc/net/dev'], TIMEOUT_MS, signal))![1])
  let before = await loopbackBytes()
  for (const end = performance.now() + TIMEOUT_MS; performance.now() < end;) {
    await delay(FILLED.ms)
    const now = await loopbackBytes()
    if (now - before < FILLED.bytes) return
    before = now
  }
}

/**
 * All connections are opened before the downloads begin, because their servers can keep a relay off the processor for
 * a second. The kernel then repeats a SYN, and pasta (2023) loops forever if it reads both copies together.
 */
async function unread(host: PeerSite, inside: PeerSite, times: LoadTimes, relay: string): Promise<Figures> {
  const args = ['pipeline', SERVER, PORT.echo, '--connections=1', '--bytes=65536']
  const megabytes = (result: Figures): number => result['bytesPerSecond']! / 1e6
  const echo = new PeerProcess(inside, 'tcp-load', [
    ...args,
    '--wait',
    `--seconds=${times.seconds}`,
    `--warmup=${times.warmupSeconds}`,
  ])
  const downloads = new PeerProcess(inside, 'tcp-load', [
    'hold',
    SERVER,
    PORT.waiting,
    `--connections=${DOWNLOADS}`,
    UNTIL_STOPPED,
  ])
  const idleRate = megabytes(await runPeer(inside, 'tcp-load', args, times))
  const stop = (): Promise<unknown> => Promise.all([echo.stop(), downloads.stop()])
  times.signal?.addEventListener('abort', stop)
  try {
    await echo.start()
    await downloads.start()
    const { echoes: started } = await downloads.requestReport(FIRST_BYTE_MS)
    if (started !== DOWNLOADS)
      throw new StackError('ERR_HOST', `only ${started} of ${DOWNLOADS} downloads began`)
    await untilFilled(host, times)
    const loadedRate = megabytes(await echo.requestReport(loadTimeoutMs(times)))
    // The other relays must also serve a new connection beside the downloads.
    if (relay !== 'pasta') await runPeer(inside, 'tcp-load', args, { ...times, ...BRIEF_LOAD })
    return { 'alone MB/s': idleRate, 'beside MB/s': loadedRate, slowdown: idleRate / loadedRate }
  } finally {
    times.signal?.removeEventListener('abort', stop)
    await stop()
  }
}

async function runMs(host: PeerSite, [program, ...args]: string[], { signal }: LoadTimes): Promise<number> {
  const startedAt = performance.now()
  await outputIn(host, program!, args, TIMEOUT_MS, signal)
  return performance.now() - startedAt
}

/** Prints the time at which the echo server has answered, in ms. */
const ECHO_SCRIPT = `exec 3<>/dev/tcp/${SERVER}/${PORT.echo} && echo >&3 && read <&3 && date +%s%3N`

function startArm(host: PeerSite, { argv, ...relay }: ExecRelay, hasCurl: boolean): Arm {
  const run: Arm['run'] = async times => {
    const [program, ...args] = [...argv, '--', 'bash', '-c', ECHO_SCRIPT]
    const startedAt = Date.now()
    const repliedAt = Number(await outputIn(host, program!, args, TIMEOUT_MS, times.signal))
    return {
      'run ms': await runMs(host, [...argv, '--', 'true'], times),
      'first answer ms': repliedAt - startedAt,
      ...(hasCurl && { 'curl ms': await runMs(host, [...argv, '--', ...CURL], times) }),
    }
  }
  return { ...relay, parts: [], run }
}

/** The scenarios themselves can be made only as root. */
const NAMES = ['bulk', 'turns', 'unread', 'first', 'start'] as const

export const scenarioNames = (): readonly string[] => NAMES
