/**
 * Where each key of a lab file has an effect. Elsewhere the lab does not run, unless its file
 * has `expect: [ignored]`. A test fails for a key of the schema that is missing here.
 * Features declare where their own keys act.
 */

import type { Features } from '../../node/features.ts'
import type { LabNodeKeys } from '../lab-feature.ts'
import type { Complaint, LabKeyPath } from '../topology/complaints.ts'
import { LINK_KEYS } from '../topology/link-keys.ts'
import type { LabInput } from '../topology/schema.ts'
import type { LabMode, NodeKind } from '../topology/topology.ts'
import { declaredNodeKeys } from './feature-settings.ts'
import { linkDrivers } from './link-autopush.ts'

interface KeyUse {
  readonly mode: LabMode
  readonly ethernet: boolean
  readonly onMachines: boolean
  readonly kind: NodeKind
  readonly value: unknown
  /** The key is written under `defaults`. */
  readonly isDefault?: boolean
}

/** Returns the circumstance in which a key has no effect, or false. */
type KeyNeed = (use: KeyUse) => string | false
type KeyRow = readonly [keys: string, ...needs: KeyNeed[]]

function inModes(modes: readonly LabMode[]): KeyNeed {
  const choice = modes.toSorted().join(' or ')
  // A mode that lacks a feature honours the wish to switch it off.
  return ({ mode, value }) =>
    value !== false && !modes.includes(mode) && `in mode ${mode}; it needs --mode ${choice}`
}

const namespaces = inModes(['netns'])
const realTime = inModes(['netns', 'inproc'])
const stack: KeyNeed = ({ kind }) => kind !== 'stack' && `on a node of kind ${kind}`
const kernelHost: KeyNeed = ({ kind }) => kind !== 'linux' && `on a node of kind ${kind}`
const noSwitch: KeyNeed = ({ kind }) => kind === 'switch' && 'on a switch'
/** A lab's stacks are often its routers, which the default commands of its hosts do not suit. */
const programs: KeyNeed = use => (use.isDefault ? kernelHost(use) : noSwitch(use))
const noKernelHost: KeyNeed = ({ kind }) => kind === 'linux' && 'on a node of kind linux'
const machines: KeyNeed = ({ onMachines }) => !onMachines && 'on one machine; it needs "lab up --on"'
const frames: KeyNeed = ({ ethernet }) => !ethernet && 'without "ethernet: true"'
const noKernel: KeyNeed = ({ mode, kind }) =>
  (mode !== 'netns' || kind !== 'stack') && 'without Linux programs on a stack; give the link an "mtu"'
const usedDriver: KeyNeed = ({ mode, ethernet, value }) => {
  const drivers = linkDrivers(mode, ethernet)
  const named = Object.keys(value as object).filter(key => !['tcp', 'udp', 'icmp'].includes(key))
  const isIdle = named.length > 0 && !named.some(key => drivers.includes(key))
  return isIdle && `for ${named.join(', ')}: the links here are "${drivers.at(-1)}"`
}

const table = (...rows: KeyRow[]): ReadonlyMap<string, readonly KeyNeed[]> =>
  new Map(rows.flatMap(([keys, ...needs]) => keys.split(' ').map(key => [key, needs] as const)))

/** Single `events` and `services` are checked in `ignored-settings.ts`. */
export const KEY_SUPPORT = {
  lab: table(
    [
      'version name seed mode ethernet addressing variables defaults modules verify expect routing multipath view nodes links events',
    ],
    ['uplink shareProcesses shareModules', namespaces],
    ['autopush', usedDriver],
  ),
  link: table(
    ['name endpoints segment members from at driver lower'],
    ...Object.entries(LINK_KEYS).map(([key, { modes }]): KeyRow => [key, inModes(modes)]),
  ),
  node: table(
    ['kind depends_on'],
    ['machine', machines],
    ['addresses dns routes', noSwitch],
    ['services modules filter tcp protocols replace', stack],
    ['autopush', stack, usedDriver],
    ['forward', stack],
    ['silent', stack, frames],
    ['ipc wireguard', stack, realTime],
    ['ports', noSwitch, realTime],
    ['mtu', noKernel],
    ['offload ownProcess', noKernelHost, namespaces],
    ['joinDatagrams', stack, namespaces],
    ['processors', stack, namespaces],
    ['kernel', stack],
    ['congestion', noSwitch, use => use.kind === 'linux' && namespaces(use)],
    ['exec env workdir user ready', programs, namespaces],
    ['sysctls image', kernelHost, namespaces],
  ),
}

const NEEDS_OF_PLUGINS: Readonly<Record<LabNodeKeys['actOn'], readonly KeyNeed[]>> = {
  stacks: [stack],
  'stacks and kernel hosts': [noSwitch],
  'all nodes': [],
}

function needsOf(
  features: Features,
  level: keyof typeof KEY_SUPPORT,
  key: string,
): readonly KeyNeed[] | undefined {
  const declared =
    level === 'node' && declaredNodeKeys(features).find(({ keys = {} }) => Object.hasOwn(keys, key))
  return declared ? NEEDS_OF_PLUGINS[declared.actOn] : KEY_SUPPORT[level].get(key)
}

/** False for a key under `defaults` that nodes of this kind do not get. Undeclared keys are passed on to stacks. */
export function suitsKind(features: Features, key: string, kind: NodeKind): boolean {
  const needs = needsOf(features, 'node', key) ?? [stack]
  const use: KeyUse = {
    mode: 'netns',
    ethernet: false,
    onMachines: false,
    kind,
    value: null,
    isDefault: true,
  }
  return ![stack, kernelHost, noSwitch, programs].some(need => needs.includes(need) && need(use))
}

/** Keeps the first of the complaints that say the same about the same key, and counts the others in it. */
export function namedOnce(
  complaints: readonly Complaint[],
  keyOf: (path: LabKeyPath) => unknown = path => path.at(-1),
): Complaint[] {
  const groups = Map.groupBy(complaints, ({ path, message }) => `${keyOf(path)} ${message}`)
  return [...groups.values()].map(({ 0: first, length }) =>
    length === 1 ? first! : { ...first!, message: `${first!.message} (and in ${length - 1} more)` },
  )
}

/** An empty list is honoured everywhere. It is how a node opts out of `defaults`. */
const asksForNothing = (key: string, value: unknown): boolean =>
  (Array.isArray(value) || key === 'services') && Object.keys(value ?? {}).length === 0

/** Names each key without an effect once, at its first place. @param input - as it is written */
export function idleKeys(
  features: Features,
  input: LabInput,
  mode: LabMode,
  onMachines = false,
): Complaint[] {
  const ethernet = input.ethernet === true
  const found: Complaint[] = []
  const poll = (level: keyof typeof KEY_SUPPORT, keys: object, path: LabKeyPath, kinds: NodeKind[]): void => {
    for (const [key, value] of Object.entries(keys)) {
      if (asksForNothing(key, value)) continue
      const needs = value === undefined ? [] : (needsOf(features, level, key) ?? [])
      const lacks = kinds.map(kind =>
        needs
          .map(need => need({ mode, ethernet, onMachines, kind, value, isDefault: path[0] === 'defaults' }))
          .find(Boolean),
      )
      if (lacks.includes(undefined)) continue
      found.push({ path: [...path, key], message: `has no effect ${lacks[0]}` })
    }
  }
  const usual = input.defaults?.node?.kind ?? 'stack'
  const kinds = Object.values(input.nodes).map(node => node?.kind ?? usual)
  poll('lab', input, [], ['stack'])
  poll('node', input.defaults?.node ?? {}, ['defaults', 'node'], kinds)
  for (const [name, node] of Object.entries(input.nodes))
    poll('node', node ?? {}, ['nodes', name], [node?.kind ?? usual])
  poll('link', input.defaults?.link ?? {}, ['defaults', 'link'], ['stack'])
  for (const [i, link] of (input.links ?? []).entries()) poll('link', Object(link), ['links', i], ['stack'])
  return namedOnce(found)
}
