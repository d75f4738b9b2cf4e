/** The keys under `defaults.node` go to each node that lacks them, if they suit its kind. */

import type { Features } from '../../../node/features.ts'
import type { LabDiagnostic } from '../../topology/diagnostics.ts'
import type { LabInput, NodeInput } from '../../topology/schema.ts'
import type { NodeKind } from '../../topology/topology.ts'
import { declaredNodeKeys, pickPassedKeys } from '../feature-settings.ts'
import { suitsKind } from '../key-support.ts'

type Keys = Readonly<Record<string, unknown>>

/** Mappings in which a node's entries are added to the default ones. Any other key of a node replaces the default. */
const MERGED_KEYS = ['env', 'sysctls', 'tcp']

const isMergedKey = (features: Features, key: string): boolean =>
  MERGED_KEYS.includes(key) || declaredNodeKeys(features).some(({ merged }) => merged?.includes(key))

export interface WithDefaults {
  readonly input: LabInput
  /** Moves a diagnostic about an inherited key to `defaults`. */
  asWritten(complaint: LabDiagnostic): LabDiagnostic
}

/** Picks the keys that the user wrote. Those passed on to a node's own check stay as written, the others are converted. */
function writtenKeys(
  features: Features,
  checked: object | null | undefined,
  raw: object | null | undefined,
): Keys {
  const written = Object.entries(checked ?? {}).filter(([key]) => Object.hasOwn(raw ?? {}, key))
  return { ...Object.fromEntries(written), ...pickPassedKeys(features, raw) }
}

function inherit(features: Features, name: string, own: Keys, defaults: Keys): NodeInput {
  const kind = (own['kind'] ?? defaults['kind'] ?? 'stack') as NodeKind
  const suited = Object.entries(defaults).filter(([key]) => suitsKind(features, key, kind))
  const node: Record<string, unknown> = { ...structuredClone(Object.fromEntries(suited)), ...own, kind }
  for (const [key, value] of suited) {
    if (isMergedKey(features, key)) node[key] = { ...(value as Keys), ...(own[key] as Keys) }
    // The nodes that all others wait for do not wait themselves.
    if (key === 'depends_on' && own[key] === undefined && Object.hasOwn(value as Keys, name)) delete node[key]
  }
  return node as unknown as NodeInput
}

/** @param checked - the file as its schema has read it @param raw - the same before that */
export function applyDefaults(features: Features, checked: LabInput, raw: LabInput): WithDefaults {
  const defaults = writtenKeys(features, checked.defaults?.node, raw.defaults?.node)
  const nodes = Object.entries(checked.nodes).map(([name, node]) => [
    name,
    { ...node, ...inherit(features, name, writtenKeys(features, node, raw.nodes[name]), defaults) },
  ])
  return {
    input: { ...checked, nodes: Object.fromEntries(nodes) },
    asWritten({ path, message }) {
      const [top, name = '', key = '', entry = ''] = path
      const own = (raw.nodes[name] as Record<string, Keys> | null | undefined)?.[key]
      const isOwn = own !== undefined && !(isMergedKey(features, String(key)) && own[entry] === undefined)
      const isInherited = top === 'nodes' && Object.hasOwn(defaults, key) && !isOwn
      return { path: isInherited ? ['defaults', 'node', ...path.slice(2)] : path, message }
    },
  }
}
