/**
 * Corrects the reports that Node writes into NODE_V8_COVERAGE, which c8 and `node --test` read. V8 counts in the text
 * that it ran. The tools need offsets in the file, as if Node had loaded it.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { takeCoverage } from 'node:v8'
import { threadId } from 'node:worker_threads'
import { isInPackage, isTyped } from './resolve.ts'
import { type HostScript, lineStartsOf, scriptsByName } from './script.ts'

type CountedRange = { startOffset: number; endOffset: number; count: number }
type CountedFunction = { functionName: string; isBlockCoverage: boolean; ranges: CountedRange[] }
type CountedScript = { scriptId: string; url: string; functions: CountedFunction[] }

const FOLDER = process.env['NODE_V8_COVERAGE'] && resolve(process.env['NODE_V8_COVERAGE'])

/** Scripts by V8's id, since only a script's first report has its whole length. */
const scriptsById = new Map<string, HostScript>()

/** Returns a function that moves a range into the source, or drops it if a compiler added its code. */
function rangeMapper(script: HostScript): (range: CountedRange) => CountedRange[] {
  const starts = lineStartsOf(script.source)
  const inSource = (offset: number, more = 0): number | undefined => {
    const position = script.locationOf(offset)
    if (position?.file !== script.file) return undefined
    const lineEnd = (starts[position.line + 1] ?? script.source.length + 1) - 1
    return Math.min(starts[position.line]! + position.column + position.columnOffset + more, lineEnd)
  }
  return ({ count, ...range }) => {
    let startOffset: number | undefined = script.textOffset(range.startOffset)
    let endOffset: number | undefined = script.textOffset(range.endOffset)
    if (script.isTransformed) {
      const isMapped = script.locationOf(endOffset)?.columnOffset === 0
      const last = script.text.slice(0, endOffset).trimEnd().length - 1
      startOffset = inSource(startOffset)
      endOffset = isMapped ? inSource(endOffset) : inSource(last, 1)
    }
    return startOffset! < endOffset! ? [{ startOffset: startOffset!, endOffset: endOffset!, count }] : []
  }
}

function inSource(script: HostScript, functions: CountedFunction[]): CountedFunction[] {
  const move = rangeMapper(script)
  const isOurs = ({ ranges }: CountedFunction): boolean => ranges[0]!.startOffset < script.headLength
  const own = functions
    .filter(one => !isOurs(one) && move(one.ranges[0]!).length > 0)
    .map(one => ({ ...one, ranges: one.ranges.flatMap(move) }))
  const body = functions.filter(isOurs).find(({ ranges: [all] }) => {
    return all!.startOffset > 0 && all!.endOffset > script.headLength
  })
  if (!body) return own
  // The tools merge this with Node's own import of the file only if both have one length.
  const note = isTyped(script.file) ? `\n\n//# sourceURL=${pathToFileURL(script.file)}` : ''
  const [all, ...blocks] = body.ranges
  const fullRange = { startOffset: 0, endOffset: script.source.length + note.length, count: all!.count }
  return [{ ...body, functionName: '', ranges: [fullRange, ...blocks.flatMap(move)] }, ...own]
}

function correct(path: string): void {
  const report = JSON.parse(readFileSync(path, 'utf8'))
  // The tools would apply the maps of a loader such as tsx to our offsets too.
  const mapped = Object.keys(report['source-map-cache'] ?? {}).filter(url => !url.includes('/node_modules/'))
  report.result = report.result.flatMap((counted: CountedScript) => {
    const { scriptId, url, functions } = counted
    const length = functions[0]?.ranges[0]?.endOffset
    const script =
      scriptsById.get(scriptId) ?? scriptsByName.get(url)?.find(({ code }) => code.length === length)
    if (!script) return [counted]
    scriptsById.set(scriptId, script)
    const { file, isTransformed } = script
    if (isInPackage(file) || file.endsWith('.json') || (isTransformed && !script.sourceMap())) return []
    if (isTyped(file) && mapped.some(isTyped)) return []
    return [{ scriptId, url: pathToFileURL(file).href, functions: inSource(script, functions) }]
  })
  // Node names its reports by the millisecond, and writes one more.
  writeFileSync(path.replace(/\.json$/, '000000.json'), JSON.stringify(report))
  rmSync(path)
}

/** Follows each test too, since Jest and vitest end their workers without the event `exit`. */
export function correctReports(): void {
  if (!FOLDER) return
  // Without child processes, Node's test runner has made its report and removed the folder by now.
  if (process.env['NODE_V8_COVERAGE']) takeCoverage()
  if (!existsSync(FOLDER)) return
  const isOwn = new RegExp(`^coverage-${process.pid}-\\d+-${threadId}\\.json$`)
  for (const name of readdirSync(FOLDER).sort()) if (isOwn.test(name)) correct(join(FOLDER, name))
}

export function correctCoverageAtExit(): void {
  if (FOLDER && !process.listeners('exit').includes(correctReports)) process.on('exit', correctReports)
}
