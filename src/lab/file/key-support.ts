/**
 * Where each key of a lab file has an effect. Elsewhere the lab does not run, unless its file
 * has `expect: [ignored]`. A test fails for a key of the schema that is missing here.
 * Features declare where their own keys act.
 */

import type { Features } from '../../node/features.ts'
import type { LabNodeKeys } from '../lab-feature.ts'
import type { LabDiagnostic, LabKeyPath } from '../topology/diagnostics.ts'
import { LINK_KEYS } from '../topology/link-keys.ts'
import type { LabMode } from '../topology/mode.ts'
import type { LabInput } from '../topology/schema.ts'
import type { NodeKind } from '../topology/topology.ts'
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
type KeyRequirement = (use: KeyUse) => string | false
type KeyRow = readonly [keys: string, ...needs: KeyRequirement[]]

function inModes(modes: readonly LabMode[]): KeyRequirement {
  const choice = modes.toSorted().join(' or ')
  // A mode that lacks a feature honours the wish to switch it off.
  return ({ mode, value }) =>
    value !== false && !modes.includes(mode) && `in mode ${mode}; it needs --mode ${choice}`
}

const namespaces = inModes(['netns'])
const realTime = inModes(['netns', 'inproc'])
const stack: KeyRequirement = ({ kind }) => kind !== 'stack' && `on a node of kind ${kind}`
const kernelHost: KeyRequirement = ({ kind }) => kind !== 'linux' && `on a node of kind ${kind}`
const noSwitch: KeyRequirement = ({ kind }) => kind === 'switch' && 'on a switch'
/** A lab's stacks are often its routers, which the default commands of its hosts do not suit. */
const programs: KeyRequirement = use => (use.isDefault ? kernelHost(use) : noSwitch(use))
const noKernelHost: KeyRequirement = ({ kind }) => kind === 'linux' && 'on a node of kind linux'
const machines: KeyRequirement = ({ onMachines }) => !onMachines && 'on one machine; it needs "lab up --on"'
const frames: KeyRequirement = ({ ethernet }) => !ethernet && 'without "ethernet: true"'
const noKernel: KeyRequirement = ({ mode, kind }) =>
  (mode !== 'netns' || kind !== 'stack') && 'without Linux programs on a stack; give the link an "mtu"'
const usedDriver: KeyRequirement = ({ mode, ethernet, value }) => {
  const drivers = linkDrivers(mode, ethernet)
  const named = Object.keys(value as object).filter(key => !['tcp', 'udp', 'icmp'].includes(key))
  const isIdle = named.length > 0 && !named.some(key => drivers.includes(key))
  return isIdle && `for ${named.join(', ')}: the links here are "${drivers.at(-1)}"`
}

const table = (...rows: KeyRow[]): ReadonlyMap<string, readonly KeyRequirement[]> =>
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

const PLUGIN_REQUIREMENTS: Readonly<Record<LabNodeKeys['actOn'], readonly KeyRequirement[]>> = {
  stacks: [stack],
  'stacks and kernel hosts': [noSwitch],
  'all nodes': [],
}

function requirementsOf(
  features: Features,
  level: keyof typeof KEY_SUPPORT,
  key: string,
): readonly KeyRequirement[] | undefined {
  const declared =
    level === 'node' && declaredNodeKeys(features).find(({ keys = {} }) => Object.hasOwn(keys, key))
  return declared ? PLUGIN_REQUIREMENTS[declared.actOn] : KEY_SUPPORT[level].get(key)
}

/** False for a key under `defaults` that nodes of this kind do not get. Undeclared keys are passed on to stacks. */
export function suitsKind(features: Features, key: string, kind: NodeKind): boolean {
  const needs = requirementsOf(features, 'node', key) ?? [stack]
  const use: KeyUse = {
    mode: 'netns',
    ethernet: false,
    onMachines: false,
    kind,
    value: null,
    isDefault: true,
  }
  return ![stack, kernelHost, noSwitch, programs].some(
    requirement => needs.includes(requirement) && requirement(use),
  )
}

/** Keeps the first of the diagnostics that say the same about the same key, and counts the others in it. */
export function mergeDuplicates(
  diagnostics: readonly LabDiagnostic[],
  keyOf: (path: LabKeyPath) => unknown = path => path.at(-1),
): LabDiagnostic[] {
  const groups = Map.groupBy(diagnostics, ({ path, message }) => `${keyOf(path)} ${message}`)
  return [...groups.values()].map(({ 0: first, length }) =>
    length === 1 ? first! : { ...first!, message: `${first!.message} (and in ${length - 1} more)` },
  )
}

/** An empty list is honoured everywhere. It is how a node opts out of `defaults`. */
const isEmptySetting = (key: string, value: unknown): boolean =>
  (Array.isArray(value) || key === 'services') && Object.keys(value ?? {}).length === 0

/** Names each key without an effect once, at its first place. @param input - as it is written */
export function ineffectiveKeys(
  features: Features,
  input: LabInput,
  mode: LabMode,
  onMachines = false,
): LabDiagnostic[] {
  const ethernet = input.ethernet === true
  const found: LabDiagnostic[] = []
  const inspect = (
    level: keyof typeof KEY_SUPPORT,
    keys: object,
    path: LabKeyPath,
    kinds: NodeKind[],
  ): void => {
    for (const [key, value] of Object.entries(keys)) {
      if (isEmptySetting(key, value)) continue
      const needs = value === undefined ? [] : (requirementsOf(features, level, key) ?? [])
      const unmet = kinds.map(kind =>
        needs
          .map(requirement =>
            requirement({ mode, ethernet, onMachines, kind, value, isDefault: path[0] === 'defaults' }),
          )
          .find(Boolean),
      )
      if (unmet.includes(undefined)) continue
      found.push({ path: [...path, key], message: `has no effect ${unmet[0]}` })
    }
  }
  const defaultKind = input.defaults?.node?.kind ?? 'stack'
  const kinds = Object.values(input.nodes).map(node => node?.kind ?? defaultKind)
  inspect('lab', input, [], ['stack'])
  inspect('node', input.defaults?.node ?? {}, ['defaults', 'node'], kinds)
  for (const [name, node] of Object.entries(input.nodes))
    inspect('node', node ?? {}, ['nodes', name], [node?.kind ?? defaultKind])
  inspect('link', input.defaults?.link ?? {}, ['defaults', 'link'], ['stack'])
  for (const [i, link] of (input.links ?? []).entries())
    inspect('link', Object(link), ['links', i], ['stack'])
  return mergeDuplicates(found)
}
