/**
 * Reads hand-written YAML files and reports all problems at once, each with its line and column. Shared by node files
 * and lab files.
 */
import * as v from 'valibot'
import {
  type Document,
  isAlias,
  isMap,
  isPair,
  isScalar,
  isSeq,
  type LineCounter,
  type Node,
  type Pair,
} from 'yaml'
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean, nearest, suggestion } from '../../stack/base/text/did-you-mean.ts'
import { ExpansionBudget } from './budget.ts'
import { type KeyPath as ConfigPath, findMisplaced, knownKeys, unknownKeys } from './schema-keys.ts'
import { findTypo, PROBLEMS_MAX, parseYaml, type YamlFault } from './yaml-syntax.ts'
import { plainValue, readValues } from './yaml-values.ts'

/** A key is missing, or the schema does not have it. */
type KeyProblem = 'missing-key' | 'unknown-key'

/** An error in a configuration file, with its position. */
export interface ConfigProblem {
  /** Line number, from 1. */
  readonly line: number
  readonly column: number
  /** Key path such as `nodes.n1.mtu`; '' for the whole file. */
  readonly where: string
  readonly message: string
  /** @internal */
  readonly kind?: KeyProblem
}

/** A problem with the keys from which `where` is written. */
interface KeyedProblem extends ConfigProblem {
  readonly path?: ConfigPath
}

/** A problem of a configuration that has no file. */
export interface FilelessProblem {
  /** One line, which begins with the key. */
  readonly text: string
  readonly kind?: KeyProblem | undefined
}

/** Stands for the file's name if a program gave an object. Its text is generated, so a position would not help. */
export const NO_FILE = 'the lab'

/** Text of a problem without its file and position. */
export const formatKeyProblem = ({ where, message }: ConfigProblem): string =>
  where === '' ? message : `${where}: ${message}`

/** Text of a problem as compilers write it, so that editors find the place. */
export function formatProblem(file: string, problem: ConfigProblem): string {
  const position = file === NO_FILE ? '' : `:${problem.line}:${problem.column}`
  return `${file}${position}: ${formatKeyProblem(problem)}`
}

/** Bad configuration with every problem found; the message has one line for each. */
export class ConfigError extends StackError {
  /** The problems, in the order of their positions in the file. */
  readonly problems: readonly ConfigProblem[]
  readonly #keyed: readonly KeyedProblem[]
  readonly #rest: readonly string[]

  /** @param more - number of further problems that were found but are not listed */
  constructor(file: string, problems: readonly ConfigProblem[], more = 0) {
    const inOrder: KeyedProblem[] = problems.toSorted((a, b) => a.line - b.line || a.column - b.column)
    const lines = inOrder.map(problem => formatProblem(file, problem))
    const rest = more > 0 ? [`${more} more problems`] : []
    super('ERR_BAD_CONFIG', [...lines, ...rest.map(line => `${file}: ${line}`)].join('\n'))
    this.problems = inOrder.map(({ path: _, ...problem }) => problem)
    this.#keyed = inOrder
    this.#rest = rest
  }

  /** The problems with their keys as a list. @internal */
  byPath(): { readonly path: ConfigPath; readonly message: string }[] {
    return this.#keyed.map(({ path = [], message }) => ({ path, message }))
  }

  /** The message without file names and positions. @internal */
  withoutPositions(): string {
    return [...this.problems.map(formatKeyProblem), ...this.#rest].join('\n')
  }
}

/** Most mistakes whose places are looked up. A range repeats one mistake for each of its nodes or links. */
const LOCATED_PROBLEMS_MAX = 4_096

/** A parsed file that keeps the source position of every value. */
export class ConfigFile {
  readonly name: string
  /** The content as plain values, as {@link check} has read it. */
  value: unknown = null
  /** The content before any schema has been applied. */
  readonly raw: unknown
  readonly budget: ExpansionBudget = new ExpansionBudget()
  private readonly document: Document
  private readonly root: Node | null
  private readonly lines: LineCounter

  /**
   * @param name - file name as the user gave it, for messages
   * @param edit - may change the document before its values are read, and returns the mistakes that it finds
   * @throws {@link ConfigError} if the text is not YAML or has a duplicate key
   */
  constructor(
    name: string,
    text: string,
    edit?: (document: Document, budget: ExpansionBudget) => YamlFault[],
  ) {
    this.name = name
    const { document, errors, lines } = parseYaml(text)
    this.lines = lines
    this.root = document?.contents ?? null
    if (document === null) throw this.toError(errors)
    this.document = document
    if (this.root === null) throw this.toError([{ offset: 0, message: emptyText(text) }])
    const ofEdit = edit?.(document, this.budget) ?? []
    if (ofEdit.length > 0) throw this.toError(ofEdit)
    const values = readValues(document, this.budget)
    if (values.errors.length > 0) throw this.toError(values.errors)
    this.raw = values.value
  }

  /** Reads a text that was given for one key on a command line. */
  settingAt(schema: v.GenericSchema, path: ConfigPath): unknown {
    return plainValue(this.raw, schema, path, true)
  }

  private toError(faults: readonly YamlFault[]): ConfigError {
    const problems = faults.map(({ offset, message }) => ({ ...this.lineOf(offset), where: '', message }))
    return new ConfigError(this.name, problems)
  }

  private lineOf(offset: number): { line: number; column: number } {
    const { line, col } = this.lines.linePos(offset)
    return { line: Math.max(line, 1), column: Math.max(col, 1) }
  }

  /**
   * Returns the position of a value, or where it should be if it is missing.
   * @param atKey - return the position of the key instead of its value
   */
  positionOf(path: ConfigPath, atKey = false): { line: number; column: number } {
    let node: unknown = this.root
    let offset = this.root?.range?.[0] ?? 0
    for (const [depth, key] of path.entries()) {
      const last = depth === path.length - 1
      if (isAlias(node)) node = node.resolve(this.document)
      if (isMap(node)) {
        const pair = this.pairIn(node, String(key))
        if (pair === undefined) break
        const keyOffset = (pair.key as Node | null)?.range?.[0] ?? offset
        const valueNode = pair.value as Node | null
        offset =
          (last && atKey) || valueNode?.range == null || isMap(valueNode) ? keyOffset : valueNode.range[0]
        node = valueNode
      } else if (isSeq(node)) {
        // A list of names may be shorthand for a mapping, so also look the key up as an item.
        node = node.items[Number(key)] ?? node.items.find(item => isScalar(item) && item.value === key)
        if (node === undefined) break
        offset = (node as Node).range?.[0] ?? offset
      } else break
    }
    return this.lineOf(offset)
  }

  /** The entry of a mapping, or of one that `<<` merges into it. */
  private pairIn(node: unknown, key: string): Pair | undefined {
    if (isAlias(node)) return this.pairIn(node.resolve(this.document), key)
    if (isSeq(node)) return node.items.map(item => this.pairIn(item, key)).find(isPair)
    if (!isMap(node)) return undefined
    const named = (name: string) =>
      node.items.find(
        item =>
          isScalar(item.key) &&
          [item.key.value, item.key.source].some(text => typeof text !== 'symbol' && String(text) === name),
      )
    return named(key) ?? this.pairIn(named('<<')?.value, key)
  }

  problem(path: ConfigPath, message: string, atKey = false): KeyedProblem {
    return { ...this.positionOf(path, atKey), where: formatKeyPath(path), path, message }
  }

  /** @throws {@link ConfigError} unless the list is empty */
  refuse(errors: readonly { readonly path: ConfigPath; readonly message: string }[]): void {
    if (errors.length === 0) return
    const problems = errors
      .slice(0, LOCATED_PROBLEMS_MAX)
      .map(({ path, message }) => this.problem(path, message))
    throw new ConfigError(this.name, distinct(problems), errors.length - LOCATED_PROBLEMS_MAX)
  }

  /**
   * Checks the file's value against a schema.
   * @param laterSchema - describes the parts that `schema` leaves to a later check
   * @throws {@link ConfigError} with every problem
   */
  check<const S extends v.GenericSchema>(schema: S, laterSchema: v.GenericSchema = schema): v.InferOutput<S> {
    const combined = v.union([schema, laterSchema])
    this.value = plainValue(this.raw, combined, [], false)
    const result = v.safeParse(schema, this.value)
    if (result.success) return result.output
    const [issues, unknown] = [result.issues, unknownKeys(combined, this.value)]
    const listed = unknown.slice(0, PROBLEMS_MAX)
    // Entries that are not indented are one mistake.
    const isMisplaced = listed.some(path => findMisplaced(schema, this.value, path) !== null)
    const problems = distinct([
      ...issues.slice(0, PROBLEMS_MAX).flatMap(issue => this.toProblems(issue, schema)),
      ...(isMisplaced ? [] : listed).map(path => ({
        ...this.problem(path, unknownKeyText(combined, path), true),
        ...unknownKeyKind(combined, path),
      })),
    ])
    throw new ConfigError(this.name, problems, Math.max(issues.length, unknown.length) - PROBLEMS_MAX)
  }

  private toProblems(
    issue: v.BaseIssue<unknown>,
    schema: v.GenericSchema,
    above: ConfigPath = [],
  ): ConfigProblem[] {
    const path = [...above, ...pathOf(issue)]
    const inner = intendedForm(issue)
    if (inner.length > 0) return inner.flatMap(one => this.toProblems(one, schema, path))
    const misplaced = findMisplaced(schema, this.value, path)
    if (misplaced !== null) {
      const message = `"${misplaced.parent}" above it is empty: indent what belongs to it`
      return [this.problem(misplaced.path, message, true)]
    }
    // valibot reads a list as a mapping with the keys 0, 1, ..., and would complain about those.
    const list = issue.path?.find(({ type, input }) => type === 'object' && Array.isArray(input))
    if (list !== undefined) {
      const depth = above.length + issue.path!.indexOf(list)
      return [this.problem(path.slice(0, depth), notAListText(list.input as unknown[]))]
    }
    const problem = this.problem(path, formatIssue(issue, path, schema), isAtKey(issue))
    if (isStrayKey(issue)) return [{ ...problem, ...unknownKeyKind(schema, path) }]
    return [isMissingKey(issue) ? { ...problem, kind: 'missing-key' } : problem]
  }
}

const distinct = (problems: readonly ConfigProblem[]): ConfigProblem[] => [
  ...new Map(problems.map(problem => [formatProblem('', problem), problem])).values(),
]

function notAListText([first]: readonly unknown[]): string {
  // "- a", "- name: a" and "- a: ..." all mean the key a.
  const named = typeof first === 'string' ? first : (first as { name?: unknown } | null | undefined)?.name
  const [key = 'KEY'] = typeof named === 'string' ? [named] : Object.keys(first ?? {})
  return `must be a mapping, not a list: write each entry as "${key}:" and its value, if any, on a line of its own, without a dash`
}

function emptyText(text: string): string {
  return text.trim() === '' ? 'the file is empty' : 'the file has nothing but comments'
}

export function formatKeyPath(path: ConfigPath): string {
  return path.map((key, i) => (typeof key === 'number' ? `[${key}]` : i === 0 ? key : `.${key}`)).join('')
}

function pathOf(issue: v.BaseIssue<unknown>): (string | number)[] {
  return (issue.path ?? []).map(item => item.key as string | number)
}

/** The issues of the union alternative that the value comes closest to; empty if it is close to none. */
function intendedForm(issue: v.BaseIssue<unknown>): readonly v.BaseIssue<unknown>[] {
  if (issue.type !== 'union') return []
  const inner = issue.issues ?? []
  const depth = ({ path }: v.BaseIssue<unknown>): number => path?.length ?? 0
  const isList = Array.isArray(issue.input)
  // valibot treats a list as an object too.
  const inside = inner.filter(({ path }) => path !== undefined && (path[0].type === 'array') === isList)
  // Where either a list or a mapping is allowed, the intended one is clear: report all of its issues.
  if (isList || inner.some(one => depth(one) === 0 && one.type === 'array')) return inside
  const [nearest] = inside.sort(
    (a, b) => depth(b) - depth(a) || Number(isKeyIssue(a)) - Number(isKeyIssue(b)),
  )
  if (nearest === undefined) return []
  // If the value lacks a required key for every allowed form, prefer the schema's own message, if any, which names all
  // those keys.
  const isUnclear = isKeyIssue(nearest) && inside.filter(isMissing).length > 1
  return isUnclear && !hasDefaultMessage(issue) ? [] : [nearest]
}

/** Whether the issue has the default message, not one from the schema. */
const hasDefaultMessage = ({ message }: v.BaseIssue<unknown>): boolean => message.startsWith('Invalid type:')
const isMissing = ({ expected, received }: v.BaseIssue<unknown>): boolean =>
  received === 'undefined' && expected !== 'never'
const isKeyIssue = (issue: v.BaseIssue<unknown>): boolean => issue.expected === 'never' || isMissing(issue)

const isAtKey = ({ path }: v.BaseIssue<unknown>): boolean => path?.at(-1)?.origin === 'key'
const isStrayKey = (issue: v.BaseIssue<unknown>): boolean =>
  issue.kind === 'schema' && isAtKey(issue) && issue.expected === 'never'
const isMissingKey = (issue: v.BaseIssue<unknown>): boolean =>
  issue.kind === 'schema' && (isAtKey(issue) || issue.received === 'undefined')

/** A key of another form, as that of a segment on a link, is not unknown. */
const unknownKeyKind = (schema: v.GenericSchema, path: ConfigPath): Pick<ConfigProblem, 'kind'> =>
  knownKeys(schema, path.slice(0, -1)).includes(String(path.at(-1))) ? {} : { kind: 'unknown-key' }

/** Words an issue for someone who writes YAML. @param path - of the issue, from the root of `schema` */
export function formatIssue(issue: v.BaseIssue<unknown>, path: ConfigPath, schema: v.GenericSchema): string {
  if (isStrayKey(issue)) return unknownKeyText(schema, path)
  if (isMissingKey(issue)) return `the key ${path.at(-1)} is missing`
  if (issue.received === 'null' && (issue.expected === 'Object' || issue.expected === 'Array'))
    return 'is empty: write its entries below it, indented, or leave it out'
  if (issue.kind === 'schema' && issue.expected !== null) {
    const message = hasDefaultMessage(issue) ? `must be ${withYamlTerms(issue.expected)}` : issue.message
    const is = issue.received === 'null' ? 'but is empty' : `not ${withYamlTerms(issue.received)}`
    return message.startsWith('must be ') ? `${message}, ${is}${adviceFor(issue)}` : message
  }
  return tooManyText(issue) ?? rangeText(issue) ?? issue.message
}

function unknownKeyText(schema: v.GenericSchema, path: ConfigPath): string {
  const [key, known] = [String(path.at(-1)), knownKeys(schema, path.slice(0, -1))]
  // The keys of all forms are known, as those of a link and of a segment.
  if (known.includes(key)) return `the key ${key} does not go with the other keys here: leave out one of them`
  const advice = findTypo(key) ?? impairAdvice(schema, path) ?? didYouMean(key, known)
  return `unknown key ${JSON.stringify(key)}; ${advice}`
}

/** Other tools have `latency` or `loss` directly on a link. */
function impairAdvice(schema: v.GenericSchema, path: ConfigPath): string | null {
  const [key, parent] = [String(path.at(-1)), path.slice(0, -1)]
  if (nearest(key, knownKeys(schema, parent)) !== null) return null
  const intended = nearest(key, knownKeys(schema, [...parent, 'impair']))
  return intended === null ? null : `write it as "impair: {${intended}: ...}"`
}

/** Replaces valibot's type names with YAML terms ("a mapping", "a list"), except inside quoted values. */
const withYamlTerms = (types: string): string =>
  types.replace(/".*"|Object|Array/gs, word =>
    word === 'Object' ? 'a mapping' : word === 'Array' ? 'a list' : word,
  )

/** Returns advice to append to a message about a value of the wrong type. */
function adviceFor(issue: v.BaseIssue<unknown>): string {
  const { input, expected } = issue
  if (expected === 'string' && typeof input !== 'object' && hasDefaultMessage(issue))
    return '; put it in quotes'
  if (typeof input !== 'string' || expected === null) return ''
  const slip = /Object|Array/.test(expected) ? findTypo(input) : null
  if (slip !== null) return `; ${slip}`
  if (expected === 'Array') return `; write [${input}], or begin each entry with "- "`
  if (expected === 'Object') return '; write each entry as "KEY: VALUE", or as "KEY:" alone'
  return suggestion(
    input,
    [...expected.matchAll(/"([^"]*)"/g)].map(([, word]) => word!),
  )
}

/** Returns the message for a number out of range, if the schema has no custom message. */
function rangeText({ type, message, requirement, received }: v.BaseIssue<unknown>): string | null {
  if (!message.startsWith('Invalid ')) return null
  if (type === 'integer' || type === 'safe_integer') return `must be a whole number, not ${received}`
  if (type !== 'min_value' && type !== 'max_value') return null
  return `must be at ${type === 'min_value' ? 'least' : 'most'} ${String(requirement)}, not ${received}`
}

/** Returns the message for too many entries, if the schema has no custom message. */
function tooManyText(issue: v.BaseIssue<unknown>): string | null {
  if (issue.type !== 'max_length' && issue.type !== 'max_entries') return null
  const { requirement } = issue as { requirement?: unknown }
  const count = Object.keys(issue.input as object).length
  return `${count} are too many: the limit is ${String(requirement)}`
}
