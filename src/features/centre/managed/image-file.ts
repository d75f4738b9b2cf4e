/**
 * The file of an image: a line of JSON, a line with its SHA-256, and a field of fixed size for the reason of a failure.
 * Only that field is ever overwritten. Its last byte is the code of the failure.
 */

import { sha256 } from '../../../distributed/trust/signatures/signed-files.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Assignment } from '../service/protocol/messages.ts'
import type { Failure, FailureCode } from './image.ts'

const FORMAT = 1
const REASON_BYTES = 1_024
/** Codes are white space at the end of the reason, where the files of 0.3.0 have room for them. */
const CODE_BYTES: Record<FailureCode, number> = { 'cut-off': 0x0b, other: 0x0c }
/** The files of 0.3.0 have no code: these words in the reason stand for `cut-off`. */
const CUT_OFF = 'did not reach the centre'
export const IMAGE_BYTES_MAX = 16 * 1024 * 1024

export function reasonField(reason: string, code: FailureCode): Buffer {
  const field = Buffer.alloc(REASON_BYTES, ' ')
  field.write(reason, 0, REASON_BYTES - 1)
  field[REASON_BYTES - 1] = CODE_BYTES[code]
  return field
}

/** @throws StackError `ERR_MSG_TOO_LONG` */
export function formatImage(assignment: Assignment): Buffer {
  const json = JSON.stringify({ format: FORMAT, assignment })
  const file = Buffer.concat([Buffer.from(`${json}\n${sha256(json)}\n`), Buffer.alloc(REASON_BYTES, ' ')])
  if (file.length > IMAGE_BYTES_MAX) throw new StackError('ERR_MSG_TOO_LONG', 'an image has at most 16 MiB')
  return file
}

/** @throws StackError `ERR_DAMAGED`, `ERR_NOT_SUPPORTED` */
export function parseImage(file: Buffer): { assignment: Assignment } & Omit<Failure, 'id'> {
  const [json = '', hash] = file.toString().split('\n', 2)
  if (sha256(json) !== hash) throw new StackError('ERR_DAMAGED', 'the file is damaged')
  const { format, assignment } = JSON.parse(json) as { format: number; assignment: Assignment }
  if (format !== FORMAT) throw new StackError('ERR_NOT_SUPPORTED', 'a newer Putnext wrote it')
  const reason = file.subarray(-REASON_BYTES).toString().trimEnd()
  const code =
    (Object.keys(CODE_BYTES) as FailureCode[]).find(one => CODE_BYTES[one] === file.at(-1)) ??
    (reason.includes(CUT_OFF) ? 'cut-off' : undefined)
  return { assignment, reason: reason || "the node went back; the node's log has the reason", code }
}
