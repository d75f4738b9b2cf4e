/**
 * The keys of a backup that have a lease. They lie beside the journal, since in a store they would expire, and versions
 * that do not know the file ignore it. Its first line has the format, and each other line a key.
 */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import type { SavedKey } from './keys.ts'

export interface LeasedKey extends SavedKey {
  readonly ttlMs: number
}

const FILE = 'leases.jsonl'
const HEAD = '{"format":1}'
/** Keys in one write. */
const BATCH = 100

/** @param ttlOf - gives 0 for a lease that has ended; its keys are left out */
export async function withTtls(
  keys: AsyncIterable<SavedKey> | Iterable<SavedKey>,
  ttlOf: (lease: bigint) => number | Promise<number>,
): Promise<LeasedKey[]> {
  const ttlsMs = new Map<bigint, number>([[0n, 0]])
  const leased: LeasedKey[] = []
  for await (const { key, value, lease } of keys) {
    const ttlMs = ttlsMs.get(lease) ?? (await ttlOf(lease))
    ttlsMs.set(lease, ttlMs)
    if (ttlMs > 0) leased.push({ key, value, lease, ttlMs })
  }
  return leased
}

const formatLine = ({ key, value, lease, ttlMs }: LeasedKey): string =>
  `${JSON.stringify([key, Buffer.from(value).toString('base64'), `${lease}`, ttlMs])}\n`

export function writeLeasedKeys(folder: string, keys: readonly LeasedKey[]): void {
  if (keys.length === 0) return
  const path = join(folder, FILE)
  writeFileSync(path, `${HEAD}\n`, { mode: 0o600 })
  for (let at = 0; at < keys.length; at += BATCH) {
    const text = keys
      .slice(at, at + BATCH)
      .map(formatLine)
      .join('')
    appendFileSync(path, text, { flush: at + BATCH >= keys.length })
  }
}

/** @throws StackError `ERR_DAMAGED` */
export function readLeasedKeys(folder: string): LeasedKey[] {
  const path = join(folder, FILE)
  if (!existsSync(path)) return []
  const [head, ...lines] = splitLines(readFileSync(path))
  try {
    if (head !== HEAD) throw new Error('unknown format')
    return lines.map(line => {
      const [key, value, lease, ttlMs] = JSON.parse(line)
      if (typeof key !== 'string' || !Number.isSafeInteger(ttlMs) || ttlMs < 1) throw new Error('not a key')
      return { key, value: Buffer.from(value, 'base64'), lease: BigInt(lease), ttlMs }
    })
  } catch (cause) {
    throw new StackError('ERR_DAMAGED', `${path} is damaged, or of a later version`, {
      cause,
      hint: 'load it with the version that saved it; or remove that file, and stop the holders of leases',
    })
  }
}

/** The whole file may be too long for one string. */
function* splitLines(bytes: Buffer): Generator<string> {
  for (let at = 0; at < bytes.length;) {
    const found = bytes.indexOf(10, at)
    const end = found === -1 ? bytes.length : found
    yield bytes.toString('utf8', at, end)
    at = end + 1
  }
}
