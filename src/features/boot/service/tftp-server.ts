/** A TFTP server that only reads. */

import type { WebFile } from '../../../node/services/http1/server.ts'
import { declareCounters, PROTOCOL, plainCounters, REQUESTED, TALLY } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { IPV4_HEADER_SIZE, UDP_HEADER_SIZE } from '../../../stack/base/wire.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { FileOpener } from './boot-files.ts'
import { type BootPath, DatagramPort } from './datagrams.ts'
import type { ServedLinks } from './served-links.ts'
import { TFTP_PORT } from './settings.ts'
import {
  emitError,
  negotiateOptions,
  readTftp,
  TFTP_ERRORS,
  TFTP_HEADER_BYTES,
  type TftpRead,
  toNetascii,
} from './tftp-message.ts'
import { TftpTransfer } from './tftp-transfer.ts'

const COUNTERS = declareCounters({
  sent: TALLY,
  'given-up': PROTOCOL,
  repeats: TALLY,
  refused: REQUESTED,
  busy: REQUESTED,
  ignored: PROTOCOL,
  malformed: PROTOCOL,
})

/** Most transfers at once, in all and to one address. Further requests are dropped, and their clients repeat them. */
const TRANSFERS_MAX = 256
const TRANSFERS_PER_ADDRESS_MAX = 16
/** Largest file in the mode `netascii`, in bytes. It is converted in memory. */
const TEXT_BYTES_MAX = 128 * 1024

/** The way to a client, with the request that it sent. */
type RequestPath = BootPath & { readonly request: Buffer }

export class TftpServer {
  readonly counters = plainCounters(COUNTERS)
  private readonly runtime: Runtime
  private readonly links: ServedLinks
  private readonly open: FileOpener
  private readonly port: DatagramPort
  private readonly transfers = new Map<RequestPath, TftpTransfer>()

  /** @throws StackError `ERR_ADDR_IN_USE` */
  constructor(runtime: Runtime, links: ServedLinks, open: FileOpener) {
    this.runtime = runtime
    this.links = links
    this.open = open
    this.port = new DatagramPort(runtime, TFTP_PORT, (bytes, from) => this.receive(bytes, from))
  }

  private receive(bytes: Buffer, from: BootPath): void {
    const { counters, links } = this
    const link = links.withIndex(from.link)
    if (link === undefined || !links.has(from.local) || !links.admits(from.remote))
      return void counters.ignored++
    const message = readTftp(bytes)
    const back = { ...from, link: 0, request: bytes }
    if (message.kind !== 'read') {
      const isWrite = message.kind === 'write'
      counters[isWrite ? 'refused' : 'malformed']++
      if (isWrite) this.port.send(emitError(TFTP_ERRORS.access, 'this server is read-only'), back)
      else if (message.kind !== 'error')
        this.port.send(emitError(TFTP_ERRORS.illegal, 'not a read request'), back)
      return
    }
    const clientTransfers = [...this.transfers].filter(
      ([{ remote }, { isFinished }]) => remote === from.remote && !isFinished,
    )
    // The client repeated its request; its transfer repeats the answer.
    if (clientTransfers.some(([{ port, request }]) => port === from.port && request.equals(bytes)))
      return void counters.ignored++
    if (this.transfers.size >= TRANSFERS_MAX || clientTransfers.length >= TRANSFERS_PER_ADDRESS_MAX)
      return void counters.busy++
    const payloadMax = link.mtu - IPV4_HEADER_SIZE - UDP_HEADER_SIZE - TFTP_HEADER_BYTES
    this.serve(message, back, payloadMax).then(
      outcome => counters[outcome]++,
      () => counters['given-up']++,
    )
  }

  private async serve(
    request: TftpRead,
    to: RequestPath,
    payloadMax: number,
  ): Promise<'sent' | 'given-up' | 'refused'> {
    const transfer = new TftpTransfer(this.runtime, to, this.counters)
    this.transfers.set(to, transfer)
    const refuse = (code: number, text: string): 'refused' => {
      this.port.send(emitError(code, text), to)
      return 'refused'
    }
    const opened = await this.open(request.path)
    try {
      if (opened === null) return refuse(TFTP_ERRORS.notFound, 'no such file')
      if (request.isText && opened.bytes > TEXT_BYTES_MAX)
        return refuse(TFTP_ERRORS.other, 'too large for text: use the mode binary (octet)')
      const file = request.isText ? await asNetascii(opened) : opened
      return (await transfer.run(file, negotiateOptions(request, file.bytes, payloadMax)))
        ? 'sent'
        : 'given-up'
    } catch (error) {
      transfer.send(emitError(TFTP_ERRORS.other, 'the file cannot be read'))
      throw error
    } finally {
      transfer.close()
      this.transfers.delete(to)
      await opened?.close()
    }
  }

  close(): void {
    this.port.close()
    for (const transfer of this.transfers.values()) transfer.close()
  }
}

async function asNetascii(file: WebFile): Promise<WebFile> {
  const plain = Buffer.alloc(file.bytes)
  if ((await file.read(plain, 0)) < plain.length)
    throw new StackError('ERR_DAMAGED', 'the file has become shorter')
  const text = toNetascii(plain)
  return { ...file, bytes: text.length, read: async (into, at) => text.copy(into, 0, at) }
}
