/** `putnext bench watch`: the small packets that a node echoes in a second, with and without a watch. Needs root. */
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../base/errors.ts'
import type { ControlClient } from '../node/control-client.ts'
import { type Arm, type LoadTimes, warmed } from './harness.ts'
import { atEnd, buildPeers, FAR, NEAR, runPeer, TUN } from './peers.ts'
import { NodeProcess } from './processes.ts'
import { type BenchScenario, runScenarios, type ScenarioOptions, type TcpReport } from './scenario-run.ts'
import { type BenchSite, requirePrivileges } from './site.ts'

const TIMES = { rounds: 9, seconds: 1, warmupSeconds: 0.3 }
const RATE = 'datagrams/s'
/** Time between two requests for the plumbing, in ms: as `putnext view` asks. */
const PLUMBING_MS = 500
const ARMS = {
  unwatched: 'not watched',
  watched: 'watched through GET /watch',
  plumbing: 'watched, with its plumbing',
} as const

const SCENARIO: BenchScenario = {
  name: 'echo',
  title: 'UDP echo of 64 bytes over a TUN device, 64 under way',
  keep: true,
  demands: ['watched', 'plumbing'].map(arm => ({
    figure: RATE,
    arm,
    against: 'unwatched',
    limit: { atLeast: 0.95 },
  })),
  arms: site => (Object.keys(ARMS) as (keyof typeof ARMS)[]).map(name => warmed(echoArm(site, name), 1.5)),
}

/** @throws StackError as {@link runScenarios} */
export async function run(options: ScenarioOptions = {}): Promise<TcpReport> {
  requirePrivileges()
  await buildPeers(options.onProgress)
  return runScenarios('watch', [SCENARIO], 1, { ...TIMES, ...options })
}

/** Each arm has its own node, so V8 has never seen a watch in the first. */
function echoArm(site: BenchSite, name: keyof typeof ARMS): Arm {
  const place = atEnd(site.namespace(name), 'near')
  const kernel = { addresses: [`${NEAR}/24`] }
  const links = [
    { name: TUN, driver: 'tun' as const, netns: place.namespace, addresses: [`${FAR}/24`], kernel },
  ]
  const node = new NodeProcess({
    directory: site.directoryOf(name),
    end: 'far',
    config: { version: 1, name, links, services: { echo: { port: 7 } } },
  })
  const run = async (times: LoadTimes): Promise<Record<string, number>> => {
    const load = () => runPeer(place, 'udp-load', ['window', FAR, '7', '--bytes=64', '--window=64'], times)
    const result = await (name === 'unwatched'
      ? load()
      : whileWatched(node.control, name === 'plumbing', load))
    return { [RATE]: result['perSecond']! }
  }
  return { name, title: ARMS[name], parts: [node], run }
}

/** Reads and parses all entries during a load. @throws StackError if the expected ones did not come */
async function whileWatched<T>(
  client: ControlClient,
  hasPlumbing: boolean,
  load: () => Promise<T>,
): Promise<T> {
  const stop = new AbortController()
  const { signal } = stop
  const watch = await client.watch(signal)
  const missing = new Set(hasPlumbing ? ['packet', 'plumbing'] : ['packet'])
  const read = async (): Promise<void> => {
    for await (const { type } of watch.entries) missing.delete(type)
  }
  const ask = async (): Promise<void> => {
    for (; hasPlumbing; await delay(PLUMBING_MS, null, { signal })) await watch.askPlumbing()
  }
  const ended = Promise.allSettled([read(), ask()])
  try {
    const result = await load()
    if (missing.size > 0)
      throw new StackError('ERR_HOST', `the watch sent no ${[...missing].join(' and no ')}`)
    return result
  } finally {
    stop.abort()
    await ended
  }
}
