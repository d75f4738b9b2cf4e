/**
 * `putnext inject`: injects packets from a capture or from hex text at a joint (a point between a live node's modules).
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { ControlClient } from '../../../node/control/client.ts'
import { hasFramesBelow } from '../../../node/plumbing/plumbing.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_DONE, EXIT_FAILED, UsageError } from '../exit-codes.ts'
import { nodeClient } from '../remote/node-target.ts'
import { type InjectionPoint, readPackets } from './inject-packets.ts'

const PACKETS_PER_SECOND = 1_000
/** Limits of one request: the control port accepts 3 MiB, and Base64 turns three bytes into four. */
const BATCH_PACKETS_MAX = 1_000
const BATCH_BYTES_MAX = 1024 * 1024
const TICK_MS = 10

export const inject: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const [file, hex] = [args.optional('FILE'), args.string('hex')]
  if ((file === undefined) === (hex === undefined))
    throw new UsageError('name a capture FILE, or write one packet as --hex 4500001c...')
  const client = nodeClient(invocation)
  const [stream = '', module = 'head'] = (args.string('at') ?? (await firstLink(client))).split('/')
  const direction = args.flag('down') ? 'down' : 'up'
  const joint = { direction, hasFrames: await hasFrames(client, stream, module) } as const
  const found = file === undefined ? { packets: [fromHex(hex!)], warning: null } : readPackets(file, joint)
  const packets = found.packets.map(asBase64)
  if (packets.length === 0) throw nothingToSend(file!, joint)
  if (found.warning !== null) out.warn(`${file} ${found.warning}`)
  const count = args.number('count') ?? packets.length
  const perMs = (args.number('rate') ?? PACKETS_PER_SECOND) / 1_000
  const start = performance.now()
  const totals = { injected: 0, refused: 0 }
  for (let sent = 0; sent < count && !signal.aborted;) {
    const due = Math.min(count, sent + BATCH_PACKETS_MAX, Math.floor((performance.now() - start) * perMs) + 1)
    const batch: string[] = []
    for (let bytes = 0; sent < due && bytes < BATCH_BYTES_MAX; sent++) {
      const packet = packets[sent % packets.length]!
      batch.push(packet)
      bytes += packet.length
    }
    if (batch.length > 0) {
      const { injected, refused } = await client.inject({ stream, module, direction, packets: batch })
      totals.injected += injected
      totals.refused += refused
    }
    if (sent < count) await delay(TICK_MS, undefined, { signal }).catch(() => {})
  }
  const lost = totals.refused === 0 ? '' : `; ${totals.refused} refused, because the queue was full`
  out.report(
    { at: `${stream}/${module}`, direction, ...totals },
    `${counted(totals.injected, 'packet')} injected${lost}`,
  )
  return totals.injected > 0 ? EXIT_DONE : EXIT_FAILED
}

const asBase64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64')

function fromHex(text: string): Uint8Array {
  const digits = text.replace(/[\s:]/g, '')
  if (/^(?:[0-9a-f]{2})+$/i.test(digits)) return Buffer.from(digits, 'hex')
  throw new UsageError(`"${text}" is not a packet in hexadecimal`, 'two digits a byte, as 4500001c')
}

async function firstLink(client: ControlClient): Promise<string> {
  const { links } = await client.status()
  const link = links.find(({ joined, upper }) => joined && upper === undefined) ?? links[0]
  if (link !== undefined) return link.name
  throw new StackError('ERR_NOT_FOUND', 'the node has no link', { hint: 'name a stream: --at STREAM' })
}

async function hasFrames(client: ControlClient, name: string, label: string): Promise<boolean> {
  const { streams } = await client.plumbing()
  const stream = streams.find(one => one.name === name)
  return stream !== undefined && hasFramesBelow(stream, label)
}

function nothingToSend(file: string, { direction }: InjectionPoint): StackError {
  const other =
    direction === 'up'
      ? 'add --down for packets that the node sent'
      : 'leave out --down for packets that the node received'
  return new StackError('ERR_NOT_FOUND', `${file} has no whole packet that went ${direction}`, {
    hint: other,
  })
}
