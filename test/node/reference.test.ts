/** The reference of node files is generated from the schemas of the core and of all plug-ins. */
import { toJsonSchema } from '@valibot/to-json-schema'
import { expect, it } from 'vitest'
import { nodeSchema } from '../../src/node/config/schema.ts'
import { declaredServices } from '../../src/node/config/services.ts'

type Schema = ReturnType<typeof toJsonSchema>

type Option = [name: string, text: string]

/** The options of all forms that a service's entry may have, each followed by the described keys of its value. */
function optionsOf(schema: Schema, prefix = ''): Option[] {
  const own = Object.entries(schema.properties ?? {}).flatMap(([name, inner]): Option[] => [
    [prefix + name, (inner as Schema).description ?? ''],
    ...optionsOf(inner as Schema, `${prefix}${name}.`).filter(([, text]) => text !== ''),
  ])
  const forms = [...(schema.anyOf ?? []), schema.items ?? {}].filter(form => Object.keys(form).length > 0)
  const named = prefix === '' ? undefined : schema.additionalProperties
  return [
    ...own,
    ...forms.flatMap(form => optionsOf(form as Schema, prefix)),
    ...(typeof named === 'object' ? optionsOf(named as Schema, `${prefix}NAME.`) : []),
  ]
}

const asText = (text = ''): string => text.replace(/[|<*]/g, '\\$&')

it('each service stands after those that it needs', () => {
  const names = declaredServices().map(([name]): string => name)
  const needs = declaredServices().flatMap(([, { needs = {} }], at) =>
    Object.keys(needs).map(need => ({ need, at })),
  )
  expect(needs.filter(({ need, at }) => !names.slice(0, at).includes(need))).toEqual([])
  expect(needs.length).toBeGreaterThan(3)
})

it('the manual has each service and its options (-u writes it anew)', async () => {
  const sections = declaredServices().map(([name, { options, needs = {} }]) => {
    const schema = toJsonSchema(options, { errorMode: 'ignore', typeMode: 'input' })
    const rows = [...new Map(optionsOf(schema))].map(([key, text]) => `| \`${key}\` | ${asText(text)} |`)
    return [
      `## ${name}`,
      asText(descriptionOf(options)),
      ...Object.keys(needs).map(need => `The node must also run the service [${need}](#${need}).`),
      ...(rows.length === 0 ? [] : [['| Option | Description |', '| --- | --- |', ...rows].join('\n')]),
    ].join('\n\n')
  })
  // A description after a `v.transform` is lost.
  expect(sections.join('\n').match(/^.*\| {2}\|$/gm)).toBeNull()
  const head =
    '# Services\n\nThis page lists the services that you can configure under `services` in a ' +
    '[node file](node-config.md). A node starts its services in this order. Default values are in ' +
    'parentheses. The page is generated from the declarations of the services.'
  await expect(`${[head, ...sections].join('\n\n')}\n`).toMatchFileSnapshot(
    '../../docs/reference/services.md',
  )
})

const descriptionOf = (schema: object): string | undefined =>
  (schema as { pipe: { description?: string }[] }).pipe.findLast(step => step.description)?.description

it('the committed JSON Schema is the one of the code (-u writes it anew)', async () => {
  const schema = toJsonSchema(nodeSchema(), { errorMode: 'ignore', typeMode: 'input' })
  await expect(`${JSON.stringify(schema, null, '\t')}\n`).toMatchFileSnapshot(
    '../../docs/reference/node.schema.json',
  )
})
