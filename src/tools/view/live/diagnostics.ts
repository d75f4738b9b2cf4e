/** Finds the line of a user's file at which an error arose. */
import { readFileSync, realpathSync } from 'node:fs'
import { relative } from 'node:path'
import { pathToFileURL } from 'node:url'
import { syntaxReport } from '../../../node/modules/load-errors.ts'
import type { MarkEntry } from '../../../node/watch/entries.ts'
import { stackOf } from '../../../stack/base/stack-trace.ts'
import type { UnusedMemberError } from '../../../stack/checks/definition.ts'
import { NOT_CHOSEN } from '../../../stack/inet/custom/replacement.ts'
import type { CodeMistake } from '../../timeline/api-types.ts'

/** Lines that are shown before and after the wrong one. */
const CONTEXT_LINES = 1

/** Names of the events that warn of a user's module. */
const WARNING =
  /^(?:module\.[\w-]+|stream\.(?:wrong-packet|bytes-missing|data-lost|close-fault|describe-fault))$/

interface Source {
  readonly realPath: string
  readonly lines: readonly string[]
}

interface SourceLine extends Source {
  readonly line: number
}

const readSources = (files: readonly string[]): Source[] =>
  files.flatMap(file => {
    try {
      return { realPath: realpathSync(file), lines: readFileSync(file, 'utf8').split(/\r?\n/) }
    } catch {
      return []
    }
  })

/** The first position in one of the sources that a message or a stack trace names. */
function firstLocation(text: string, sources: readonly Source[]): SourceLine | undefined {
  for (const row of text.split('\n'))
    for (const source of sources)
      for (const name of [source.realPath, pathToFileURL(source.realPath).href]) {
        const line = /^(?:\?[^\s:]*)?:(\d+)/.exec(row.split(name)[1] ?? '')?.[1]
        if (line !== undefined) return { ...source, line: Number(line) }
      }
  return undefined
}

/** For a wrong definition, whose message names only the file: the line at which the definition begins. */
function exportLocation(text: string, sources: readonly Source[]): SourceLine | undefined {
  const source = sources.find(({ realPath }) => text.includes(`${realPath}: `))
  const line = (source?.lines.findIndex(one => one.startsWith('export ')) ?? -1) + 1
  return source && line > 0 ? { ...source, line } : undefined
}

function describe(text: string, hint: string | undefined, location: SourceLine | undefined): CodeMistake {
  const short = text.replace(`${location?.realPath}: `, '').replaceAll(`${process.cwd()}/`, '')
  if (location === undefined) return { text: short, hint, excerpt: [] }
  const { realPath, lines, line } = location
  const first = Math.max(1, line - CONTEXT_LINES)
  const excerpt = lines
    .slice(first - 1, line + CONTEXT_LINES)
    .map((code, i) => ({ line: first + i, code: code.slice(0, 200), isWrong: first + i === line }))
  return { text: short, hint, place: `${relative('.', realPath)}:${line}`, excerpt }
}

/** For a module that has failed while it ran. */
export const failureDiagnostic = (text: string, files: readonly string[]): CodeMistake =>
  describe(text, undefined, firstLocation(text, readSources(files)))

/** The line of a member of a definition that nothing uses. @param chain - an error and its causes */
function hookLocation(chain: readonly unknown[], files: readonly string[]) {
  const name = chain.map(error => (error as Partial<UnusedMemberError> | null)?.unusedMember).find(Boolean)
  if (name === undefined) return undefined
  const definition = new RegExp(`(?:^|[{,])\\s*${RegExp.escape(name)}\\s*[(:,]`)
  const sources = readSources(files).map(one => ({
    ...one,
    line: one.lines.findIndex(row => definition.test(row)) + 1,
  }))
  return sources.find(({ line }) => line > 0)
}

/** For a line of a node's log. @returns null unless it warns of a user's module */
export function warningDiagnostic(
  { node, event = '', detail: text = '' }: MarkEntry,
  files: readonly string[],
): CodeMistake | null {
  // A lab may run a transport on only some of its nodes. The others log that, and the timeline has no levels.
  if (!WARNING.test(event) || text.includes(NOT_CHOSEN)) return null
  // A running node does not record where a module last used a message.
  const hint =
    event === 'module.leak' ? 'to find the line, run "putnext module check" on its file' : undefined
  return describe(`${node}: ${text}`, hint, firstLocation(text, readSources(files)))
}

/** For an error that kept a lab from starting. */
export function startDiagnostic(error: unknown, files: readonly string[]): CodeMistake {
  const sources = readSources(files)
  const chain = [error]
  for (let one = error; one instanceof Error && one.cause && !chain.includes(one.cause); one = one.cause)
    chain.unshift(one.cause)
  const text = error instanceof Error ? error.message : String(error)
  let location = firstLocation([...chain.map(stackOf), text].join('\n'), sources)
  // The SyntaxError of an imported JavaScript file has no position.
  if (chain[0] instanceof SyntaxError)
    for (const { realPath } of sources)
      if (/\.[cm]?js$/.test(realPath)) location ??= firstLocation(syntaxReport(realPath), sources)
  return describe(
    text,
    (error as { hint?: string } | null)?.hint,
    hookLocation(chain, files) ?? location ?? exportLocation(text, sources),
  )
}

/** For a terminal. */
export function formatDiagnostic({ text, hint, place, excerpt }: CodeMistake): string {
  const rows = excerpt.map(
    ({ line, code, isWrong }) => `${isWrong ? '>' : ' '} ${`${line}`.padStart(4)} | ${code}`,
  )
  const head = place === undefined || text.includes(place) ? text : `${place}: ${text}`
  return [head, ...rows, ...(hint === undefined ? [] : [`  ${hint}`])].join('\n')
}
