/** After any series of faults and repairs, `reset` gives a lab the routes, programs and reachability of its start. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import type { LabFileInput } from '../../src/entry/lab.ts'
import type { LabMode } from '../../src/lab/topology/mode.ts'
import type { Topology } from '../../src/lab/topology/topology.ts'
import { Prng, seedOf } from '../../src/stack/base/prng.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { seedsOf } from '../support/run-size.ts'
import { NO_STATE, temporaryState } from './host-state.ts'
import { MODE_REASONS, type RouteBench, routeBench } from './route-bench.ts'

const STEPS = 25
const SEEDS = { sim: 60, inproc: 12, netns: 8 }
/** A program that is easy to count, and starts quickly. */
const PROGRAM = 'sleep 86400'

const ROUTINGS: Record<string, Partial<LabFileInput>> = {
  plain: {},
  multipath: { multipath: true },
  shortest: { multipath: true, routing: { mode: 'shortest', delay: '5ms' } },
}

/** A diamond whose sides have equal costs, with a segment across it. */
function fileOf(routing: string, mode: LabMode): LabFileInput {
  const program = mode === 'netns' ? { exec: [`${PROGRAM} &`] } : {}
  const routes = [
    { to: '10.9.0.0/16', via: 'b' },
    { to: '10.9.0.0/16', via: 'c', metric: 10 },
  ]
  const own = routing === 'plain' ? {} : { routes }
  return {
    ...ROUTINGS[routing],
    nodes: {
      a: own,
      b: { kind: 'linux', ...program },
      c: {},
      d: { kind: 'linux', ...own },
      e: { kind: 'linux' },
    },
    links: ['a -- b', 'a -- c', 'b -- d', 'c -- d', { segment: 'lan', members: ['b', 'c', 'e'] }],
  }
}

/** Every step is possible in the state that the earlier ones have left. */
function series({ nodes, links }: Topology, random: Prng): string[] {
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)]!
  const next: Record<string, string[]> = {
    running: ['kill', 'stop', 'power-off', 'pause', 'restart'],
    paused: ['continue', 'kill', 'restart'],
    ended: ['start', 'restart'],
  }
  const states = new Map(nodes.map(({ name }) => [name, 'running']))
  const ofNode = (): string => {
    const { name } = pick(nodes)
    const action = pick(next[states.get(name)!]!)
    const runs = ['start', 'restart', 'continue'].includes(action)
    states.set(name, runs ? 'running' : action === 'pause' ? 'paused' : 'ended')
    return `${action} ${name}`
  }
  const pairs = links.filter(({ kind }) => kind === 'pair')
  const oneWay = ({ name, ends } = pick(pairs)): string => `cut ${name} from=${pick(ends).node}`
  const ofLink = (action: string) => (): string => `${action} ${pick(links).name}`
  const kinds = [
    ofNode,
    ofNode,
    ...['cut', 'cut', 'join', 'join', 'reset'].map(ofLink),
    oneWay,
    () => `impair ${pick(pairs).name} ${pick(['loss=100%', 'delay=20ms'])}`,
    () => pick(['heal', `partition ${pick(nodes).name}`, 'partition a,b', 'partition a,c d']),
  ]
  return Array.from({ length: STEPS }, () => pick(kinds)())
}

async function stateOf({ topology, started, routes }: RouteBench): Promise<unknown> {
  const shell = async (node: string, line: string): Promise<string> =>
    (await started!.exec(node, ['sh', '-c', line])).stdout
  const here = `[ "$(readlink $p/ns/net)" = "$(readlink /proc/self/ns/net)" ]`
  const isProgram = `[ "$(tr '\\0' ' ' <$p/cmdline)" = '${PROGRAM} ' ]`
  const programs = `for p in $(grep -lx sleep /proc/[0-9]*/comm); do p=\${p%/comm}
    if ${here} && ${isProgram}; then grep -q '^State:.T' $p/status && echo stopped || echo runs; fi; done 2>/dev/null`
  const isReal = topology.mode === 'netns'
  const nodes = topology.nodes.map(async ({ name, kind }) => ({
    name,
    routes: (isReal && kind === 'linux'
      ? (await shell(name, 'ip route; ip -6 route')).replaceAll('\n\t', ' ').split('\n')
      : (await routes(name)).map(route => JSON.stringify(route))
    ).sort(),
    programs: isReal && ['a', 'b', 'e'].includes(name) ? await shell(name, programs) : '',
  }))
  const status = await started?.status()
  return {
    nodes: await Promise.all(nodes),
    health: status?.nodes.map(({ healthy }) => healthy),
    differences: [status?.differences, status?.routeDifferences],
  }
}

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
})
afterAll(() => {
  vi.unstubAllEnvs()
  state.remove()
})

for (const [mode, reason] of MODE_REASONS)
  describe.skipIf(reason !== '')(
    titleWithSkipReason(`mode ${mode}`, reason),
    { concurrent: mode !== 'sim' },
    () => {
      it.each(Object.keys(ROUTINGS))('with %s routes', async routing => {
        await using bench = await routeBench(fileOf(routing, mode), mode)
        expect(await bench.unreached()).toEqual([])
        if (mode === 'netns')
          for (const node of ['a', 'e']) await bench.started!.spawn(node, PROGRAM.split(' '))
        const fresh = await stateOf(bench)
        if (mode === 'netns') expect(JSON.stringify(fresh).match(/"runs\\n"/g)).toHaveLength(3)
        for (const seed of seedsOf(SEEDS[mode])) {
          const steps = [...series(bench.topology, new Prng(seedOf(seed, routing))), 'reset']
          const what = `seed ${seed}: ${steps.join('; ')}`
          for (const step of steps)
            await expect(bench.fault(step), `${step} in ${what}`).resolves.not.toThrow()
          expect(await stateOf(bench), what).toEqual(fresh)
          expect(await bench.unreached(), what).toEqual([])
        }
      })
    },
  )
