/**
 * The file in which a backup names the store that it came from. It lies beside the journal, where versions that do not
 * know it ignore it.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'

const FILE = 'origin.json'
const FORMAT = 1

/** Reads a store's id: decimal, or hexadecimal after `0x`. @returns null if the text is none */
export function parseStoreId(text: unknown): bigint | null {
  if (typeof text !== 'string' || !/^(-?\d{1,20}|0x[\da-f]{1,16})$/i.test(text)) return null
  const id = BigInt(text)
  // etcd prints its ids without a sign.
  return id === 0n || id >= 2n ** 64n || id < -(2n ** 63n) ? null : BigInt.asIntN(64, id)
}

/** @param stores - ids of the saved store, then of its predecessors */
export function writeOrigin(folder: string, stores: readonly bigint[]): void {
  const text = JSON.stringify({ format: FORMAT, stores: stores.map(String) })
  writeFileSync(join(folder, FILE), `${text}\n`, { flush: true })
}

/**
 * @returns the ids that {@link writeOrigin} got; none for a backup without that file
 * @throws StackError `ERR_DAMAGED`, `ERR_NOT_SUPPORTED`
 */
export function readOrigin(folder: string): readonly bigint[] {
  const path = join(folder, FILE)
  if (!existsSync(path)) return []
  const { format, stores } = parseOrigin(readFileSync(path, 'utf8'))
  if (typeof format === 'number' && format > FORMAT)
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `${path} has format ${format}, and this version knows ${FORMAT}`,
      {
        hint: 'load it with the version that saved it',
      },
    )
  const ids = format === FORMAT && Array.isArray(stores) ? stores.map(parseStoreId) : []
  if (ids.length > 0 && ids.every(id => id !== null)) return ids
  throw new StackError('ERR_DAMAGED', `${path} is damaged`, {
    hint: 'remove that file, and name the saved store with --succeeds',
  })
}

function parseOrigin(text: string): { readonly format?: unknown; readonly stores?: unknown } {
  try {
    return JSON.parse(text) ?? {}
  } catch {
    return {}
  }
}
