/**
 * The keys that set up a link, each declared once. The schema of lab files, the refusal of a key without effect, the
 * fields of `LabLink` and the comparison for `--reconfigure` follow from here. docs/internals/recipes.md has the recipe.
 */

import * as v from 'valibot'
import { moduleEntrySchema } from '../../node/config/module-entry.ts'
import { IPV6_MTU_MIN, MTU_DEFAULT, MTU_MAX } from '../../stack/base/wire.ts'
import { impairSchema } from './impair-schema.ts'

interface LinkKey {
  /** The schema of a value, without `v.optional`. Editors show its description. */
  readonly schema: v.GenericSchema
  /** The modes in which the key acts. In the others it is refused. */
  readonly modes: readonly string[]
  /** The value of a link that has none. With `undefined`, such a link lacks the field. */
  readonly default: unknown
  /** True if `defaults.link` may set the key for all links. */
  readonly inDefaults: boolean
  /**
   * The devices that `--reconfigure` makes anew when the value changes.
   * - `link`: all of them, with a segment's bridge
   * - `cables`: the veth pairs; a segment keeps its bridge and its faults
   * - `nothing`: none; `netns/change.ts` must apply the value to the running link
   */
  readonly rebuilds: 'link' | 'cables' | 'nothing'
}

/** Highest cost of a link, as in OSPF. */
export const COST_MAX = 65_535

export const mtuSchema = v.pipe(
  v.number(),
  v.integer(),
  v.minValue(IPV6_MTU_MIN),
  v.maxValue(MTU_MAX),
  v.description('Largest IP packet in bytes (1500)'),
)

export const moduleSchema = v.pipe(
  moduleEntrySchema,
  v.description(
    'A module to push, given by its name, file or package. To pass options, write {name: {options}}. ' +
      'With {name: {options}, onFault: remove}, its link goes on without it if it fails',
  ),
)

export const LINK_KEYS = {
  cost: {
    schema: v.pipe(
      v.number(),
      v.integer(),
      v.minValue(1),
      v.maxValue(COST_MAX),
      v.description(
        "The link's cost for routing (1; for a tunnel 65535). Routes take the path with the lowest sum of costs",
      ),
    ),
    modes: ['netns', 'inproc', 'sim'],
    default: undefined,
    inDefaults: false,
    rebuilds: 'nothing',
  },
  mtu: {
    schema: mtuSchema,
    modes: ['netns', 'inproc', 'sim'],
    default: MTU_DEFAULT,
    inDefaults: true,
    rebuilds: 'link',
  },
  impair: {
    schema: impairSchema,
    modes: ['netns', 'inproc', 'sim'],
    default: null,
    inDefaults: true,
    rebuilds: 'nothing',
  },
  modules: {
    schema: v.pipe(
      v.array(moduleSchema),
      v.description('Modules that run on every interface of the link, nearest to IP first'),
    ),
    modes: ['netns', 'inproc', 'sim'],
    default: undefined,
    inDefaults: false,
    rebuilds: 'cables',
  },
} as const satisfies Record<string, LinkKey>

type Keys = typeof LINK_KEYS
type Name = keyof Keys
/** The names of the keys whose declaration matches `Pattern`. */
type NamesWith<Pattern> = { [K in Name]: Keys[K] extends Pattern ? K : never }[Name]
type KeyValue<K extends Name> = Readonly<v.InferOutput<Keys[K]['schema']>>
type WithoutDefault = NamesWith<{ default: undefined }>
type Entries<Names extends Name> = { [K in Names]: v.OptionalSchema<Keys[K]['schema'], undefined> }

/** The keys as fields of an expanded link. */
export type LinkValues = { readonly [K in WithoutDefault]?: KeyValue<K> } & {
  readonly [K in Exclude<Name, WithoutDefault>]: KeyValue<K> | Keys[K]['default']
}
/** The values with which all devices of a link are made. */
export type DeviceValues = Pick<LinkValues, NamesWith<{ rebuilds: 'link' }>>
/** The further values with which its veth pairs are made. */
export type CableValues = Pick<LinkValues, NamesWith<{ rebuilds: 'cables' }>>

const NAMES = Object.keys(LINK_KEYS) as Name[]

const schemaEntries = (names: readonly Name[]): object =>
  Object.fromEntries(names.map(name => [name, v.optional(LINK_KEYS[name].schema)]))

/** The keys in the schema of a link or a segment. */
export const linkEntries = schemaEntries(NAMES) as Entries<Name>

/** The keys in the schema of `defaults.link`. */
export const linkDefaultEntries = schemaEntries(NAMES.filter(name => LINK_KEYS[name].inDefaults)) as Entries<
  NamesWith<{ inDefaults: true }>
>

/** Leaves out fields without a value, as JSON does: a link is compared with the one that was read from a file. */
function definedFields(names: readonly Name[], valueFor: (name: Name) => unknown): object {
  const entries = names.map(name => [name, valueFor(name)])
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined))
}

export type InputValues = { readonly [K in Name]?: KeyValue<K> | undefined }

/** Takes each value from the link, or else from `defaults.link`, or else from the key's declaration. */
export const linkValues = (link: InputValues, defaults: InputValues = {}): LinkValues =>
  definedFields(NAMES, name => link[name] ?? defaults[name] ?? LINK_KEYS[name].default) as LinkValues

function valuesThatRebuild(scope: LinkKey['rebuilds'], link: LinkValues): object {
  const names = NAMES.filter(name => LINK_KEYS[name].rebuilds === scope)
  return definedFields(names, name => link[name])
}

export const deviceValues = (link: LinkValues): DeviceValues =>
  valuesThatRebuild('link', link) as DeviceValues
export const cableValues = (link: LinkValues): CableValues => valuesThatRebuild('cables', link) as CableValues
