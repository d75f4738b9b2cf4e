/** `putnext copies`: shows how many bytes a live node copies at each place, and per byte of program data. */

import { statSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { CopyTotals } from '../../../node/plumbing/copy-totals.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { decimalBytesText } from '../../../stack/base/text/quantities.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { nodeClient } from '../remote/node-target.ts'
import { isScript, scriptHint, withNode } from './script-hint.ts'

const INTERVAL_MS = 1_000
type CopyKind = keyof CopyTotals['copies']
const PLACES: readonly (readonly [CopyKind, string])[] = [
  ['stack', 'stack'],
  ['edge', 'edge'],
  ['kernel', 'kernel'],
  ['link', 'link'],
  ['ipc', 'port'],
  ['ipc-kernel', 'port/kernel'],
]
const NAMES = ['moved', 'sent', 'received', ...PLACES.map(([, name]) => name), 'copied/byte']
const WIDTH = 9
/** Size of a full packet, by which forwarded packets are compared with the payload. */
const PACKET_BYTES = 1_500
/** Number of lines between repeated column headers. */
const PAGE_LINES = 20

interface Sample extends CopyTotals {
  readonly at: number
}

interface CopyLine {
  /** Seconds since the previous line. Null for the first line, which covers the node's whole uptime. */
  readonly seconds: number | null
  readonly movedBytes: number
  readonly sentBytes: number
  readonly receivedBytes: number
  readonly forwardedPackets: number
  readonly copiedBytes: Readonly<Record<CopyKind, number>>
  /** Bytes copied per byte of payload. Null without a payload, or if the node mostly forwarded packets. */
  readonly perByte: number | null
}

/** The options of each form of the command. */
const OPTIONS = {
  node: ['interval', 'count'],
  program: ['limit', 'bytes', 'shortest', 'output'],
  comparison: ['rounds', 'timeout', 'bytes', 'shortest', 'output'],
}
const COMPARE_USAGE = "write: putnext copies --compare 'node before.js' 'node after.js'"
const USAGE = 'write "putnext copies NODE", or "putnext copies -- node app.js"'

export const copies: CommandRun = async invocation => {
  const { args } = invocation
  const before = args.string('compare')
  if (before !== undefined) {
    const after = args.optional('NODE') ?? ''
    if (before.trim() === '' || after.trim() === '' || args.rest.length > 0)
      throw new UsageError('--compare needs two commands, each in quotes', COMPARE_USAGE)
    checkOptions(invocation, 'comparison')
    checkCommands([before, after], invocation.host.env['PATH'])
    return (await import('./compare-copies.ts')).compareCopies(invocation, before, after)
  }
  const node = nodeOf(invocation)
  checkOptions(invocation, node === undefined ? 'program' : 'node', node)
  if (node !== undefined) return nodeCopies(invocation, node).catch(error => hintAtScript(error, node))
  return (await import('./program-copies.ts')).programCopies(invocation)
}

function checkCommands(commands: readonly string[], searchPath: string | undefined): void {
  const script = commands.find(command => withNode(command, searchPath) !== command)
  if (script === undefined) return
  const quoted = commands.map(command => `'${withNode(command, searchPath).replaceAll("'", `'\\''`)}'`)
  throw new UsageError(`"${script}" is not a command`, `write: putnext copies --compare ${quoted.join(' ')}`)
}

/** A node may have a name like a script's, so it is looked for first. */
function hintAtScript(error: unknown, node: string): never {
  if (!(error instanceof StackError) || !isScript(node)) throw error
  throw new StackError(error.code, error.message, { hint: scriptHint([node]), cause: error })
}

function checkOptions({ args }: Invocation, form: keyof typeof OPTIONS, node = ''): void {
  for (const [other, names] of Object.entries(OPTIONS)) {
    const misplaced = names.find(name => args.string(name) !== undefined && !OPTIONS[form].includes(name))
    if (misplaced === undefined) continue
    if (form === 'comparison')
      throw new UsageError(`--${misplaced} does not apply to --compare`, 'leave it out')
    throw new UsageError(
      `--${misplaced} applies only to a ${other}`,
      other === 'comparison' ? COMPARE_USAGE : isScript(node) ? scriptHint([node]) : USAGE,
    )
  }
}

/** @returns undefined if the command line names a program */
function nodeOf({ args, host }: Invocation): string | undefined {
  const node = args.optional('NODE')
  const [word, ...more] = args.rest
  if (word === undefined && node === undefined) throw new UsageError('NODE is missing', USAGE)
  if (word === undefined) return node
  if (node !== undefined) throw new UsageError('a node and a program cannot be counted together', USAGE)
  // As with every command, a node's name may follow "--".
  const isFile = statSync(word, { throwIfNoEntry: false })?.isFile() === true
  return more.length > 0 || isFile || findProgram([word], host.env['PATH']) !== null ? undefined : word
}

async function nodeCopies(invocation: Invocation, node: string): Promise<undefined> {
  const { args, out, signal } = invocation
  const client = nodeClient(invocation, node)
  const count = args.number('count') ?? Number.POSITIVE_INFINITY
  let before: Sample | null = null
  const noted = new Set<string>()
  for (let line = 0; line < count && !signal.aborted; line++) {
    if (line > 0) await delay(args.number('interval') ?? INTERVAL_MS, undefined, { signal }).catch(() => {})
    if (signal.aborted) return
    const now: Sample = { ...(await client.copies()), at: performance.now() }
    const reported = diffSamples(before, now)
    const note = noteOn(reported)
    if (note !== null && !noted.has(note)) {
      noted.add(note)
      out.warn(note)
    }
    if (line % PAGE_LINES === 0) out.line(out.style('dim', row(NAMES)))
    out.record(reported, formatLine(reported))
    before = now
  }
}

function diffSamples(before: Sample | null, now: Sample): CopyLine {
  const total = (sample: Sample | null, place: CopyKind): number => sample?.copies[place].bytes ?? 0
  const copied = (place: CopyKind): number => total(now, place) - total(before, place)
  const copiedBytes = Object.fromEntries(PLACES.map(([place]) => [place, copied(place)])) as Record<
    CopyKind,
    number
  >
  const delta = (name: Exclude<keyof CopyTotals, 'copies'>): number => now[name] - (before?.[name] ?? 0)
  const [sentBytes, receivedBytes] = [delta('sentBytes'), delta('receivedBytes')]
  const forwardedPackets = delta('forwardedPackets')
  // As in the profiler, a byte that is received and sent on counts once.
  const payload = Math.max(sentBytes, receivedBytes)
  const all = Object.values(copiedBytes).reduce((sum, bytes) => sum + bytes, 0)
  return {
    seconds: before === null ? null : (now.at - before.at) / 1_000,
    movedBytes: delta('movedBytes'),
    sentBytes,
    receivedBytes,
    forwardedPackets,
    copiedBytes,
    perByte: payload > forwardedPackets * PACKET_BYTES ? all / payload : null,
  }
}

function noteOn({ forwardedPackets, perByte }: CopyLine): string | null {
  if (forwardedPackets === 0) return null
  const effect = perByte === null ? 'there is no figure per byte' : 'their copies raise the figure per byte'
  return `the node forwards packets, which are no payload of its programs, so ${effect}`
}

const row = (cells: readonly string[]): string =>
  cells.map((cell, at) => ` ${cell.padStart(Math.max(WIDTH, NAMES[at]!.length + 1))}`).join('')

function formatLine({ movedBytes, sentBytes, receivedBytes, copiedBytes, perByte }: CopyLine): string {
  const amounts = [movedBytes, sentBytes, receivedBytes, ...PLACES.map(([place]) => copiedBytes[place])]
  const cells = amounts.map(bytes => decimalBytesText(bytes))
  return row([...cells, perByte === null ? '-' : perByte.toFixed(3)])
}
