/** Reads the table of flow sizes that `sizes=` names. Never call this for a request from a port or the page. */

import { existsSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import type { SizeTable } from '../../../node/flows/orders.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'
import { SOCKET_SAFE } from '../../../stack/host/socket-file.ts'
import { FLOW_BYTES_MAX } from './workload-values.ts'

/** Most points of a table. */
const POINTS_MAX = 4_096
/** Relative error of the last share, for tables whose shares were summed up in floating point. */
const ROUNDING = 1e-6

const FORMAT = 'each line has a size in bytes and the share of the flows up to that size, as "10000 0.15"'
const NUMBER = String.raw`(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?`
const POINT = new RegExp(String.raw`^(${NUMBER})(?:\s*[,;]\s*|\s+)(${NUMBER})\s*%?$`, 'i')
/** A spreadsheet with decimal commas separates its columns otherwise. */
const COMMA_POINT = /^(\d+)(?:\s*;\s*|\s+)(\d+,\d+)\s*%?$/
const THREE_COLUMNS = new RegExp(String.raw`^${NUMBER}(?:[,;\s]+${NUMBER}){2}$`, 'i')
/** Units in a header that would make each size wrong by a factor. */
const OTHER_UNIT =
  /(?<![a-z])(?:[kmg]i?b(?:ytes?)?|(?:kilo|mega)bytes?|bits?|packets?|pkts?|segments?)(?![a-z])/i

/** A line without its comment, and without the quotes and empty cells of a spreadsheet. */
const contentOf = (line: string): string =>
  line.replace(/(#|\/\/).*|"/g, '').replace(/^[\s,;]+|[\s,;]+$/g, '')

/** @throws RangeError without a place */
function pointOf(text: string, before: SizeTable[number] | undefined): [bytes: number, share: number] {
  if (/^\d{1,3}\.\d{3}\s*;/.test(text))
    throw new RangeError('the point in the size may separate thousands: write the size with digits only')
  const [, size, part] = POINT.exec(text) ?? COMMA_POINT.exec(text) ?? []
  if (THREE_COLUMNS.test(text) && size === undefined)
    throw new RangeError(
      `three columns, as for ns-2, whose sizes often count packets; convert the table, so that ${FORMAT}`,
    )
  if (size === undefined) throw new RangeError(`not a size and a share: ${FORMAT}`)
  const [bytes, share] = [Number(size), Number(part!.replace(',', '.'))]
  if (bytes > FLOW_BYTES_MAX) throw new RangeError(`a flow has at most 1 TiB, not ${size} bytes`)
  if (before !== undefined && bytes < before[0])
    throw new RangeError(`the sizes fall from ${before[0]} to ${bytes}: sort the lines by size`)
  if (before !== undefined && share < before[1])
    throw new RangeError(`the shares fall from ${before[1]} to ${share}, but they are cumulative: ${FORMAT}`)
  return [bytes, share]
}

/** @throws RangeError with the line of the first mistake; StackError if the file cannot be read */
export function readSizeTable(file: string, directory: string): SizeTable {
  const path = resolve(directory, file)
  // A pipe without a writer would block for ever, and a lab file is read more than once.
  if (existsSync(path) && statSync(path, SOCKET_SAFE).isFIFO())
    throw new RangeError(`${file} is a pipe; save the table in a file`)
  const points: [bytes: number, share: number][] = []
  let last = { place: `${file}:1`, text: '' }
  for (const [i, line] of readTextFile(path).split(/\r?\n/).entries()) {
    const [place, text] = [`${file}:${i + 1}`, contentOf(line)]
    if (text === '') continue
    if (points.length === 0 && /^\p{L}/u.test(text)) {
      const unit = OTHER_UNIT.exec(text)?.[0]
      if (unit !== undefined) throw new RangeError(`${place}: the header says "${unit}", but ${FORMAT}`)
      continue
    }
    try {
      points.push(pointOf(text, points.at(-1)))
    } catch (error) {
      throw new RangeError(`${place}: ${(error as Error).message}`)
    }
    if (points.length > POINTS_MAX)
      throw new RangeError(`${place}: a table has at most ${POINTS_MAX} points; leave some out`)
    last = { place, text }
  }
  const whole = points.at(-1)?.[1]
  if (whole === undefined) throw new RangeError(`${last.place}: the table is empty: ${FORMAT}`)
  if (!(last.text.endsWith('%') ? [100] : [1, 100]).some(end => Math.abs(whole / end - 1) <= ROUNDING))
    throw new RangeError(`${last.place}: the last share is ${whole}, and must be 1 or 100 %: ${FORMAT}`)
  return points.map(([bytes, share]) => [bytes, share / whole])
}
