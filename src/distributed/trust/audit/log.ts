/** Writes a node's audit log. Entries that arrive during a write share the next one. */

import { AuditSigner } from '../../../node/control/signing/signed-request.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import type { Audit, AuditAction, AuditAsker, RequestSignature } from '../../../stack/transport/audit.ts'
import { watchFullDisk } from '../../base/full-disk.ts'
import type { Credentials } from '../credentials.ts'
import {
  AUDIT_FORMAT,
  type AuditEntry,
  chainId,
  entryHash,
  parseEntry,
  ROTATED,
  signedLine,
} from './entry.ts'
import { AuditFiles } from './files.ts'

/** Largest number of entries that wait for the disk. */
const WAITING_MAX = 16_384
/** Limits of one write. Signing its entries blocks the node. */
const BATCH_ENTRIES_MAX = 128
const BATCH_BYTES = 256 * 1024
const DETAIL_BYTES_MAX = 4 * 1024 * 1024

export interface AuditLogOptions {
  readonly disk: Disk
  readonly directory: string
  /** The owner of the certificate in `credentials`, as `node:n1`. */
  readonly node: string
  readonly credentials: Pick<Credentials, 'own'>
  /** Size at which the next file begins, in bytes. */
  readonly fileBytes: number
  /** Number of files that are kept. */
  readonly files: number
  /** The fate of an action whose entry cannot be written. */
  readonly whenFull: 'refuse' | 'continue'
  readonly wallMs: () => number
  readonly onEvent: (level: 'info' | 'error', name: string, text: string) => void
}

/** The last entry of a log. */
export interface AuditHead {
  readonly number: number
  readonly hash: string
  /** The entry itself, with the node's signature. */
  readonly line: string
}

interface PendingEntry {
  readonly action: AuditAction
  readonly requester: AuditAsker
  readonly resolve: (number: number) => void
  readonly reject: (error: unknown) => void
}

/** The lines of one write, and the state of the log after it. */
interface Batch {
  readonly first: number
  readonly chains: Set<string>
  head: AuditHead
  text: string
}

export class AuditLog implements Audit {
  /** The last durable entry. */
  head: AuditHead = { number: 0, hash: '', line: '' }
  private readonly options: AuditLogOptions
  private readonly files: AuditFiles
  private readonly self: AuditAsker
  private readonly waiting: PendingEntry[] = []
  /** Certificates that this run wrote to the newest file. */
  private chains = new Set<string>()
  private signer: AuditSigner | null = null
  private writing: Promise<void> | null = null
  /** Number of entries that could not be written since the last one that was. */
  private unwritten = 0
  private isFailing = false
  /** Set if the last write found the disk full. */
  private isStillFull: (() => boolean) | null = null
  private isClosed = false

  private constructor(options: AuditLogOptions) {
    this.options = options
    this.files = new AuditFiles(options.disk, options.directory)
    this.self = { by: options.node, proof: 'node' }
  }

  /** @throws StackError `ERR_BUSY` if another node uses the folder, `ERR_DAMAGED`, `ERR_BAD_CONFIG`, errors of the disk */
  static async open(options: AuditLogOptions): Promise<AuditLog> {
    const log = new AuditLog(options)
    try {
      const { last, droppedBytes } = await log.files.open()
      if (last !== null) log.head = parseHead(last.line, last.path, options.node)
      await log.record({ action: 'audit.opened', detail: droppedBytes === 0 ? undefined : { droppedBytes } })
      return log
    } catch (error) {
      await log.files.close()
      throw error
    }
  }

  get isDiskFull(): boolean {
    return this.isStillFull?.() === true
  }

  record(action: AuditAction, requester = this.self): Promise<number> {
    return new Promise((resolve, reject) => {
      if (this.isClosed) throw new StackError('ERR_STREAM_CLOSED', 'the audit log is closed: the node ends')
      if ((JSON.stringify(action.detail) ?? '').length > DETAIL_BYTES_MAX)
        throw new StackError(
          'ERR_MSG_TOO_LONG',
          `the detail of ${action.action} is too long for the audit log`,
        )
      const entry = { action, requester, resolve, reject }
      if (this.waiting.length >= WAITING_MAX)
        return this.failEntries([entry], new StackError('ERR_BUSY', 'its disk is too slow'))
      this.waiting.push(entry)
      this.writing ??= this.writeAll()
    })
  }

  failed(entry: number, reason: string): void {
    if (entry > 0) this.record({ action: 'failed', detail: { entry, reason } }).catch(() => {})
  }

  private async writeAll(): Promise<void> {
    // Let the other calls of this turn join the first write.
    await null
    while (this.waiting.length > 0) {
      const taken: PendingEntry[] = []
      try {
        await this.write(taken)
      } catch (error) {
        this.failEntries(taken.length > 0 ? taken : this.waiting.splice(0), error)
      }
    }
    this.writing = null
  }

  /** @param taken - receives the waiting entries that the write contains */
  private async write(taken: PendingEntry[]): Promise<void> {
    const { files, unwritten, self } = this
    const first = this.head.number + 1
    const isNewFile = files.firstEntries.length === 0 || files.size >= this.options.fileBytes
    const batch: Batch = { first, head: this.head, text: '', chains: new Set(isNewFile ? [] : this.chains) }
    const firstRetained = [...files.firstEntries, first].slice(-this.options.files)[0]!
    if (isNewFile && first > 1)
      this.add(batch, { action: ROTATED, detail: { keptFrom: firstRetained } }, self)
    if (unwritten > 0) {
      const action = this.options.whenFull === 'refuse' ? 'audit.refused' : 'audit.lost'
      this.add(batch, { action, detail: { entries: unwritten } }, self)
    }
    const firstTaken = batch.head.number + 1
    do {
      taken.push(this.waiting.shift()!)
      this.add(batch, taken.at(-1)!.action, taken.at(-1)!.requester)
    } while (this.waiting.length > 0 && taken.length < BATCH_ENTRIES_MAX && batch.text.length < BATCH_BYTES)
    await files.append(Buffer.from(batch.text), isNewFile ? first : null)
    this.head = batch.head
    this.chains = batch.chains
    this.unwritten -= unwritten
    if (this.isFailing) this.options.onEvent('info', 'audit.resumed', 'the audit log is written again')
    this.isFailing = false
    this.isStillFull = null
    for (const [at, { resolve }] of taken.entries()) resolve(firstTaken + at)
    if (isNewFile)
      await files
        .removeBefore(firstRetained)
        .catch(error => this.options.onEvent('error', 'audit.not-removed', (error as Error).message))
  }

  private add(batch: Batch, { action, detail }: AuditAction, { by, proof, request }: AuditAsker): void {
    const { credentials, node, wallMs } = this.options
    if (this.signer?.own !== credentials.own) this.signer = new AuditSigner(credentials.own!)
    const chains: (readonly string[])[] = []
    const idOf = (chain: readonly string[]): string => {
      const id = chainId(chain)
      if (!batch.chains.has(id)) chains.push(chain)
      batch.chains.add(id)
      return id
    }
    const certificate = idOf(this.signer.chain)
    const signed = ({ chain, ...rest }: RequestSignature) => ({
      request: { ...rest, certificate: idOf(chain) },
    })
    const number = batch.head.number + 1
    const body = JSON.stringify({
      format: AUDIT_FORMAT,
      number,
      time: new Date(wallMs()).toISOString(),
      node,
      by,
      proof,
      action,
      detail,
      ...(request === undefined ? {} : signed(request)),
      batch: batch.first,
      previous: batch.head.hash,
      certificate,
      ...(chains.length === 0 ? {} : { chains }),
    } satisfies AuditEntry)
    const line = signedLine(body, this.signer.sign('entry', body))
    batch.text += `${line}\n`
    batch.head = { number, hash: entryHash(body), line }
  }

  private failEntries(entries: readonly PendingEntry[], cause: unknown): void {
    const { whenFull, disk, directory, onEvent } = this.options
    const code = cause instanceof StackError ? cause.code : 'ERR_HOST'
    const text = `the audit log cannot be written: ${(cause as Error).message}`
    if (!this.isFailing)
      onEvent(
        'error',
        'audit.failed',
        `${text}; changes are ${whenFull === 'refuse' ? 'refused' : 'not recorded'}`,
      )
    this.isFailing = true
    this.isStillFull = code === 'ERR_DISK_FULL' ? watchFullDisk(disk, directory, BATCH_BYTES) : null
    this.unwritten += entries.length
    const hint = `make room for ${directory}, or set audit.whenFull to continue`
    for (const { resolve, reject } of entries)
      if (whenFull === 'continue') resolve(0)
      else reject(new StackError(code, text, { cause, hint }))
  }

  /** @param isOrderly - false to end as if the process had died, without a last entry */
  async close(isOrderly = true): Promise<void> {
    if (isOrderly) this.record({ action: 'audit.closed' }).catch(() => {})
    this.isClosed = true
    await this.writing
    await this.files.close()
  }
}

function parseHead(line: string, path: string, node: string): AuditHead {
  const hint = 'keep the folder as evidence, and move it away: the node then begins a new log'
  const last = parseEntry(line)
  if (last === null) throw new StackError('ERR_DAMAGED', `the last entry of ${path} is damaged`, { hint })
  const { format, number, node: owner } = last.entry
  if (format !== AUDIT_FORMAT)
    throw new StackError('ERR_NOT_SUPPORTED', `${path} was written by a newer Putnext`, {
      hint: 'run that version',
    })
  if (owner !== node)
    throw new StackError('ERR_BAD_CONFIG', `${path} is the audit log of ${owner}, not of ${node}`, {
      hint: 'give each node a folder of its own',
    })
  return { number, hash: entryHash(last.body), line }
}
