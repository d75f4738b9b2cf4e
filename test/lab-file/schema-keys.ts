/** The keys that the schema of lab files has at its top, for nodes and for links. */
import { toJsonSchema } from '@valibot/to-json-schema'
import { FEATURES } from '../../src/entry/features.ts'
import { labSchema } from '../../src/lab/file/feature-settings.ts'

export interface Shape {
  readonly properties?: Record<string, Shape>
  readonly type?: string
  readonly enum?: unknown[]
  readonly default?: unknown
  readonly minimum?: number
  readonly maximum?: number
  readonly anyOf?: Shape[]
  readonly items?: Shape
  readonly additionalProperties?: Shape
}

const keysOf = ({ properties = {}, anyOf = [] }: Shape = {}): string[] => [
  ...Object.keys(properties),
  ...anyOf.flatMap(keysOf),
]

export const shapeOf = (schema: Parameters<typeof toJsonSchema>[0]): Shape =>
  toJsonSchema(schema, { errorMode: 'ignore', typeMode: 'input' }) as Shape

export function schemaKeys(): Record<'lab' | 'node' | 'link', Set<string>> {
  const lab = shapeOf(labSchema(FEATURES))
  const { nodes, links, defaults } = lab.properties!
  const { node, link } = defaults!.properties!
  return {
    lab: new Set(keysOf(lab)),
    node: new Set([nodes!.additionalProperties, node].flatMap(keysOf)),
    link: new Set([links!.items, link].flatMap(keysOf)),
  }
}
