/** A lab in any mode, for tests that look at its routes and at who reaches whom. */

import { FEATURES } from '../../src/entry/features.ts'
import { type LabFileInput, type StartedLab, startLab } from '../../src/entry/lab.ts'
import { startLab as simulate } from '../../src/entry/sim.ts'
import { pingAllPairs } from '../../src/lab/inspect/all-pairs.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { LabDirectory } from '../../src/lab/state/lab-directory.ts'
import { cidrAddress } from '../../src/lab/topology/addressing.ts'
import type { LabMode } from '../../src/lab/topology/mode.ts'
import type { Topology } from '../../src/lab/topology/topology.ts'
import type { RouteConfig } from '../../src/node/config/schema.ts'
import { missing, missingProgram, shim } from '../../src/stack/host/testing/requirements.ts'

/** Why a mode cannot be tested here; empty if it can. */
export const MODE_REASONS = Object.entries({
  sim: '',
  inproc: '',
  netns: missing('shim', 'namespaces', 'tun') || missingProgram('ip'),
}) as [LabMode, string][]

type StackRoute = Record<string, unknown>

export interface RouteBench extends AsyncDisposable {
  readonly topology: Topology
  /** Null in a simulation. */
  readonly started: StartedLab | null
  fault(words: string): Promise<unknown>
  /** All routes of a stack, or those that an address takes. */
  routes(node: string, to?: string): Promise<StackRoute[]>
  addRoute(node: string, route: RouteConfig): Promise<unknown>
  /** Lists each node with each address that does not answer its ping. */
  unreached(): Promise<string[]>
}

/** Virtual time that passes after each fault, and the most that a ping takes, in ms. */
const [STEP_MS, PING_MS] = [3, 2_000]

async function simulatedBench(file: LabFileInput): Promise<RouteBench> {
  const { world, lab } = await simulate(file)
  const { topology } = lab
  const addresses = topology.nodes.flatMap(node => node.addresses.map(cidrAddress))
  const lost = async (name: string, address: string): Promise<string[]> => {
    const { kind } = await lab.node(name).network.ping({ address, sequence: 1, bytes: 8, timeoutMs: PING_MS })
    return kind === 'reply' ? [] : [`${name} ${address}`]
  }
  return {
    topology,
    started: null,
    fault: words => lab.happen(words).then(() => world.run(STEP_MS)),
    routes: async (node, to) => lab.node(node).network.describeRoutes!(to),
    addRoute: async (node, route) => lab.node(node).addRoute(route),
    async unreached() {
      const pings = topology.nodes.flatMap(({ name }) => addresses.map(address => lost(name, address)))
      await world.run(PING_MS + 1)
      return (await Promise.all(pings)).flat()
    },
    [Symbol.asyncDispose]: async () => void (await world.end()),
  }
}

async function realBench(file: LabFileInput, mode: 'inproc' | 'netns'): Promise<RouteBench> {
  const lab = await startLab({ ...file, expect: ['late'] }, { mode })
  const { topology, name } = lab
  return {
    topology,
    started: lab,
    fault: words => lab.fault(words),
    async routes(node, to) {
      const path = to === undefined ? '/routes' : `/routes?to=${encodeURIComponent(to)}`
      return (await (await lab.control(node)).json<{ routes: StackRoute[] }>('GET', path)).routes
    },
    addRoute: async (node, route) => (await lab.control(node)).json('POST', '/routes', { op: 'add', route }),
    async unreached() {
      const site = mode === 'netns' ? new RunningLab(FEATURES, name, shim!).site : null
      const pairs = await pingAllPairs({ topology, directory: new LabDirectory(name), site })
      return pairs.flatMap(({ from, address, isReached }) => (isReached ? [] : `${from} ${address}`))
    },
    [Symbol.asyncDispose]: () => lab.close(),
  }
}

export const routeBench = (file: LabFileInput, mode: LabMode): Promise<RouteBench> =>
  mode === 'sim' ? simulatedBench(file) : realBench(file, mode)
