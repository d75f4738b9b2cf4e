/** `putnext bench link`: how closely a lab's link between two kernel hosts keeps its delay and rate. Needs root. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { parseLab } from '../../../lab/file/lab-file.ts'
import { clearImpairment, impairLink } from '../../../lab/netns/live-impairments.ts'
import { removeLab } from '../../../lab/netns/remove.ts'
import { RunningLab } from '../../../lab/netns/running-lab.ts'
import { bringUp } from '../../../lab/netns/up.ts'
import { queryLabVerdict } from '../../../lab/netns/verdicts.ts'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { parseRate, parseTime } from '../../../stack/base/text/units.ts'
import { verdictBetween } from '../../../stack/base/verdict-span.ts'
import { insideNamespace } from '../../../stack/host/namespace.ts'
import { type Arm, type LoadTimes, loadTimeoutMs, TIMEOUT_MS } from '../harness/harness.ts'
import { buildPeers, outputIn, type PeerSite, runPeer, spawnIn } from '../harness/peers.ts'
import { endChild } from '../harness/processes.ts'
import {
  chooseScenarios,
  type MeasuredScenario,
  reportScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../harness/scenario-run.ts'
import { requirePrivileges } from '../harness/site.ts'
import { median } from '../harness/statistics.ts'

const TIMES = { rounds: 5, seconds: 1, warmupSeconds: 0.4 }
const DELAYS = ['200µs', '1ms', '20ms', '300ms']
const RATES = ['1Mbps', '20Mbps', '200Mbps', '2Gbps']
/** Small datagrams in a second, and the delay of their link in µs. */
const [PACKET_RATES, PACKET_DELAY_US] = [[10_000, 50_000, 100_000, 200_000], 20_000]
/** Reno fills a queue as CUBIC does, and every kernel allows it in a namespace. */
const HOST = { kind: 'linux', congestion: 'reno' }
/** The second link stays a plain veth pair. */
const LAB = {
  version: 1,
  nodes: { client: HOST, server: HOST, plain: HOST },
  links: ['client -- server', 'client -- plain'],
}
const LINK = 'client--server'
/** Bytes that the rate counts for each byte of TCP with timestamps. */
const WIRE_BYTES = 1_514 / 1_448

/** @throws StackError `ERR_PERMISSION` without root or TUN, `ERR_HOST` if a load fails */
export async function run(features: Features, options: ScenarioOptions = {}): Promise<SuiteReport> {
  const selected = chooseScenarios(
    'link',
    scenarios(() => lab),
    options.only,
  )
  const shim = requirePrivileges()
  if (selected.some(({ name }) => name === 'delay' || name === 'packets')) await buildPeers(options)
  const name = `bench-${process.pid}`
  await bringUp(features, parseLab(features, name, JSON.stringify({ ...LAB, name })), { shim })
  const lab: RunningLab = new RunningLab(features, name, shim)
  try {
    return await reportScenarios('link', selected, 'the scheduler places all processes', 1.5, {
      ...TIMES,
      ...options,
    })
  } finally {
    await removeLab(features, lab.directory, shim)
  }
}

function scenarios(labOf: () => RunningLab): MeasuredScenario[] {
  const arm = (
    name: string,
    impair: Record<string, string>,
    load: (lab: RunningLab, times: LoadTimes) => ReturnType<Arm['run']>,
  ): Arm => ({
    name,
    title: name,
    parts: [{ start: () => impairLink(labOf(), LINK, impair), stop: () => clearImpairment(labOf(), LINK) }],
    run: times => load(labOf(), times),
  })
  const delayArm = (delay: string): Arm =>
    arm(delay, { delay }, async (lab, times) => {
      // ping(8) would not do: it prints only three digits of each time.
      const medianUs = async (to: string, perSecond: number, seconds: number): Promise<number> =>
        (await sendOneWay(lab, to, perSecond, { ...times, seconds, warmupSeconds: 0 }))['medianUs']!
      // V8 compiles the cable's code during its first packets, which only a short delay would show.
      if (parseTime(delay, 1) <= 1_000 && times.warmupSeconds > 0)
        await medianUs('server', 2_000, times.warmupSeconds)
      const plain = await medianUs('plain', 100, times.seconds / 10)
      const us = (await medianUs('server', 100, times.seconds)) - plain
      const error = Math.abs(us - parseTime(delay, 1))
      return { 'delay µs': us, 'error µs': error, 'error %': (100 * error) / parseTime(delay, 1) }
    })
  // The queue holds TCP's whole window: after a loss, data would wait in the receiver.
  const rateArm = (rate: string): Arm =>
    arm(rate, { rate, limit: '10000' }, async (lab, times) => {
      const [bits] = await download(lab, times, () => setTimeout(1_000 * times.seconds))
      return { 'Mbit/s': bits / 1e6, 'error %': 100 * Math.abs(bits / parseRate(rate) - 1) }
    })
  const queueArm = (queue: string): Arm =>
    arm(queue, { rate: '20Mbps', delay: '10ms', queue }, async (lab, times) => {
      const idle = await pingMs(lab, times.seconds / 10, times.signal)
      const [bits, ms] = await download(lab, times, () => pingMs(lab, times.seconds, times.signal))
      return { 'added ms': ms - idle, 'Mbit/s': bits / 1e6 }
    })
  const packetArm = (perSecond: number): Arm =>
    arm(`${perSecond / 1_000}k`, { delay: `${PACKET_DELAY_US}us` }, (lab, times) =>
      flood(lab, perSecond, times),
    )
  return [
    {
      name: 'delay',
      title: 'the median delay that the link adds to a veth pair, at 100 packets a second',
      demands: DELAYS.map(arm => ({ figure: 'error %', arm, limit: { atMost: arm === '200µs' ? 30 : 5 } })),
      arms: DELAYS.map(delayArm),
    },
    {
      name: 'rate',
      title: 'a TCP download, with its headers',
      demands: RATES.map(arm => ({ figure: 'error %', arm, limit: { atMost: 3 } })),
      arms: RATES.map(rateArm),
    },
    {
      name: 'queue',
      title: 'the delay that a download adds to a ping, at 20 Mbit/s and 10 ms',
      demands: [{ figure: 'added ms', arm: 'fq_codel', against: 'droptail', limit: { atMost: 0.02 } }],
      arms: ['fq_codel', 'droptail'].map(queueArm),
    },
    {
      name: 'packets',
      title:
        'so many small datagrams in a second over a link of 20 ms; "warned" is 1 if the verdict has a deviation',
      demands: [],
      arms: PACKET_RATES.map(packetArm),
    },
  ]
}

const siteOf = ({ site, name }: RunningLab, node: string): PeerSite => ({
  shim: site.shim,
  namespace: `${site.directory}/${name}-${node}`,
})

const addressOf = (lab: RunningLab, node: string): string => lab.node(node).addresses[0]!.split('/')[0]!

/** Sends datagrams from the client. The kernel stamps their arrivals. */
function sendOneWay(
  lab: RunningLab,
  to: string,
  perSecond: number,
  times: LoadTimes,
): Promise<Record<string, number>> {
  const ends = ['client', to].map(node => siteOf(lab, node).namespace)
  return runPeer(null, 'one-way', [...ends, addressOf(lab, to), `${perSecond}`, '64'], times)
}

async function flood(lab: RunningLab, perSecond: number, times: LoadTimes): Promise<Record<string, number>> {
  const before = await queryLabVerdict(lab)
  const got = await sendOneWay(lab, 'server', perSecond, times)
  return {
    'packets/s': got['perSecond']!,
    'error µs': Math.abs(got['meanUs']! - PACKET_DELAY_US),
    'lost %': (100 * got['lost']!) / got['sent']!,
    warned: Math.sign(verdictBetween(before, await queryLabVerdict(lab)).deviations.length),
  }
}

/** @returns the median round trip from the client to the server, at 100 pings a second */
async function pingMs(lab: RunningLab, seconds: number, signal: LoadTimes['signal']): Promise<number> {
  const args = [`-nc${1 + Math.floor(seconds * 100)}`, '-i0.01', addressOf(lab, 'server')]
  const limitMs = loadTimeoutMs({ seconds, warmupSeconds: seconds })
  const text = await outputIn(siteOf(lab, 'client'), 'env', ['LC_ALL=C', 'ping', ...args], limitMs, signal)
  return median([...text.matchAll(/time=([\d.]+)/g)].map(([, ms]) => Number(ms)))
}

/** @returns the bits per second from one arrival before `meanwhile` to one after it, and its result */
async function download<T>(
  lab: RunningLab,
  times: LoadTimes,
  meanwhile: () => Promise<T>,
): Promise<[number, T]> {
  const { shim, namespace } = siteOf(lab, 'client')
  const listener = insideNamespace(shim, namespace, () => createServer({ pauseOnConnect: true }).listen(0))
  const to = `/dev/tcp/${addressOf(lab, 'client')}/${(listener.address() as AddressInfo).port}`
  const sender = spawnIn(siteOf(lab, 'server'), 'bash', ['-c', `exec cat /dev/zero >${to}`], {
    stdio: 'ignore',
  })
  sender.on('error', error => listener.emit('error', error))
  let receiver: ChildProcess | undefined
  try {
    const [socket] = (await once(listener, 'connection', { signal: AbortSignal.timeout(TIMEOUT_MS) })) as [
      Socket,
    ]
    // Node's sockets allocate for each read, and would be the bottleneck.
    receiver = spawn('dd', ['bs=1M'], { stdio: [socket, 'ignore', 'ignore'] })
    socket.destroy()
    await once(receiver, 'spawn')
    await setTimeout(1_000 * times.warmupSeconds)
    const first = await nextArrival(receiver, times)
    const result = await meanwhile()
    const last = await nextArrival(receiver, times)
    return [(8_000 * WIRE_BYTES * (last.bytes - first.bytes)) / (last.ms - first.ms), result]
  } finally {
    listener.close()
    if (receiver?.pid !== undefined) await endChild(receiver)
    await endChild(sender)
  }
}

/** Waits until a process reads again. @returns the time, and all bytes that it has read */
async function nextArrival(
  { pid }: ChildProcess,
  { signal }: LoadTimes,
): Promise<{ ms: number; bytes: number }> {
  const read = (): number => Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1])
  const [before, end] = [read(), performance.now() + TIMEOUT_MS]
  while (performance.now() < end) {
    await setTimeout(1)
    signal?.throwIfAborted()
    const bytes = read()
    if (bytes > before) return { ms: performance.now(), bytes }
  }
  throw new StackError('ERR_HOST', 'the download stands still')
}

export function scenarioNames(): string[] {
  const noLab = (): never => {
    throw new Error('no lab is up while the scenarios are listed')
  }
  return scenarios(noLab).map(({ name }) => name)
}
