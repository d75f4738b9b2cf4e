/**
 * The `variables` of a lab file. They are replaced within the words and texts that YAML has read, so a value never
 * changes the structure of the file, and every message keeps its line.
 */
import { type Document, isAlias, isMap, isScalar, type Node, type Scalar, visit } from 'yaml'
import { type ExpansionBudget, overBudget } from '../../node/config/budget.ts'
import { refuseNodeFile } from '../../node/config/file-kind.ts'
import { ConfigFile } from '../../node/config/yaml-reader.ts'
import type { YamlFault } from '../../node/config/yaml-syntax.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { labSchema } from './feature-settings.ts'

export type Variables = Readonly<Record<string, string>>

export interface FileWithVariables {
  readonly file: ConfigFile
  /** The values in force. */
  readonly variables: Variables
  /** Names that are declared, and stand nowhere else. */
  readonly unused: readonly string[]
}

/** Within `{…}` and `[…]`, YAML would take the braces of `${NAME}` for its own. These characters stand in for them. */
const [OPEN, CLOSE] = ['\uE000', '\uE001']
/** `$$` is matched only so that `$$NAME` stays as it is. */
const USE = new RegExp(`\\$(?:\\$|(\\w+)|${OPEN}(\\w+)${CLOSE})`, 'g')

const hideBraces = (text: string): string =>
  text.replace(/\$\$|\$\{(\w+)\}/g, (match, name) => (name === undefined ? match : `$${OPEN}${name}${CLOSE}`))

/** Most variables that wait for each other's values. */
const CHAIN_MAX = 500

class Refusal extends Error {
  readonly fault: YamlFault

  constructor({ range }: Scalar, message: string) {
    super(message)
    this.fault = { offset: range?.[0] ?? 0, message }
  }
}

/** The node that each alias stands for. The library would search the whole document for each. */
function aliasedNodes(document: Document): Map<unknown, Node | undefined> {
  const [anchors, aliased] = [new Map<string, Node>(), new Map<unknown, Node | undefined>()]
  visit(document, {
    Node(_, node) {
      if (isAlias(node)) aliased.set(node, anchors.get(node.source))
      else if (node.anchor !== undefined) anchors.set(node.anchor, node)
    },
  })
  return aliased
}

class Replacer {
  readonly values = new Map<string, string>()
  /** Names whose value is not their default. */
  readonly changed = new Set<string>()
  private readonly used = new Set<string>()
  /** Defaults as they are written, until their own variables are replaced. */
  private readonly pending = new Map<string, Scalar>()
  private readonly overrides: Variables

  constructor(given: Variables) {
    this.overrides = given
  }

  get unused(): string[] {
    return [...this.values.keys()].filter(name => !this.used.has(name))
  }

  edit(document: Document, budget: ExpansionBudget): YamlFault[] {
    const declared = isMap(document.contents) ? document.get('variables', true) : undefined
    const items = isMap(declared) ? declared.items : []
    const aliased = items.some(({ value }) => isAlias(value)) ? aliasedNodes(document) : null
    // The schema refuses what is skipped here.
    for (const { key, value } of items) {
      const written = aliased?.get(value) ?? value
      if (isScalar(key) && isScalar(written)) this.pending.set(scalarSource(key), written)
    }
    try {
      for (const name of this.pending.keys()) this.resolve(name, budget, 0)
      visit(document, {
        Scalar: (_, node) => {
          if (typeof node.value === 'string')
            retype(node, this.replaceIn(node.value, node, budget, 0), document)
        },
      })
      return []
    } catch (error) {
      if (error instanceof Refusal) return [error.fault]
      throw error
    }
  }

  /** Finds a value at its first use, so that a default may use a variable that is declared after it. */
  private resolve(name: string, budget: ExpansionBudget, depth: number): void {
    const written = this.pending.get(name)
    if (written === undefined) return
    if (depth >= CHAIN_MAX)
      throw new Refusal(
        written,
        `more than ${CHAIN_MAX} variables wait for each other here: declare each above those that use it`,
      )
    this.pending.delete(name)
    const defaultValue = this.replaceIn(scalarSource(written), written, budget, depth + 1)
    this.values.set(name, Object.hasOwn(this.overrides, name) ? this.overrides[name]! : defaultValue)
    if (this.values.get(name) !== defaultValue) this.changed.add(name)
  }

  private replaceIn(text: string, scalar: Scalar, budget: ExpansionBudget, depth: number): string {
    return text.replace(USE, (match, bare?: string, braced?: string) => {
      const name = bare ?? braced ?? ''
      this.used.add(name)
      this.resolve(name, budget, depth)
      const value = this.values.get(name)
      if (!budget.spend(value?.length ?? 0))
        throw new Refusal(scalar, overBudget(`the variable ${name}`, 'shorten it, or use it less often'))
      return value ?? (braced === undefined ? match : `\${${braced}}`)
    })
  }
}

const scalarSource = (scalar: Scalar): string => scalar.source ?? String(scalar.value)

/** Gives a scalar another text. Without quotes it may now be a number or a boolean, as if it had been written so. */
function retype(scalar: Scalar, text: string, { schema, options }: Document): void {
  if (text === scalar.value) return
  scalar.source = text
  scalar.value = text
  if (scalar.type !== 'PLAIN') return
  for (const tag of schema.tags)
    if (tag.collection === undefined && /:(int|float|bool)$/.test(tag.tag) && tag.test?.test(text)) {
      const value = tag.resolve(text, () => {}, options)
      scalar.value = isScalar(value) ? value.value : value
      return
    }
}

/**
 * @param given - values in place of the defaults
 * @throws ConfigError if the text is not YAML, or is a node file; StackError if a given value would have no effect
 */
export function readWithVariables(
  features: Features,
  name: string,
  text: string,
  given: Variables = {},
): FileWithVariables {
  const replacer = new Replacer(given)
  const file = text.includes('variables')
    ? new ConfigFile(name, hideBraces(text), (document, budget) => replacer.edit(document, budget))
    : new ConfigFile(name, text)
  refuseNodeFile(features, file, labSchema(features))
  const { values, changed, unused } = replacer
  const unknown = Object.keys(given).find(key => !values.has(key))
  if (unknown !== undefined)
    throw new StackError('ERR_BAD_ARGUMENT', `${name} has no variable ${unknown}`, {
      hint:
        values.size > 0
          ? didYouMean(unknown, [...values.keys()])
          : `declare it there with its default, as "variables: {${unknown}: ${given[unknown]}}"`,
    })
  const idle = unused.find(key => changed.has(key))
  if (idle !== undefined)
    throw new StackError('ERR_BAD_ARGUMENT', `${name} does not use its variable ${idle}`, {
      hint: `write $${idle} where its value belongs`,
    })
  return { file, variables: Object.fromEntries(values), unused }
}
