// @module-tag short
/** Each key of the schema, in each mode and on each kind of node, reaches what that mode runs, or is refused. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { parseLab } from '../../src/entry/lab.ts'
import { refuseIgnored } from '../../src/lab/topology/ignored.ts'
import type { LabMode } from '../../src/lab/topology/mode.ts'
import type { Topology } from '../../src/lab/topology/topology.ts'
import { peerSection, privateKeyOf } from '../support/driver/wireguard.ts'
import { nodeFiles } from './node-files.ts'
import { schemaKeys } from './schema-keys.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-keys-'))
afterAll(() => rmSync(directory, { recursive: true }))
writeFileSync(join(directory, 'm.mjs'), '')
writeFileSync(
  join(directory, 'wg.conf'),
  `[Interface]\nPrivateKey = ${privateKeyOf(1)}\nAddress = 10.9.0.1/24\n${peerSection(2)}`,
)

type Keys = Record<string, unknown>

interface Sample {
  readonly value: unknown
  /** Keys that this one needs at the top of the file, and beside it. */
  readonly lab?: Keys
  readonly beside?: Keys
  /** The modes in which the lab's own code reads the key. In the others, it must change the file of a node. */
  readonly byLab?: readonly LabMode[]
}

const MODES = ['netns', 'inproc', 'sim'] as const
const always = (value: unknown, more: Partial<Sample> = {}): Sample => ({ value, byLab: MODES, ...more })
const inNamespaces = (value: unknown, more: Partial<Sample> = {}): Sample => ({
  value,
  byLab: ['netns'],
  ...more,
})
const CENTRE = { trust: true, nodes: { b: { services: { store: { directory: 'data' }, centre: {} } } } }

/** Null marks the keys that make up the lab itself. */
const LAB: Record<string, Sample | null> = {
  ...{ version: null, name: null, mode: null, nodes: null, links: null },
  seed: { value: 9 },
  ethernet: { value: true },
  shareProcesses: inNamespaces(2),
  shareModules: inNamespaces(true, { lab: { shareProcesses: 2 } }),
  view: always({ watch: true }),
  uplink: inNamespaces('b'),
  routing: { value: 'none' },
  multipath: { value: true },
  stateMachines: { value: { m: { module: './m.mjs', members: ['b'] } } },
  cluster: { value: { store: 'b' }, lab: { nodes: { b: { services: { store: { directory: 'data' } } } } } },
  trust: always(true),
  centre: always('b', { lab: CENTRE }),
  audit: always({ directory: 'logs' }, { lab: { trust: true } }),
  transport: { value: 'mine', lab: { modules: ['./m.mjs'] } },
  addressing: { value: { nodes: { ipv4: '10.99.0.0/16' } } },
  variables: always({ x: 1 }),
  modules: { value: ['./m.mjs'] },
  autopush: { value: { tcp: ['null'] } },
  verify: { value: true },
  expect: always(['late']),
  defaults: { value: { link: { mtu: 1400 } } },
  events: always([{ 'at 0s': 'cut a--b' }]),
}

const NODE: Record<string, Sample | null> = {
  kind: null,
  addresses: { value: ['10.9.9.2/24'] },
  silent: { value: ['10.9.9.9/32'], lab: { ethernet: true } },
  forward: { value: false },
  // The migration of old files leaves it out, and says so.
  kernel: null,
  mtu: { value: 1400, lab: { links: ['b -- c'] } },
  offload: inNamespaces(true, { lab: { defaults: { node: { offload: false } } } }),
  joinDatagrams: { value: true },
  processors: { value: 2 },
  ownProcess: inNamespaces(true, { lab: { shareProcesses: 2 } }),
  routes: inNamespaces([{ to: '10.9.0.0/16', via: 'b' }]),
  tcp: { value: { congestion: 'bbr' } },
  protocols: { value: { mine: { x: 1 } }, lab: { modules: ['./m.mjs'] } },
  replace: { value: { tcp: 'mine' }, lab: { modules: ['./m.mjs'] } },
  services: { value: ['echo'] },
  modules: { value: ['null'] },
  autopush: { value: { tcp: ['null'] } },
  filter: { value: 'table inet t { chain c { type filter hook input priority 0; policy drop; }; }' },
  wireguard: { value: 'wg.conf' },
  dns: inNamespaces({ servers: ['10.9.9.9'] }),
  ipc: { value: true },
  trust: always(false, { lab: { trust: true } }),
  transport: { value: 'mine', lab: { modules: ['./m.mjs'] } },
  labels: always({ role: 'web' }, { lab: { ...CENTRE, centre: 'b' } }),
  centre: always(false, { lab: { ...CENTRE, centre: 'b' } }),
  ports: { value: ['8080:80'], byLab: ['netns', 'inproc'] },
  exec: inNamespaces(['true']),
  env: inNamespaces({ A: 'b' }),
  sysctls: inNamespaces({ 'net.ipv4.tcp_ecn': 1 }),
  workdir: inNamespaces('.'),
  user: inNamespaces('nobody'),
  ready: inNamespaces(80, { beside: { exec: ['sleep 9 &'] } }),
  image: inNamespaces('alpine'),
  congestion: inNamespaces('reno'),
  // It acts only under "lab up --on".
  machine: { value: 2 },
  power: always({ on: ['true'], off: ['true'] }),
  depends_on: always({ b: 'started' }),
}

const LINK: Record<string, Sample | null> = {
  ...{ name: null, endpoints: null, segment: null, members: null, driver: null, lower: null },
  cost: always(5),
  mtu: { value: 1400 },
  impair: always({ delay: '1ms' }),
  from: always({ a: { impair: { delay: '1ms' } } }),
  modules: { value: ['null'] },
  at: { value: { a: { modules: ['null'] } } },
}

type Level = 'lab' | 'node' | 'link'

function outcomeOf(level: Level, key: string, sample: Sample, mode: LabMode, kind: string): string {
  const read = (keys: Keys): Topology => {
    const at = (one: Level): Keys => (one === level ? { ...sample.beside, ...keys } : {})
    const file = {
      ...{ version: 1, name: 'x', ethernet: kind === 'switch', ...sample.lab, ...at('lab') },
      nodes: { a: { kind, ...at('node') }, b: {}, c: {}, ...(sample.lab?.['nodes'] as Keys) },
      links: sample.lab?.['links'] ?? [{ endpoints: ['a', 'b'], ...at('link') }, 'b -- c'],
    }
    return parseLab('f', JSON.stringify(file), { mode, directory })
  }
  let lab: Topology
  try {
    lab = read({ [key]: sample.value })
    refuseIgnored(lab, false)
  } catch (error) {
    if ((error as { code?: string }).code !== 'ERR_BAD_CONFIG') throw error
    return `refused: ${(error as Error).message}`
  }
  const view = (one: Topology): string =>
    JSON.stringify([nodeFiles(one), sample.byLab?.includes(mode) && one])
  return view(lab) === view(read({})) ? 'ignored' : 'acts'
}

const SAMPLES = { lab: LAB, node: NODE, link: LINK }
const CASES = Object.entries(schemaKeys()).flatMap(([level, keys]) =>
  [...keys].map(key => [level as Level, key] as const),
)

it.each(CASES)('the %s key %s', (level, key) => {
  const sample = SAMPLES[level][key]
  if (sample === undefined) throw new Error(`add a sample of "${key}" to this test`)
  if (sample === null) return
  const kinds = level === 'node' ? ['stack', 'linux', 'switch'] : ['stack']
  const outcomes = MODES.flatMap(mode =>
    kinds.map(kind => `${mode}, ${kind}: ${outcomeOf(level, key, sample, mode, kind)}`),
  )
  expect(outcomes.filter(one => one.endsWith(': ignored'))).toEqual([])
  // A sample that is refused everywhere would show nothing.
  if (key !== 'machine') expect(outcomes.join('\n')).toMatch(/: acts$/m)
})
