// @module-tag long
/** The keys of impairments, link ends, services, events and workloads act in each mode, or are refused. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { labActions } from '../../src/lab/file/events/actions.ts'
import { canPlay } from '../../src/lab/file/events/real-time-actions.ts'
import { planOf } from '../../src/lab/file/events/workload-plan.ts'
import { impairOf } from '../../src/lab/file/impairments.ts'
import { parseLab } from '../../src/lab/file/lab-file.ts'
import { labSchema } from '../../src/lab/file/plugin-settings.ts'
import { refuseIgnored } from '../../src/lab/topology/ignored.ts'
import type { LabMode, Topology } from '../../src/lab/topology/topology.ts'
import { declaredServices } from '../../src/node/config/services.ts'
import { parseImpairOptions } from '../../src/stack/module/impair/impair-options.ts'
import { nodeFiles } from './node-files.ts'
import { type Shape, shapeOf } from './schema-keys.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-nested-'))
afterAll(() => rmSync(directory, { recursive: true }))
mkdirSync(join(directory, 'data'))
writeFileSync(join(directory, 'm.mjs'), '')
writeFileSync(join(directory, 'rates.txt'), '1\n2\n5\n')
writeFileSync(join(directory, 'sizes.txt'), '1000 0\n9000 1\n')

type Keys = Record<string, unknown>
const MODES = ['netns', 'inproc', 'sim'] as const

/** @returns the reason if the lab is refused */
function labOf(keys: Keys, mode: LabMode): Topology | string {
  const file = { version: 1, name: 'x', nodes: { a: {}, b: {}, c: {} }, links: ['a -- b', 'b -- c'], ...keys }
  try {
    const lab = parseLab('f', JSON.stringify(file), { mode, directory })
    refuseIgnored(lab, true)
    return lab
  } catch (error) {
    if ((error as { code?: string }).code !== 'ERR_BAD_CONFIG') throw error
    return (error as Error).message
  }
}

/** Expects that the keys change the view in each mode that does not refuse them, and that there is such a mode. */
function expectToAct(keys: Keys, without: Keys, view: (lab: Topology) => unknown): void {
  const outcomes = MODES.map(mode => {
    const lab = labOf(keys, mode)
    if (typeof lab === 'string') return `refused: ${lab}`
    const plain = labOf(without, mode)
    const isSame = typeof plain !== 'string' && JSON.stringify(view(lab)) === JSON.stringify(view(plain))
    return isSame ? `ignored in ${mode}` : 'acts'
  })
  expect(outcomes.filter(one => one.startsWith('ignored'))).toEqual([])
  expect(outcomes.join('\n')).toMatch(/^acts$/m)
}

function expectRefusal(keys: Keys): void {
  for (const mode of MODES) expect(labOf(keys, mode), mode).toBeTypeOf('string')
}

function sampleOf<T>(samples: Record<string, T>, key: string): T {
  if (!Object.hasOwn(samples, key)) throw new Error(`add a sample of "${key}" to this test`)
  return samples[key]!
}

const formsOf = (shape: Shape): Shape[] => [
  shape,
  ...[shape.anyOf ?? [], shape.items ?? [], shape.additionalProperties || []].flat().flatMap(formsOf),
]

/** The keys below a path of the schema. The path passes through lists and maps. */
function keysAt(...path: string[]): string[] {
  let forms = formsOf(SCHEMA)
  for (const key of path) forms = forms.flatMap(({ properties }) => properties?.[key] ?? []).flatMap(formsOf)
  return [...new Set(forms.flatMap(({ properties = {} }) => Object.keys(properties)))]
}
const SCHEMA = shapeOf(labSchema())

const withLink = (keys: Keys): Keys => ({ links: [{ endpoints: ['a', 'b'], ...keys }, 'b -- c'] })
const withEvent = (what: string): Keys => ({ events: [{ 'at 1s': what }] })

describe('an impairment', () => {
  const RATE = { rate: '1mbit' }
  const CODEL = { ...RATE, queue: 'fq_codel' }
  /** A value, and the values without which it cannot act. */
  const VALUES: Record<string, [value: unknown, needs?: Keys]> = {
    preset: ['dsl'],
    delay: ['1ms'],
    jitter: ['1ms'],
    jitterReorder: [true, { jitter: '1ms' }],
    loss: ['1%'],
    lossBurst: [3, { loss: '1%' }],
    gemodel: ['1%,25%'],
    duplicate: ['1%'],
    reorder: ['1%'],
    gap: [5, { reorder: '1%' }],
    corrupt: ['1%'],
    rate: ['2mbit'],
    trace: ['rates.txt'],
    burst: ['9kb', RATE],
    limit: ['9kb', RATE],
    queue: ['fq_codel', RATE],
    target: ['9ms', CODEL],
    interval: ['9ms', CODEL],
    ecn: [false, CODEL],
    limitBytes: ['99kb'],
    partition: [true],
  }
  const wordsOf = (values: Keys): string[] => Object.entries(values).map(pair => pair.join('='))
  const PLACES: Record<string, (impair: Keys) => Keys> = {
    'a link': impair => withLink({ impair }),
    'a direction': impair => withLink({ from: { a: { impair } } }),
    'the defaults': impair => ({ defaults: { link: { impair } } }),
    'an event': impair => withEvent(['impair a--b', ...wordsOf(impair)].join(' ')),
  }
  const settingsOf = ({ links, events }: Topology): unknown =>
    parseImpairOptions(events?.[0]?.options ?? impairOf(links[0]!, 'a')).out

  it.each(keysAt('links', 'impair'))('%s', key => {
    const [value, needs] = sampleOf(VALUES, key)
    const beside = { duplicate: '9%', ...needs }
    for (const place of Object.values(PLACES)) {
      expectToAct(place({ ...beside, [key]: value }), place(beside), settingsOf)
      if (needs !== undefined) expectRefusal(place({ [key]: value }))
    }
  })

  it('has the same keys for a direction', () => {
    expect(keysAt('links', 'from', 'impair')).toEqual(keysAt('links', 'impair'))
  })
})

describe("a link's end", () => {
  const ENDS: Record<string, Record<string, [value: unknown, lab?: Keys, link?: Keys]>> = {
    from: { impair: [{ delay: '1ms' }], modules: [['null']] },
    at: {
      modules: [['null']],
      mac: ['02:00:00:00:09:09', { ethernet: true }],
      driver: [{ mine: { x: 1 } }, { modules: ['./m.mjs'] }, { driver: 'mine' }],
    },
  }
  const CASES = Object.keys(ENDS).flatMap(side => keysAt('links', side).map(key => [side, key] as const))

  it.each(CASES)('%s.NODE.%s', (side, key) => {
    const [value, lab, link] = sampleOf(ENDS[side]!, key)
    const keys = { ...lab, ...withLink({ ...link, [side]: { a: { [key]: value } } }) }
    // The lab itself puts the impairments on its links.
    const view = key === 'impair' ? (one: Topology) => impairOf(one.links[0]!, 'a') : nodeFiles
    expectToAct(keys, { ...lab, ...withLink({ ...link }) }, view)
  })
})

describe('a service', () => {
  const DATA = { directory: 'data' }
  const STORE = { store: DATA }
  const CLUSTER = { cluster: { store: 'a' } }
  /** The options that a service requires, the services beside it, and keys of the lab. */
  const NEEDS: Record<string, [options: unknown, beside?: Keys, lab?: Keys]> = {
    files: [DATA],
    authority: [DATA],
    witness: [DATA],
    store: [DATA],
    boot: [DATA],
    jobs: [DATA, { ...STORE, member: {} }, CLUSTER],
    mapreduce: [{}, { ...STORE, member: {} }, CLUSTER],
    member: [{ port: 7_999 }, STORE, CLUSTER],
    etcd: [{}, STORE],
    names: [{}, STORE],
    centre: [{}, STORE],
    dns: [{}, { ...STORE, names: {} }],
    election: [{ members: { a: '10.9.0.1', b: '10.9.0.2', c: '10.9.0.3' } }],
    nfs: [{ exports: { data: DATA } }],
    balancer: [{ address: '10.9.9.9', port: 80, backends: ['b'] }],
    stateMachines: [{ m: { ...DATA, module: './m.mjs', members: ['a'] } }],
    programs: [{ p: { module: './m.mjs' } }, { ...STORE, names: {} }],
    own: [{ mine: { module: './m.mjs' } }],
    app: [{ module: './m.mjs' }],
  }

  it.each(declaredServices().map(([name]) => name))('%s', name => {
    const [options, beside, lab] = NEEDS[name] ?? [{}]
    const running = (services: Keys): Keys => ({ ...lab, nodes: { a: { services }, b: {}, c: {} } })
    expectToAct(running({ ...beside, [name]: options }), running({ ...beside }), nodeFiles)
    const { nodes } = running({ ...beside, [name]: options }) as { nodes: Record<string, Keys> }
    expect(labOf({ ...lab, nodes: { ...nodes, a: { ...nodes['a'], kind: 'linux' } } }, 'netns')).toBeTypeOf(
      'string',
    )
  })
})

describe('an event', () => {
  const LACKING = MODES.flatMap(mode =>
    [...labActions().keys()].flatMap(action => (canPlay(action, mode) ? [] : [[action, mode] as const])),
  )
  const WORDS: Record<string, string> = { clock: 'speed=2', disk: 'full=yes', reload: 'file=m.mjs' }

  it.each(LACKING)('%s is refused in mode %s, which does not play it', (action, mode) => {
    const [kind, count] = labActions().get(action)!.targets
    const targets = kind === 'link' ? 'a--b' : ['a', 'b'].slice(0, count).join(' ')
    expect(labOf(withEvent(`${action} ${targets} ${WORDS[action] ?? ''}`), mode)).toMatch(/^f:1:\d+: events/)
  })

  it.each([...labActions()])(
    '%s refuses an option that it does not have',
    (action, { targets: [kind, count] }) => {
      const targets = kind === 'link' ? 'a--b' : ['a', 'b'].slice(0, count).join(' ')
      expectRefusal(withEvent(`${action} ${targets} colour=red`))
    },
  )
})

describe('a workload', () => {
  const UDP = 'udp=yes rate=1mbit for=1s'
  const SIZED = 'size=9kb count=9'
  /** A value, the words beside it, and words with which it cannot act. */
  const OPTIONS: Record<string, [value: string, beside?: string, against?: string]> = {
    size: ['9kb', '', 'for=1s'],
    sizes: ['sizes.txt', '', SIZED],
    count: ['3', 'size=9kb'],
    pairs: ['all'],
    every: ['10ms', SIZED, `${SIZED} arrivals=5/s`],
    arrivals: ['5/s', SIZED, `${SIZED} load=1mbit`],
    load: ['1mbit', SIZED, 'for=1s'],
    timeout: ['9s', SIZED],
    warmup: ['100ms'],
    datagram: ['500', UDP, 'for=1s'],
    spacing: ['poisson', UDP, 'for=1s'],
    dscp: ['46'],
    port: ['9000'],
    connections: ['2', SIZED, UDP],
    rate: ['2mbit'],
    window: ['99kb', 'for=1s', UDP],
    udp: ['yes', 'rate=1mbit for=1s'],
    congestion: ['bbr', 'for=1s', UDP],
    transport: ['mine', 'for=1s', UDP],
    name: ['first'],
  }
  const CASES = (['flows', 'iperf'] as const).flatMap(action =>
    Object.keys(labActions().get(action)!.options!).map(key => [action, key] as const),
  )
  const planned = (lab: Topology): unknown => [planOf(lab.events![0]!, lab), lab.events![0]!.options['name']]

  it.each(CASES)('%s with %s', (action, key) => {
    const [value, beside = 'for=1s', against] = sampleOf(OPTIONS, key)
    const targets = key === 'pairs' ? 'a,b c,d' : 'a b'
    const lab = (words: string): Keys => ({
      ...{
        nodes: { a: {}, b: {}, c: {}, d: {} },
        links: ['a -- b', 'b -- c', 'c -- d'],
        modules: ['./m.mjs'],
      },
      ...withEvent(`${action} ${targets} ${words}`),
    })
    expectToAct(lab(`${beside} ${key}=${value}`), lab(beside), planned)
    if (against !== undefined) expectRefusal(lab(`${against} ${key}=${value}`))
  })
})
