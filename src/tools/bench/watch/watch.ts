/**
 * `putnext bench watch`: the small packets that a watch costs a node. Needs root.
 * A host's speed changes by more than that from one second to the next. So a watched node and its twin share one
 * processor at the same time, and then change roles.
 */
import { readFileSync } from 'node:fs'
import { setInterval, setTimeout } from 'node:timers/promises'
import type { ControlClient } from '../../../node/control/client.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { type Arm, type LoadTimes, withWarmup } from '../harness/harness.ts'
import { atEnd, buildPeers, FAR, NEAR, runPeer, TUN } from '../harness/peers.ts'
import { NodeProcess } from '../harness/processes.ts'
import {
  type BenchScenario,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../harness/scenario-run.ts'
import { type BenchSite, requirePrivileges } from '../harness/site.ts'

const TIMES = { rounds: 5, seconds: 2, warmupSeconds: 0.3 }
const RATE = 'datagrams/s of processor time'
const SHARE = '% of its twin'
/** `putnext view` asks a busy node for its plumbing once a second, and this one has half a processor. */
const POLL_MS = 2_000
/** How long after the load its entries may still come. */
const LATE_MS = 30_000

const SCENARIO: BenchScenario = {
  name: 'echo',
  title: 'UDP echo of 64 bytes over a TUN device, beside a twin that is not watched',
  keep: true,
  demands: [{ figure: SHARE, arm: 'watched', limit: { atLeast: 80 } }],
  arms: site => [withWarmup(twinArm(site), 1)],
}

/** @throws StackError as {@link runScenarios} */
export async function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  requirePrivileges()
  await buildPeers(options)
  return runScenarios('watch', [SCENARIO], 2, { ...TIMES, ...options })
}

interface Twin {
  readonly node: NodeProcess
  /** @returns the datagrams that the node echoed for each second of its processor time */
  load(seconds: number, signal: AbortSignal | undefined): Promise<number>
}

function makeTwin(site: BenchSite, name: string): Twin {
  const peerSite = atEnd(site.namespace(name), 'near')
  const kernel = { addresses: [`${NEAR}/24`] }
  const links = [
    { name: TUN, driver: 'tun' as const, netns: peerSite.namespace, addresses: [`${FAR}/24`], kernel },
  ]
  const node = new NodeProcess({
    directory: site.directoryOf(name),
    end: 'far',
    config: { version: 1, name, links, services: { echo: { port: 7 } } },
  })
  const usedSeconds = (): number =>
    Number.parseInt(readFileSync(`/proc/${node.pid}/schedstat`, 'utf8'), 10) / 1e9
  const load: Twin['load'] = async (seconds, signal) => {
    const before = usedSeconds()
    const args = ['window', FAR, '7', '--bytes=64', '--window=128']
    const { received, wrong } = await runPeer(peerSite, 'udp-load', args, {
      seconds,
      warmupSeconds: 0,
      signal,
    })
    if (wrong! > 0) throw new StackError('ERR_PROTOCOL', `${wrong} echoes differ from their datagrams`)
    return received! / (usedSeconds() - before)
  }
  return { node, load }
}

function twinArm(site: BenchSite): Arm {
  const [one, other] = [makeTwin(site, 'one'), makeTwin(site, 'other')]
  const turn = (watched: Twin, twin: Twin, times: LoadTimes): Promise<[number, number]> => {
    const both = (seconds: number) =>
      Promise.all([watched.load(seconds, times.signal), twin.load(seconds, times.signal)])
    const load = () => both(times.warmupSeconds).then(() => both(times.seconds))
    return whileWatched(watched.node.control, load)
  }
  const run = async (times: LoadTimes): Promise<Record<string, number>> => {
    const [first, second] = [await turn(one, other, times), await turn(other, one, times)]
    const mean = (role: 0 | 1): number => Math.sqrt(first[role] * second[role])
    return { [SHARE]: (100 * mean(0)) / mean(1), [RATE]: mean(0) }
  }
  return { name: 'watched', title: 'watched', parts: [one.node, other.node], run }
}

/** Reads and parses all entries during a load. @throws StackError if the expected ones did not come */
async function whileWatched<T>(client: ControlClient, load: () => Promise<T>): Promise<T> {
  const stop = new AbortController()
  const { signal } = stop
  const watch = await client.watch(signal)
  const missing = new Set(['packet', 'plumbing'])
  const read = async (): Promise<void> => {
    for await (const { type } of watch.entries) missing.delete(type)
  }
  const poll = async (): Promise<void> => {
    for await (const _ of setInterval(POLL_MS, null, { signal })) await watch.askPlumbing()
  }
  const ended = Promise.allSettled([read(), poll()])
  try {
    await watch.askPlumbing()
    const result = await load()
    for (const end = performance.now() + LATE_MS; missing.size > 0 && performance.now() < end;)
      await setTimeout(10)
    if (missing.size > 0)
      throw new StackError('ERR_HOST', `the watch sent no ${[...missing].join(' and no ')}`)
    return result
  } finally {
    stop.abort()
    await ended
  }
}
