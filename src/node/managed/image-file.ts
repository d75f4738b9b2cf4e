/**
 * The file of an image: a line of JSON, a line with its SHA-256, and a field of fixed size for the reason of a failure.
 * Only that field is ever overwritten.
 */
import { StackError } from '../../base/errors.ts'
import type { Assignment } from '../../service/centre/protocol/messages.ts'
import { sha256 } from '../../trust/signatures/signed-files.ts'

const FORMAT = 1
const REASON_BYTES = 1_024
export const IMAGE_BYTES_MAX = 16 * 1024 * 1024

export function reasonField(reason: string): Buffer {
  const field = Buffer.alloc(REASON_BYTES, ' ')
  field.write(reason)
  return field
}

/** @throws StackError `ERR_MSG_TOO_LONG` */
export function formatImage(assignment: Assignment): Buffer {
  const json = JSON.stringify({ format: FORMAT, assignment })
  const file = Buffer.concat([Buffer.from(`${json}\n${sha256(json)}\n`), reasonField('')])
  if (file.length > IMAGE_BYTES_MAX) throw new StackError('ERR_MSG_TOO_LONG', 'an image has at most 16 MiB')
  return file
}

/** @throws StackError `ERR_DAMAGED`, `ERR_NOT_SUPPORTED` */
export function parseImage(file: Buffer): { assignment: Assignment; reason: string } {
  const [json = '', hash] = file.toString().split('\n', 2)
  if (sha256(json) !== hash) throw new StackError('ERR_DAMAGED', 'the file is damaged')
  const { format, assignment } = JSON.parse(json) as { format: number; assignment: Assignment }
  if (format !== FORMAT) throw new StackError('ERR_NOT_SUPPORTED', 'a newer Putnext wrote it')
  const reason = file.subarray(-REASON_BYTES).toString().trimEnd()
  return { assignment, reason: reason === '' ? "the node went back; the node's log has the reason" : reason }
}
