/** Writes the pages of docs/reference/api from the doc comments: one page for each entry point. */
import { posix } from 'node:path'
import { commentBefore } from '../../scripts/project/build/exported-names.mjs'
import { anchorOf } from '../../scripts/project/check/anchor.mjs'
import { readSource } from '../../scripts/project/check/source-text.mjs'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { type ApiName, type EntryPoint, entryPoints, sourceFile } from './api.ts'
import { declarationOf, isFunction, membersOf, type Signature, signatureOf } from './api-signatures.ts'
import { API_PAGES, apiPageOf } from './entry-points.ts'

const GENERATED =
  'This page is generated from the doc comments. [Entry points](../guarantees.md#entry-points) lists all import paths.'

const asCode = (code: string): string => (code.includes('`') ? `\`\` ${code} \`\`` : `\`${code}\``)
const asNames = (named: readonly { name: string }[]): string =>
  [...new Set(named.map(({ name }) => asCode(name)))].join(', ')
const fenced = (language: string, code: string): string => `\`\`\`${language}\n${code}\n\`\`\``
const section = (title: string, parts: readonly string[]): string[] =>
  parts.length === 0 ? [] : [`## ${title}`, ...parts]

/** A comment names a page by its path in the package. The link gets the text of the heading that it leads to. */
function linkTo(path: string, anchor: string | undefined): string {
  const headings = [...readSource(PACKAGE_ROOT, path).matchAll(/^#+ (.*)$/gm)].map(([, text = '']) => text)
  const title = headings.find(text => anchor === undefined || anchorOf(text) === anchor)
  if (title === undefined) throw new Error(`a doc comment names ${path}#${anchor}, which is no heading`)
  const text = anchor === undefined ? title : `${headings[0]}: ${title.replace(/^\d+\. /, '')}`
  return `[${text}](${posix.relative(API_PAGES, path)}${anchor === undefined ? '' : `#${anchor}`})`
}

/** Makes Markdown of a comment's prose, with each paragraph or list item on one line. */
function asProse(text: string): string {
  return text
    .trim()
    .replace(/(?<!\n)\n(?!\n|- ) */g, ' ')
    .replace(/^(?!- )(.+)\n(?=- )/gm, '$1\n\n')
    .replace(/\{@link ([^\s}|]+)[^}]*\}/g, '`$1`')
    .replace(/`[^`]*`|(<)|(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g, (all, bracket, path, anchor) =>
      path ? linkTo(path, anchor) : bracket ? '\\<' : all,
    )
}

/** The description of a doc comment, followed by each of its tags. */
const partsOf = (comment: string): string[] =>
  comment
    .replace(/^\/\*\* ?|\s*\*\/$/g, '')
    .replace(/^ *\* ?/gm, '')
    .split(/(?:^|\s)(?=@(?:param|returns|throws|see|example|sealed)\b)/)

function tagAsProse(tag: string): string {
  const text = asProse(tag)
    .replace(/^@param (\S+)(?: -)?/, '`$1`:')
    .replace(/^@sealed/, 'Only Putnext creates objects of this type.')
    .replace(/^@\w/, start => start.slice(1).toUpperCase())
  return text.endsWith('.') ? text : `${text}.`
}

/** @returns the description's paragraphs, and a list of the parameters, result and errors */
function describe(comment: string): { text: string; tags: string[] } {
  const parts = partsOf(comment)
  const prose = parts.filter(part => !part.startsWith('@')).join('')
  const blocks = prose.split(/(^```[\s\S]*?^```)/m).map((part, at) => (at % 2 === 0 ? asProse(part) : part))
  const tags = parts.filter(part => /^@(?!example)/.test(part)).map(tag => `- ${tagAsProse(tag)}`)
  return { text: blocks.filter(Boolean).join('\n\n'), tags }
}

function listItem({ code, comment }: Signature): string {
  const { text, tags } = describe(comment)
  const item = [text === '' ? asCode(code) : `${asCode(code)}: ${text}`, ...tags].join('\n')
  return `- ${item.replace(/\n(?=.)/g, '\n  ')}`
}

/** An example belongs to the entry point from which it imports the name that it shows. */
function examplesOf({ name, entry, comment }: ApiName): string[] {
  const imported = new RegExp(`^import \\{[^}]*\\b${name}\\b[^}]*\\} from '${entry}'`, 'm')
  return partsOf(comment)
    .filter(part => part.startsWith('@example') && imported.test(part))
    .flatMap(part => {
      const found = /^@example([\s\S]*?)(```js\n[\s\S]*?\n```)\nOutput:\n(```text\n[\s\S]*?\n```)\s*$/.exec(
        part,
      )
      if (found === null)
        throw new Error(`the example of ${name} needs a js block, "Output:" and a text block`)
      const [, introduction = '', program = '', output = ''] = found
      return [`## Example of \`${name}\``, asProse(introduction), program, output].filter(Boolean)
    })
}

export function nameSection(
  { name, path, statements }: Pick<ApiName, 'name' | 'path' | 'statements'>,
  described: ReadonlySet<unknown>,
): string[] {
  const { text } = sourceFile(path)
  const overloads = statements.filter(one => declarationOf(one)['type'] === 'TSDeclareFunction')
  const parts = (overloads.length > 0 ? overloads : statements).flatMap(statement => {
    const signature = signatureOf(name, { path, statement })
    const { text: description, tags } = describe(commentBefore(text, statement['start']))
    const members = membersOf({ path, statement }, described, name)
    return [
      /^(\w+ )?\w+$/.test(signature) ? '' : fenced('ts', signature),
      description,
      [...tags, ...members.map(listItem)].join('\n'),
    ]
  })
  return [`### \`${name}\``, ...parts.filter(Boolean)]
}

function kindOf({ isClass, statements }: ApiName): string {
  if (isClass) return 'Classes'
  if (statements.some(isFunction)) return 'Functions'
  return statements.every(one => declarationOf(one)['declarations']) ? 'Constants' : 'Types'
}

function groupBy(names: readonly ApiName[], keyOf: (one: ApiName) => string): [string, ApiName[]][] {
  return [...new Set(names.map(keyOf))].map(key => [key, names.filter(one => keyOf(one) === key)])
}

const byName = (a: ApiName, b: ApiName): number => (a.name.toLowerCase() < b.name.toLowerCase() ? -1 : 1)

/**
 * Chooses the page that describes a name which several entry points export: that of the entry point whose folder
 * holds the declaration, and among several such the one with the fewest exports.
 */
function homeOf(one: ApiName, api: readonly ApiName[], entries: readonly EntryPoint[]): string {
  const offering = api.filter(other => other.name === one.name && other.path === one.path)
  const rank = ({ entry, source }: EntryPoint): number => {
    if (entry === 'putnext') return Number.MAX_SAFE_INTEGER
    const isOutside = !one.path.startsWith(`${posix.dirname(source)}/`)
    return (isOutside ? api.length : 0) + api.filter(other => other.entry === entry).length
  }
  const candidates = entries.filter(({ entry }) => offering.some(other => other.entry === entry))
  return candidates.sort((a, b) => rank(a) - rank(b))[0]!.entry
}

function pageOf(
  { entry, source }: EntryPoint,
  api: readonly ApiName[],
  entries: readonly EntryPoint[],
): string {
  const purpose = /^\/\/\/ .*\n(\/\*\*[\s\S]*?\*\/)/.exec(sourceFile(source).text)?.[1]
  if (purpose === undefined) throw new Error(`${source} needs a doc comment in its second line`)
  const described = new Set(api.flatMap(({ statements }) => statements))
  const exported = api.filter(one => one.entry === entry)
  const homes = groupBy(exported, one => homeOf(one, api, entries))
  const own = homes.find(([home]) => home === entry)?.[1] ?? []
  const ofKind = (kind: string): ApiName[] => own.filter(one => kindOf(one) === kind)
  const constants = ofKind('Constants').map(({ name, path, comment, statements }) =>
    listItem({ name, comment, code: signatureOf(name, { path, statement: statements[0]! }) }),
  )
  const elsewhere = homes
    .filter(([home]) => home !== entry)
    .map(([home, names]) => `- From [\`${home}\`](${apiPageOf(home)}): ${asNames(names.sort(byName))}`)
  const parts = [
    `# \`${entry}\``,
    describe(purpose).text,
    GENERATED,
    ...exported.flatMap(examplesOf),
    ...['Functions', 'Classes', 'Types'].flatMap(kind =>
      section(
        kind,
        ofKind(kind)
          .sort(byName)
          .flatMap(one => nameSection(one, described)),
      ),
    ),
    ...section('Constants', [constants.join('\n')].filter(Boolean)),
    ...section('Shared with other entry points', [elsewhere.join('\n')].filter(Boolean)),
  ]
  return `${parts.join('\n\n')}\n`
}

/** @returns the text of each page, by its file name */
export function apiPages(api: readonly ApiName[]): Map<string, string> {
  const entries = entryPoints()
  return new Map(entries.map(one => [apiPageOf(one.entry), pageOf(one, api, entries)]))
}
