/** The reference of lab files is generated from the schemas of the core and of all parts. */

import { toJsonSchema } from '@valibot/to-json-schema'
import { describe, expect, it } from 'vitest'
import { labSchema } from '../../src/lab/file/plugin-settings.ts'

/** JSON Schema for editors: like ours it refuses unknown keys, and lets those through that start with x-. */
function withExtensions(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(withExtensions)
  if (typeof schema !== 'object' || schema === null) return schema
  const entries = Object.entries(schema).map(([key, value]) => [key, withExtensions(value)] as const)
  const closed = (schema as { additionalProperties?: unknown }).additionalProperties === false
  return Object.fromEntries(closed ? [...entries, ['patternProperties', { '^x-': {} }]] : entries)
}

describe('lab/schema', () => {
  it('the committed JSON Schema is the one of the code (npx vitest run lab-file/reference -u writes it anew)', async () => {
    const schema = withExtensions(toJsonSchema(labSchema(), { errorMode: 'ignore', typeMode: 'input' }))
    await expect(`${JSON.stringify(schema, null, '\t')}\n`).toMatchFileSnapshot(
      '../../docs/reference/lab.schema.json',
    )
  })
})
