/** Runs a lab in virtual time, at a pace that the page sets. */
import { setTimeout as delay } from 'node:timers/promises'
import { readEvent } from '../lab/events.ts'
import type { Topology } from '../lab/topology.ts'
import { changePlumbing } from '../node/control-plumbing.ts'
import { NodeWatch } from '../node/watch/node-watch.ts'
import { Simulation } from '../sim/lab.ts'
import { World } from '../sim/world.ts'
import type { Feed } from './feed.ts'
import { outlineOf } from './outline.ts'

const STEP_MS = 50

export function simFeed(topology: Topology, pace = 1): Feed {
  const watches = new Map<string, NodeWatch>()
  let simulation: Simulation
  return {
    outline: outlineOf(topology),
    origin: `virtual time, seed ${topology.seed}`,
    controls: {
      abilities: () => ({
        actions: [
          'cut',
          'join',
          'impair',
          'clear',
          'partition',
          'heal',
          'kill',
          'start',
          'pause',
          'continue',
        ],
        ...{ canPlumb: true, pace },
      }),
      happen: async what =>
        simulation.plan(readEvent(`at ${Math.ceil(simulation.world.nowMs)}ms`, what, topology)),
      setPace: given => void (pace = given),
      lookAtPlumbing: node => watches.get(node)?.reportPlumbing(),
      plumb: async change => {
        const { node, stream, module } = change.at
        const request =
          change.op === 'remove'
            ? { op: change.op, stream, module }
            : { op: change.op, stream, below: module, module: change.module, options: change.options }
        await changePlumbing(simulation.lab.node(node), request)
      },
      capture: async function* () {},
    },
    async run(sink, signal) {
      const world = new World({ seed: topology.seed })
      const nowUs = (): number => Math.round(world.nowMs * 1_000)
      simulation = await Simulation.start(topology, {
        ...{ world, say: () => {} },
        onStarted: node => watches.set(node.name, new NodeWatch(node, { nowUs, sink, isPrompt: true })),
        mayPlay: ({ action, targets, options }) => {
          sink([{ type: 'fault', us: nowUs(), action, targets, options }])
          return true
        },
      })
      while (!signal.aborted) {
        await simulation.runTo(world.nowMs + STEP_MS * pace)
        for (const name of simulation.lab.names) watches.get(name)?.report()
        await delay(STEP_MS)
      }
      await simulation.end()
    },
  }
}
