/** Runs the user's reduce step over merged runs. */

import { compareKeys } from '../keys.ts'
import { currentRecord } from '../steps/current-record.ts'
import { checkSynchronous, type ReduceFunction } from '../steps/functions.ts'
import { type Fold, type FoldNumber, foldNumber, foldTwo } from '../steps/numbers.ts'
import { RecordFailure } from '../steps/record-failure.ts'
import { decodeText, printable } from '../text.ts'
import type { Merge, SortedRun } from './merge.ts'
import type { TaskOutput } from './output.ts'

/** @param skip - keys that are left out */
export type Reducer = (merge: Merge, output: TaskOutput, skip: ReadonlySet<string>) => void | Promise<void>

/** The identity reducer: outputs records unchanged. */
export const identityReducer: Reducer = (merge, output) => {
  for (let run = merge.first; run !== null; run = merge.first) {
    output.line(run.bytes, run.from, run.to)
    merge.next()
  }
}

/** A copy of a group's key, which outlives the group's records. */
export class Key {
  private bytes = Buffer.allocUnsafe(256)
  private size = 0

  set({ bytes, from, keyTo }: SortedRun): void {
    this.size = keyTo - from
    if (this.size > this.bytes.length) this.bytes = Buffer.allocUnsafe(this.size * 2)
    bytes.copy(this.bytes, 0, from, keyTo)
  }

  is(run: SortedRun | null): run is SortedRun {
    return run !== null && compareKeys(run.bytes, run.from, run.keyTo, this.bytes, 0, this.size) === 0
  }

  write({ lines }: TaskOutput): void {
    lines.copy(this.bytes, 0, this.size)
  }

  toString(): string {
    return decodeText(this.bytes, 0, this.size)
  }
}

export const foldReducer =
  (fold: Fold): Reducer =>
  (merge, output) => {
    const key = new Key()
    for (let run = merge.first; run !== null;) {
      key.set(run)
      let result: FoldNumber
      try {
        result = parseValue(fold, run)
        merge.next()
        for (run = merge.first; key.is(run); run = merge.first) {
          result = foldTwo(fold, result, parseValue(fold, run))
          merge.next()
        }
        foldNumber(fold, result)
      } catch (error) {
        throw new RecordFailure(-1, key.toString(), error)
      }
      key.write(output)
      output.lines.tab()
      output.lines.number(result)
      output.lines.end()
      output.endRecord()
    }
  }

const parseValue = (fold: Fold, { bytes, keyTo, to }: SortedRun): FoldNumber =>
  parseDigits(bytes, keyTo + 1, to) ?? foldNumber(fold, bytes.toString('latin1', keyTo + 1, to))

/** Fast path for nearly all values: parses up to 15 digits. */
function parseDigits(bytes: Buffer, from: number, to: number): number | null {
  if (to <= from || to - from > 15) return null
  let number = 0
  for (let at = from; at < to; at++) {
    const digit = bytes[at]! - 48
    if (digit < 0 || digit > 9) return null
    number = number * 10 + digit
  }
  return number
}

export const functionReducer =
  (reduce: ReduceFunction): Reducer =>
  (merge, output, skip) => {
    const key = new Key()
    for (let run = merge.first; run !== null; run = merge.first) {
      key.set(run)
      const text = key.toString()
      const values = valuesOf(merge, key)
      currentRecord.begin(-1, run.bytes, run.from, run.keyTo)
      if (skip.size === 0 || !skip.has(printable(text)))
        try {
          checkSynchronous(reduce(text, values, output.emit), 'reduce')
        } catch (error) {
          throw new RecordFailure(-1, text, error)
        }
      currentRecord.end()
      // Skip the values that the function did not read.
      while (key.is(merge.first)) merge.next()
    }
  }

/** Yields a key's values lazily, since they may not fit in memory. */
function* valuesOf(merge: Merge, key: Key): Generator<string> {
  for (let run = merge.first; key.is(run); run = merge.first) {
    const value = decodeText(run.bytes, run.keyTo + 1, run.to)
    merge.next()
    yield value
  }
}
