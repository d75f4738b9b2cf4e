import { printable } from '../text.ts'

/** A record at which a step fails. */
export class RecordFailure extends Error {
  override readonly name = 'RecordFailure'
  /** Position of its line in the input; -1 if it is a key. */
  readonly position: number
  readonly text: string

  constructor(position: number, text: string, reason: unknown) {
    super(reason instanceof Error ? reason.message : String(reason), { cause: reason })
    this.position = position
    this.text = printable(text).slice(0, TEXT_SHOWN)
  }
}

const TEXT_SHOWN = 400

/** Describes a failed record for messages, as in `reduce 1 fails at key "x"`. */
export const recordPosition = ({ position, text }: RecordFailure, file = ''): string =>
  position < 0
    ? ` at key ${JSON.stringify(text)}`
    : ` at byte ${position}${file === '' ? '' : ` of ${file}`}, ${JSON.stringify(text)}`
