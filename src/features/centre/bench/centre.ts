/**
 * Measures the time in which a changed value reaches the last node of a centre. Links and disks are simulated. The
 * centre's processor is this host's: its machine stands still for as long as each of its steps has really taken.
 */

import { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { World } from '../../../lab/sim/world.ts'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { sendCommand } from '../service/client/command.ts'
import type { CentreOverview } from '../service/protocol/overview.ts'
import { CENTRE_PORT } from '../service/protocol/settings.ts'
import {
  CENTRE_ADDRESS,
  CENTRE_LINK,
  checkAborted,
  NODE_LINK,
  startBackbone,
  startManagedNode,
} from './centre-world.ts'

/** Longest time until the last node has a change, in ms. */
export const PROPAGATION_MS_MAX = 2_000
/** Simulated time after which the run is given up, and the steps in which it passes, in ms. */
const TIMEOUT_MS = 120_000
const STEP_MS = 100
/** Simulated time without a change, in which each node reports at least once, in ms. */
const IDLE_MS = 10_000

export interface CentreBenchOptions {
  readonly nodes: number
  readonly rounds: number
  readonly signal: AbortSignal
  readonly onProgress: (text: string) => void
}

/** Times are in simulated ms, from the moment at which the second user sends the approval. */
export interface ChangeRound {
  readonly firstMs: number
  readonly medianMs: number
  readonly lastMs: number
  /** Processor time of the centre and its store, until a second after the last node, in ms. */
  readonly processorMs: number
}

export interface CentreBenchReport {
  readonly nodes: number
  readonly links: { readonly node: object; readonly centre: object }
  readonly rounds: readonly ChangeRound[]
  /** Share of one processor that the centre needs for the reports alone, from 0 to 1. */
  readonly idleLoad: number
  /** Simulated time for one `centre status`, in ms. */
  readonly statusMs: number
  readonly isWithinLimit: boolean
}

const usedUs = (): number => {
  const { user, system } = process.cpuUsage()
  return user + system
}

/** Makes a machine pay for its steps. Call it before its node starts. */
function meterCpu(world: World, name: string): { isOn: boolean; totalUs: number } {
  const machine = world.machine(name)
  const meter = { isOn: false, totalUs: 0 }
  const [schedule, setAlarm] = [machine.soon.bind(machine), machine.setAlarm.bind(machine)]
  let busyUntilMs = 0
  const charge = (us: number): void => {
    meter.totalUs += us
    const untilMs = (busyUntilMs = Math.max(busyUntilMs, world.nowMs) + us / 1_000)
    machine.isPaused = true
    world.at(untilMs, () => {
      if (untilMs === busyUntilMs) machine.isPaused = false
    })
  }
  const step = <T>(callback: (of: T) => void, of: T): void =>
    schedule(() => {
      if (!meter.isOn) return callback(of)
      const [startUs, startMs] = [usedUs(), performance.now()]
      callback(of)
      // After the step's promises. The process's time includes other threads; the clock's includes other processes.
      process.nextTick(() => charge(Math.min(usedUs() - startUs, (performance.now() - startMs) * 1_000)))
    }, undefined)
  machine.soon = machine.nextTurn = step
  // Alarms of many machines run in one step of the world, so give each of this one's its own.
  machine.setAlarm = (at, callback) => setAlarm(at, () => step(callback, undefined))
  return meter
}

export async function measureCentre(
  features: Features,
  options: CentreBenchOptions,
): Promise<CentreBenchReport> {
  const { nodes, signal, onProgress } = options
  /** Time at which each node has applied the last change. */
  const appliedMs = new Map<string, number>()
  const world: World = new World(features, {
    onEvent(node, { name }) {
      if (name === 'centre.applied') appliedMs.set(node, world.nowMs)
    },
  })
  const meter = meterCpu(world, 'centre')
  const core = await startBackbone(world, nodes, signal)
  for (let node = 0; node < nodes; node++) {
    await checkAborted(signal)
    if (node % 100 === 0) onProgress(`starting node ${node + 1} of ${nodes}`)
    await startManagedNode(world, node)
  }
  const endpoint = { address: CENTRE_ADDRESS, port: CENTRE_PORT, timeoutMs: TIMEOUT_MS }
  const client = await world.until(RpcClient.connect(core, { ...endpoint, transport: 'tcp' }))
  const command = <T>(user: string, name: string, request?: unknown): Promise<T> =>
    world.until(sendCommand<T>(client, name, request, user))
  async function until(isDone: () => boolean | Promise<boolean>, stepMs: number): Promise<void> {
    for (const endMs = world.nowMs + TIMEOUT_MS; !(await isDone()); await world.run(stepMs)) {
      signal.throwIfAborted()
      if (world.nowMs > endMs) throw new StackError('ERR_TIMED_OUT', 'not all nodes have their assignment')
    }
  }
  const isHealthy = async () => (await command<CentreOverview>('alice', 'centre.status')).healthy === nodes
  await until(isHealthy, 10 * STEP_MS)

  meter.isOn = true
  const rounds: ChangeRound[] = []
  for (let round = 1; round <= options.rounds; round++) {
    onProgress(`change ${round} of ${options.rounds}`)
    const address = `192.0.2.${round}`
    const change = { target: 'all', values: [['hosts.gateway', [address]]] }
    const { proposal } = await command<{ proposal: string }>('alice', 'config.set', change)
    appliedMs.clear()
    const [startMs, startUs] = [world.nowMs, meter.totalUs]
    await command('bob', 'config.approve', { id: proposal })
    await until(() => appliedMs.size === nodes, STEP_MS)
    await world.run(1_000)
    const processorMs = (meter.totalUs - startUs) / 1_000
    const changed = world.nodes.filter(node => `${node.config.hosts['gateway']}` === address)
    if (changed.length !== nodes)
      throw new StackError('ERR_HOST', `only ${changed.length} of ${nodes} nodes have the new value`)
    const times = [...appliedMs.values()].map(ms => ms - startMs)
    rounds.push({ firstMs: times[0]!, medianMs: times[nodes >> 1]!, lastMs: times.at(-1)!, processorMs })
    await until(isHealthy, 10 * STEP_MS)
  }

  onProgress('reports without a change')
  const idleUs = meter.totalUs
  for (let ms = 0; ms < IDLE_MS; ms += STEP_MS) {
    signal.throwIfAborted()
    await world.run(STEP_MS)
  }
  const idleLoad = (meter.totalUs - idleUs) / 1_000 / IDLE_MS
  const requestedMs = world.nowMs
  await isHealthy()
  const statusMs = world.nowMs - requestedMs
  meter.isOn = false
  client.close()
  onProgress('stopping the nodes')
  await world.end()
  const isWithinLimit = rounds.every(({ lastMs }) => lastMs <= PROPAGATION_MS_MAX)
  return { nodes, links: { node: NODE_LINK, centre: CENTRE_LINK }, rounds, idleLoad, statusMs, isWithinLimit }
}
