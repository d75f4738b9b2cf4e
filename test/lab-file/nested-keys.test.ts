// @module-tag long
/** The keys of impairments, link ends, services, events and workloads act in each mode, or are refused. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import type { Topology } from '../../src/entry/lab.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { labActions } from '../../src/lab/file/events/actions.ts'
import { canPlay } from '../../src/lab/file/events/real-time-actions.ts'
import { planWorkload } from '../../src/lab/file/events/workload-plan.ts'
import { labSchema } from '../../src/lab/file/feature-settings.ts'
import { impairOf } from '../../src/lab/file/impairments.ts'
import { refuseIgnored } from '../../src/lab/topology/ignored.ts'
import type { LabMode } from '../../src/lab/topology/mode.ts'
import { declaredServices } from '../../src/node/config/services.ts'
import { parseImpairOptions } from '../../src/stack/module/impair/impair-options.ts'
import { TCP_SETTINGS } from '../../src/stack/transport/settings.ts'
import { nodeFiles } from './node-files.ts'
import { type Shape, shapeOf } from './schema-keys.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-nested-'))
afterAll(() => rmSync(directory, { recursive: true }))
for (const name of ['data', 'other']) mkdirSync(join(directory, name))
for (const name of ['m.mjs', 'n.mjs']) writeFileSync(join(directory, name), '')
writeFileSync(join(directory, 'rates.txt'), '1\n2\n5\n')
writeFileSync(join(directory, 'sizes.txt'), '1000 0\n9000 1\n')

const KEY = 'RWQf6LRCGA9i53mlYecO4IzT51TGPpvWucNSCh1CBM0QTaLn73Y7GFO3'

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
const SCHEMA = shapeOf(labSchema(FEATURES))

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
    balancer: [
      { address: '10.9.9.9', port: 80, backends: ['b'] },
      { ...STORE, names: {} },
    ],
    stateMachines: [{ m: { ...DATA, module: './m.mjs', members: ['a'] } }],
    programs: [{ p: { module: './m.mjs' } }, { ...STORE, names: {} }],
    own: [{ mine: { module: './m.mjs' } }],
    app: [{ module: './m.mjs' }],
  }

  it.each(declaredServices(FEATURES).map(([name]) => name))('%s', name => {
    const [options, beside, lab] = NEEDS[name] ?? [{}]
    const running = (services: Keys): Keys => ({ ...lab, nodes: { a: { services }, b: {}, c: {} } })
    expectToAct(running({ ...beside, [name]: options }), running({ ...beside }), nodeFiles)
    const { nodes } = running({ ...beside, [name]: options }) as { nodes: Record<string, Keys> }
    expect(labOf({ ...lab, nodes: { ...nodes, a: { ...nodes['a'], kind: 'linux' } } }, 'netns')).toBeTypeOf(
      'string',
    )
  })

  const BY_NAME = ['stateMachines', 'programs', 'own']
  /** The options without which another cannot act. */
  const BESIDE: Record<string, Keys> = {
    address: { kernel: true },
    'balancer.address': {},
    'balancer.service': { backends: undefined, store: '10.9.9.8' },
    'balancer.idempotent': { mode: 'requests' },
    'view.address': { ticket: 'a-ticket-that-is-long-enough' },
    'nfs.virtualAddress': { store: '10.9.9.7' },
    'authority.key': { certificate: 'ca.pem' },
    'authority.certificate': { key: 'ca.key' },
  }
  /** Values for the options whose schema gives none, by `SERVICE.KEY` or `KEY`. */
  const VALUES: Keys = {
    address: '10.9.9.8',
    from: ['10.9.0.0/16'],
    directory: 'other',
    name: 'other',
    module: './n.mjs',
    members: ['a', 'b'],
    lifetime: '2h',
    refresh: '2min',
    names: ['a.example'],
    nameServers: ['10.9.9.8'],
    clientUrls: ['http://10.9.9.8:2379'],
    nominates: 'b',
    exports: { other: DATA },
    virtualAddress: '10.9.9.8',
    announce: { web: 80 },
    domain: 'example',
    forward: ['10.9.9.8'],
    cluster: 'other',
    submitters: ['10.9.0.0/16'],
    key: 'ca.key',
    certificate: 'ca.pem',
    limits: { watches: 99 },
    filesBytes: '1GiB',
    service: 'web',
    idempotent: [1],
    terminals: { one: { device: '/dev/ttyS9' } },
    centre: '10.9.9.8',
    arguments: 'quiet',
    networks: '10.9.0.0/16',
    links: 'eth0',
    machines: { m1: { mac: '02:00:00:00:09:09' } },
    dhcp: false,
    ticket: 'a-ticket-that-is-long-enough',
    'stateMachines.address': '0.0.0.0',
    'election.name': 'b',
    backends: ['c'],
    args: ['x'],
    trusted: [KEY],
    'election.members': { a: '10.9.0.1', b: '10.9.0.2', c: '10.9.0.4' },
    store: '10.9.9.8',
  }

  /** Other values than the default, as far as the schema tells. */
  const valuesOf = (shape: Shape): unknown[] =>
    formsOf(shape).flatMap(({ type, enum: words, minimum = 1, maximum = Infinity }): unknown[] => {
      if (type === 'boolean') return [shape.default !== true]
      if (type !== 'integer' && type !== 'number') return (words ?? []).filter(word => word !== shape.default)
      return [
        Math.min(maximum, Math.max(minimum, typeof shape.default === 'number' ? shape.default + 1 : 70_000)),
      ]
    })
  const OPTIONS = declaredServices(FEATURES).flatMap(([name, { options }]) => {
    const shapes = formsOf(shapeOf(options)).flatMap(({ properties = {} }) => Object.entries(properties))
    return [...new Map(shapes.toReversed())].map(([key, shape]) => [name, key, shape] as const)
  })

  it.each(OPTIONS)('%s.%s', (name, key, shape) => {
    const [usual = {}, beside, lab] = NEEDS[name] ?? []
    const value = VALUES[`${name}.${key}`] ?? VALUES[key] ?? valuesOf(shape)[0]
    if (value === undefined) throw new Error(`add a sample of "${name}.${key}" to this test`)
    const running = (keys: Keys): Keys => {
      const [entry] = BY_NAME.includes(name) ? Object.entries(usual as Record<string, Keys>) : []
      const options = entry ? { [entry[0]]: { ...entry[1], ...keys } } : { ...(usual as Keys), ...keys }
      return { ...lab, nodes: { a: { services: { ...beside, [name]: options } }, b: {}, c: {} } }
    }
    const needed = BESIDE[`${name}.${key}`] ?? BESIDE[key] ?? {}
    expectToAct(running({ ...needed, [key]: value }), running(needed), nodeFiles)
  })
})

describe('a key under', () => {
  const onA = (keys: Keys, lab: Keys = {}): Keys => ({ ...lab, nodes: { a: keys, b: {}, c: {} } })

  it.each(keysAt('nodes', 'tcp'))('tcp: %s', key => {
    const usual = sampleOf<string | number>({ ...TCP_SETTINGS }, key)
    const tcp = {
      [key]: typeof usual === 'string' ? 'bbr' : key === 'mssMin' ? 500 : usual === 0 ? 1 : usual - 1,
    }
    expectToAct(onA({ tcp }), onA({}), nodeFiles)
    for (const kind of ['linux', 'switch']) expectRefusal(onA({ kind, tcp }, { ethernet: true }))
  })

  const TRUST = { allow: { echo: ['node:b'] }, plain: ['10.9.9.9'], lifetime: '1h' }

  it.each(keysAt('trust'))('trust: %s', key => {
    const trust = { [key]: sampleOf<unknown>(TRUST, key) }
    // The lab completes a node's file when it has issued the certificate.
    const view = (lab: Topology): unknown => lab.nodes[0]!.trust
    const echo = { services: ['echo'] }
    expectToAct(onA(echo, { trust }), onA(echo, { trust: true }), view)
    expectToAct(onA({ ...echo, trust }, { trust: true }), onA(echo, { trust: true }), view)
    expectRefusal(onA({ kind: 'switch', trust }, { trust: true, ethernet: true }))
  })

  const CENTRE = {
    nodes: ['b', 'c'],
    directory: 'data',
    trusted: [KEY],
    catchUpMs: 9,
    hangMs: 9_000,
    takeBackMs: 9_000,
  }

  it.each(keysAt('centre'))('centre: %s', key => {
    const services = { store: { directory: 'data' }, centre: {} }
    const lab = (centre: Keys): Keys => ({
      trust: true,
      centre: { nodes: 'b', ...centre },
      nodes: { a: {}, b: { services }, c: { services } },
    })
    const keys = lab({ [key]: sampleOf<unknown>(CENTRE, key) })
    expectToAct(keys, lab({}), nodeFiles)
    if (key === 'hangMs')
      for (const mode of ['inproc', 'sim'] as const)
        expect(labOf(keys, mode)).toMatch(/hangMs: .* needs --mode netns/)
  })
})

describe('an event', () => {
  const LACKING = MODES.flatMap(mode =>
    [...labActions(FEATURES).keys()].flatMap(action =>
      canPlay(FEATURES, action, mode) ? [] : [[action, mode] as const],
    ),
  )
  const WORDS: Record<string, string> = { clock: 'speed=2', disk: 'full=yes', reload: 'file=m.mjs' }

  it.each(LACKING)('%s is refused in mode %s, which does not play it', (action, mode) => {
    const [kind, count] = labActions(FEATURES).get(action)!.targets
    const targets = kind === 'link' ? 'a--b' : ['a', 'b'].slice(0, count).join(' ')
    expect(labOf(withEvent(`${action} ${targets} ${WORDS[action] ?? ''}`), mode)).toMatch(/^f:1:\d+: events/)
  })

  it.each([...labActions(FEATURES)])(
    '%s refuses an option that it does not have',
    (action, { targets: [kind, count] }) => {
      const targets = kind === 'link' ? 'a--b' : ['a', 'b'].slice(0, count).join(' ')
      expectRefusal(withEvent(`${action} ${targets} colour=red`))
    },
  )

  const OPTIONS = [...labActions(FEATURES)].flatMap(([action, { options = {} }]) =>
    ['flows', 'iperf'].includes(action) ? [] : Object.keys(options).map(key => [action, key] as const),
  )
  /** A value, and one that cannot act if there is such a one. */
  const VALUES: Record<string, [good: string, bad?: string]> = {
    from: ['a', 'c'],
    keep: ['yes', 'maybe'],
    speed: ['2', '0'],
    wall: ['+1s', 'soon'],
    error: ['1%', '101%'],
    stall: ['1s', 'long'],
    full: ['yes', 'maybe'],
    every: ['70ms', 'often'],
    timeout: ['70ms', 'soon'],
    name: ['first', '?'],
    at: ['10.9.9.9', 'nobody'],
    as: ['master', 'chief'],
    by: ['e3pc', 'nobody'],
    device: ['c', 'nobody'],
    majority: ['no', 'maybe'],
    target: ['a'],
    set: ['limits.ttl=9', 'nothing'],
    file: ['m.mjs'],
    that: ['latency', 'nothing'],
    'attack.that': ['replay', 'nothing'],
    pieces: ['3', '0'],
    times: ['2', '0'],
  }
  const NEEDED: Record<string, Keys> = {
    impair: { delay: '1ms' },
    configure: { target: 'all', set: 'limits.ttl=8' },
    believe: { that: 'reliable' },
  }

  it.each(OPTIONS)('%s with %s', (action, key) => {
    const [good, bad] = VALUES[`${action}.${key}`] ?? sampleOf(VALUES, key)
    const [kind, count] = labActions(FEATURES).get(action)!.targets
    const targets = kind === 'link' ? 'a--b' : ['a', 'b', 'c'].slice(0, count).join(' ')
    const store = { directory: 'data', replicated: true }
    const lab = (values: Keys): Keys => ({
      nodes: {
        a: { services: { store } },
        b: { services: { store, centre: {} } },
        c: { services: { witness: { directory: 'data' } } },
      },
      ...withEvent(
        [
          action,
          targets,
          ...Object.entries({ ...NEEDED[action], ...values }).map(pair => pair.join('=')),
        ].join(' '),
      ),
    })
    expectToAct(lab({ [key]: good }), lab({}), ({ events }) => events)
    if (bad !== undefined) expectRefusal(lab({ [key]: bad }))
  })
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
    Object.keys(labActions(FEATURES).get(action)!.options!).map(key => [action, key] as const),
  )
  const planned = (lab: Topology): unknown => [
    planWorkload(lab.events![0]!, lab),
    lab.events![0]!.options['name'],
  ]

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
