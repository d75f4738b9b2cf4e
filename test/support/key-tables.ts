/** Writes the manual's tables of keys, and the JSON Schemas for editors, from the schemas that check the files. */
import { toJsonSchema } from '@valibot/to-json-schema'
import type { GenericSchema } from 'valibot'
import { anchorOf } from '../../scripts/project/check/anchor.mjs'

/** The parts of a JSON Schema that the tables show. */
export interface KeySchema {
  readonly type?: string | readonly string[]
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly default?: unknown
  readonly minimum?: number
  readonly maximum?: number
  readonly maxItems?: number
  readonly maxProperties?: number
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, KeySchema>>
  readonly additionalProperties?: KeySchema | boolean
  readonly items?: KeySchema | readonly KeySchema[]
  readonly anyOf?: readonly KeySchema[]
  readonly oneOf?: readonly KeySchema[]
  description?: string
}

interface Described {
  readonly description?: string
  readonly pipe?: readonly Described[]
  readonly wrapped?: Described
  readonly entries?: Readonly<Record<string, Described>>
}

function descriptionOf({ description, pipe, wrapped }: Described): string | undefined {
  return description ?? (pipe ?? (wrapped ? [wrapped] : [])).map(descriptionOf).findLast(Boolean)
}

/** Converts what a user writes. The converter stops at a `v.transform`, so this restores the descriptions after one. */
export function jsonSchemaOf(schema: GenericSchema): KeySchema {
  return toJsonSchema(schema, {
    errorMode: 'ignore',
    typeMode: 'input',
    overrideSchema({ valibotSchema, jsonSchema }) {
      for (const [key, entry] of Object.entries((valibotSchema as Described).entries ?? {})) {
        const converted = (jsonSchema as KeySchema).properties?.[key]
        const description = descriptionOf(entry)
        if (converted && description) converted.description ??= description
      }
      return undefined
    },
  }) as KeySchema
}

/** A map with fixed keys. `name` tells it from the other maps that are allowed in the same place. */
interface Form {
  readonly path: string
  readonly schema: KeySchema
  readonly name?: string | undefined
}

const choicesOf = (schema: KeySchema): readonly KeySchema[] =>
  (schema.anyOf ?? schema.oneOf)?.flatMap(choicesOf) ?? [schema]

/** Finds the maps with fixed keys in a value, also in its lists and under the names that a user chooses. */
const formsOf = (value: KeySchema, path: string): Form[] =>
  choicesOf(value).flatMap((schema): Form[] => {
    if (schema.properties) return [{ path, schema }]
    const named = schema.additionalProperties
    if (typeof named === 'object') return formsOf(named, `${path}.NAME`)
    return [schema.items ?? []].flat().flatMap(item => formsOf(item, `${path}[]`))
  })

const pathOf = (parent: string, key: string): string => (parent === '' ? key : `${parent}.${key}`)

/** Returns every key at every depth, with its path, such as `links[].mtu`. */
export const allKeys = (value: KeySchema, at = ''): [path: string, schema: KeySchema][] =>
  formsOf(value, at).flatMap(({ path, schema }) =>
    Object.entries(schema.properties ?? {}).flatMap(([key, inner]): [string, KeySchema][] => [
      [pathOf(path, key), inner],
      ...allKeys(inner, pathOf(path, key)),
    ]),
  )

export const undescribedKeys = (schema: KeySchema): string[] =>
  allKeys(schema).flatMap(([path, { description }]) => (description ? [] : path))

const unique = <T>(all: readonly T[]): T[] => [...new Set(all)]
const code = (value: unknown): string => `\`${String(value)}\``
export const asText = (text = ''): string => text.replace(/[|<*]/g, '\\$&')

function typesOf(schema: KeySchema): string[] {
  const { type = [], minimum, maximum = Number.MAX_SAFE_INTEGER } = schema
  if (schema.const !== undefined) return [code(schema.const)]
  if (schema.enum) return schema.enum.map(code)
  if (minimum !== undefined)
    return [maximum < Number.MAX_SAFE_INTEGER ? `${minimum} to ${maximum}` : `${minimum} or more`]
  const most = schema.maxItems ?? schema.maxProperties
  const size = most === undefined ? '' : ` of up to ${most}`
  if (type === 'array') {
    const values = [schema.items ?? []].flat().flatMap(item => item.enum ?? [])
    return [values.length > 0 ? `list (${values.map(code).join(', ')})` : `list${size}`]
  }
  return [type].flat().flatMap(one => (one === 'null' ? [] : one === 'object' ? `map${size}` : one))
}

/** A default that the code applies later is written as one word in parentheses, at the end of a sentence. */
const DEFAULT_IN_TEXT = / \(([\w./-]+)\)(?=\. |$)/

function cellsOf(schema: KeySchema, isRequired: boolean): string[] {
  const { description = '' } = schema
  const declared = typeof schema.default === 'object' ? undefined : schema.default
  const standard = DEFAULT_IN_TEXT.exec(description)?.[1] ?? declared
  if (schema.type === 'boolean' && !/^(true|false|undefined)$/.test(String(standard)))
    throw new Error(`the parentheses in "${description}" would be shown as its default`)
  const isEmptyList = schema.type === 'array' && standard === 'none'
  return [
    unique(choicesOf(schema).flatMap(typesOf)).join(', '),
    standard === undefined || isEmptyList ? (isRequired ? 'required' : '') : code(standard),
    asText(description.replace(DEFAULT_IN_TEXT, '')),
  ]
}

export interface TableOptions {
  /** Markdown link to the page that explains a key, by the key's path. */
  readonly see?: Readonly<Record<string, string>>
  /** Address of the page that lists the keys under a key, by the key's path. These keys get no table here. */
  readonly elsewhere?: Readonly<Record<string, string>>
  /** Names each of the maps that a list allows, by the list's path. */
  readonly formNames?: Readonly<Record<string, (form: KeySchema) => string>>
}

export interface KeyTable {
  readonly path: string
  readonly text: string
}

/** Returns a table for a value's keys, followed by one for each nested map. Equal maps share the first one's table. */
export function keyTables(value: KeySchema, at: string, options: TableOptions = {}): KeyTable[] {
  const { see = {}, elsewhere = {}, formNames = {} } = options
  const tables: KeyTable[] = []
  const written = new Map<string, string>()

  /** @returns the address of the table */
  function write(forms: readonly Form[]): string | undefined {
    if (forms.length === 0) return undefined
    const content = unique(forms.map(({ schema }) => JSON.stringify(schema.properties))).join()
    if (written.has(content)) return written.get(content)
    const table = { path: forms[0]!.path, text: '' }
    written.set(content, `#${anchorOf(table.path)}`)
    tables.push(table)
    const keys = unique(forms.flatMap(({ schema }) => Object.keys(schema.properties ?? {})))
    const rows = keys.flatMap(key => rowsOf(forms, pathOf(table.path, key), key))
    table.text = ['| Key | Type | Default | Description |', '| --- | --- | --- | --- |', ...rows].join('\n')
    return written.get(content)
  }

  /** A key has several rows if the forms declare it in different ways. */
  function rowsOf(forms: readonly Form[], path: string, key: string): string[] {
    const uses = forms.flatMap(({ schema, name }) => {
      const inner = schema.properties?.[key]
      if (inner === undefined) return []
      const isRequired = forms.every(other => other.name !== name || other.schema.required?.includes(key))
      return { inner, name, cells: cellsOf(inner, isRequired).join(' | ') }
    })
    const nested = uses.flatMap(({ inner, name }) =>
      formsOf(inner, path).map(form => ({ ...form, name: formNames[path]?.(form.schema) ?? name })),
    )
    const address = elsewhere[path] ?? write(nested)
    const title = address === undefined ? code(key) : `[${code(key)}](${address})`
    return unique(uses.map(({ cells }) => cells)).map((cells, i) => {
      const alike = uses.filter(use => use.cells === cells)
      const names = unique(alike.flatMap(({ name }) => name ?? []))
      const isForAll = names.length === unique(forms.flatMap(({ name }) => name ?? [])).length
      const scope = isForAll || alike[0]!.inner.const !== undefined ? [] : [`Only for ${names.join(', ')}`]
      const link = i === 0 && see[path] ? [`See ${see[path]}`] : []
      return `| ${title} | ${[cells, ...scope, ...link].join('. ')} |`
    })
  }

  const paths = allKeys(value, at).map(([path]) => path)
  const stray = Object.keys({ ...see, ...elsewhere, ...formNames }).filter(path => !paths.includes(path))
  if (stray.length > 0) throw new Error(`the schema has no key ${stray.join(', ')}`)
  write(formsOf(value, at))
  return tables
}

/** The paragraph that says how to read the tables, and which test writes them. */
export const generatedBy = (test: string): string =>
  'In a heading, `[]` stands for each entry of a list, and `NAME` for a name that you choose. This page is ' +
  `generated from the schemas in the source code by \`npx vitest run ${test} -u\`.`

/** A page with all keys of a file. @param head - the title and the first paragraphs */
export function keysPage(head: readonly string[], schema: KeySchema, options: TableOptions): string {
  const tables = keyTables(schema, '', options)
  const sections = tables.map(({ path, text }) => `## ${path ? code(path) : 'Top level'}\n\n${text}`)
  return `${[...head, ...sections].join('\n\n')}\n`
}
