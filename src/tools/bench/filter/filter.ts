/** `putnext bench filter`: the time that the packet filter takes for one packet, in process and without a device. */
import { Lockstep } from '../../../stack/checks/lockstep.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import type { Arm } from '../harness/harness.ts'
import { microbenchArm } from '../harness/microbench.ts'
import { measure } from '../harness/rounds.ts'
import {
  type MeasuredScenario,
  reportScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../harness/scenario-run.ts'
import { BENCH_RULES, benchRules, FilterLoad } from './filter-load.ts'

/** Limits, in lookups of a `Map`. */
const KNOWN_MAX = 5
const NEW_MAX = 220
const ARENA_BYTES = 8 * 1024 * 1024
/** Name, title, whether the first rule accepts known connections, family and transport. */
const ARMS = [
  ['ipv4', 'TCP, IPv4', true, 4, 'tcp'],
  ['last', 'TCP, IPv4, no rule for established', false, 4, 'tcp'],
  ['ipv6', 'TCP, IPv6', true, 6, 'tcp'],
  ['udp4', 'UDP, IPv4', true, 4, 'udp'],
  ['udp6', 'UDP, IPv6', true, 6, 'udp'],
] as const

/** The least that finding a connection could cost. Each result is the next key, so V8 can omit no lookup. */
function lookupArm(): Arm {
  const table = new Map(Array.from({ length: 256 }, (_, key) => [key, (key + 1) % 256]))
  let key = 0
  const lookUp = (count: number): void => {
    for (let i = 0; i < count; i++) key = table.get(key)!
  }
  return { ...microbenchArm('map', lookUp), title: 'a lookup in a Map of 256 numbers' }
}

/** @throws the signal's abort reason */
export async function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  const { rounds = 7, seconds = 0.3, signal, onProgress } = options
  const runtime = new Lockstep(new Arena({ sizeBytes: ARENA_BYTES })).add(1)
  const loads = ARMS.map(([name, title, isStateful, family, transport]) => ({
    name,
    title,
    load: new FilterLoad(runtime, benchRules(isStateful), family, transport),
  }))
  const scenario = (
    name: string,
    what: string,
    send: 'sendKnown' | 'sendNew',
    atMost: number,
  ): MeasuredScenario => ({
    name,
    title: `${what}, ${BENCH_RULES} rules`,
    arms: [
      ...loads.map(({ name, title, load }) => ({
        ...microbenchArm(name, count => load[send](count)),
        title,
      })),
      lookupArm(),
    ],
    demands: loads.map(({ name: arm }) => ({
      arm,
      figure: 'nanoseconds',
      against: 'map',
      limit: { atMost },
    })),
  })
  const scenarios = [
    scenario('known', 'a packet of one of 256 known connections', 'sendKnown', KNOWN_MAX),
    scenario('new', 'a packet of a new connection, with a full table', 'sendNew', NEW_MAX),
  ]
  try {
    const times = { seconds, warmupSeconds: 0, stepSeconds: seconds }
    await measure(scenarios, { ...times, rounds: 2, signal, onProgress })
    return await reportScenarios('filter', scenarios, 'one process', seconds, {
      ...options,
      ...times,
      rounds,
    })
  } finally {
    for (const { load } of loads) load.close()
  }
}
