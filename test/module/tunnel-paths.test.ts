/** The source address of tunnels in a lab whose paths change, in virtual time. */
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'
import { canonicalHost } from '../../src/lab/topology/addressing.ts'
import { nodeOf, type Topology } from '../../src/lab/topology/topology.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'

const EXAMPLES = `${PACKAGE_ROOT}docs/examples/modules/`
const CABLES = ['n1 -- s1', 'n1 -- s2', 's1 -- n2', 's2 -- n2', 'a -- n1', 'n2 -- b']
const read = (file: object, events: string[] = []): Topology =>
  parseLab(
    `${EXAMPLES}x.yaml`,
    `${JSON.stringify({ version: 1, name: 'x', ...file }).slice(0, -1)}, events: [${events}]}`,
    {
      mode: 'sim',
      directory: EXAMPLES,
    },
  )

describe.each([
  ['./vxlan.ts', { vni: 42 }, true],
  ['./gre.ts', { key: 42 }, false],
])('%s between two leaves', (driver, options, ethernet) => {
  /** An end is known by its own address, or by that of its interface towards a spine. */
  const CASES = [
    ['own', 'own', true, 'n1--s1'],
    ['own', 'own', true, 's2--n2'],
    ['own', 'own', false, 'n1--s1'],
    ['s1', 's1', true, 'n1--s2'],
    ['s2', 's2', true, 'n1--s1'],
    ['s2', 'own', true, 's1--n2'],
  ] as const
  describe.each([4, 6])('over IPv%i', family => {
    it.each(CASES)(
      'known by %s and %s, multipath %s, outlasts a cut of %s',
      async (one, two, multipath, cut) => {
        const nodes = { a: null, n1: null, s1: null, s2: null, n2: null, b: null }
        const underlay = { ethernet, multipath, routing: 'shortest', nodes, links: CABLES }
        const plan = read(underlay)
        const addressOf = (node: string, way: string): string => {
          const link = plan.links.find(({ ends }) => ends.every(end => [node, way].includes(end.node)))
          const { addresses } = link?.ends.find(end => end.node === node) ?? nodeOf(plan, node)
          return canonicalHost(addresses.find(text => text.includes(':') === (family === 6))!)
        }
        const end = (remote: string): object => ({ driver: { [driver]: { ...options, remote } } })
        const at = { n1: end(addressOf('n2', two)), n2: end(addressOf('n1', one)) }
        const links = [...CABLES, { name: 'overlay', endpoints: ['n1:t', 'n2:t'], at }]
        const into = (host: string): object => ({
          routes: [{ to: `${canonicalHost(nodeOf(plan, host).addresses[0]!)}/32`, link: 'overlay' }],
        })
        const leaves = { ...nodes, n1: into('b'), n2: into('a') }
        const ping = (second: number): string => `at ${second}s: ping a b every=100ms for=450ms`
        const events = [ping(2), `at 3s: cut ${cut}`, ping(4), `at 5s: join ${cut}`, ping(8)]
        const { traffic } = await simulateLab(FEATURES, read({ ...underlay, nodes: leaves, links }, events))
        expect(traffic.map(({ answered }) => answered)).toEqual([5, 5, 5])
      },
    )
  })
})
