/** DNS servers that follow a script, on a node in real or in virtual time. */

import type { Node } from '../../../src/entry/node.ts'
import { FLAG, HEADER_BYTES, RCODE, TYPE } from '../../../src/node/dns/constants.ts'
import { readName } from '../../../src/node/dns/names-text.ts'
import { DnsQuestion } from '../../../src/node/dns/question.ts'
import { DnsStreams } from '../../../src/node/dns/streams.ts'
import { DnsWriter } from '../../../src/node/dns/writer.ts'
import { delay } from '../../../src/stack/base/delay.ts'

export interface Asked {
  readonly server: string
  readonly name: string
  readonly type: number
  readonly hasEdns: boolean
  readonly isTcp: boolean
  /** Earlier queries to this server for this name and type. */
  readonly earlier: number
  readonly atMs: number
}

export interface Reply {
  /** With the response code. Default: RA. */
  readonly flags?: number
  readonly sections?: readonly number[][][]
  readonly afterMs?: number
}

/** @returns null for silence */
export type Habit = (asked: Asked) => Reply | null

export const wireName = (name: string): number[] => [
  ...name.split('.').flatMap(label => [label.length, ...Buffer.from(label)]),
  0,
]
export const record = (name: string, type: number, data: readonly number[]): number[] => [
  ...[...wireName(name), 0, type, 0, 1, 0, 0, 0, 60, 0, data.length, ...data],
]
export const alias = (name: string, to: string): number[] => record(name, TYPE.CNAME, wireName(to))
/** 10.9.0.`host` or fd09::`host`. */
export const address = (name: string, type: number, host = 1): number[] =>
  record(name, type, type === TYPE.A ? [10, 9, 0, host] : [0xfd, 9, ...new Array<number>(13).fill(0), host])
export const BOTH = ['10.9.0.1', 'fd09::1']

const SOA = record('test', TYPE.SOA, [0, 0, ...new Array<number>(18).fill(0), 1, 0])
export const knows: Habit = ({ name, type }) => ({ sections: [[address(name, type)]] })
export const silent: Habit = () => null
export const fails =
  (rcode: number): Habit =>
  () => ({ flags: FLAG.RA | rcode })
export const denies: Habit = () => ({ flags: FLAG.RA | RCODE.NXDOMAIN, sections: [[], [SOA]] })
export const noData: Habit = () => ({ sections: [[], [SOA]] })
export const slow =
  (afterMs: number, habit: Habit): Habit =>
  asked => ({ ...habit(asked), afterMs })
export const when =
  (is: (asked: Asked) => boolean, habit: Habit, otherwise: Habit = knows): Habit =>
  asked =>
    (is(asked) ? habit : otherwise)(asked)

/** Serves UDP and TCP at these addresses of the node. @returns the queries so far, and a function that ends it */
export function serveDns(
  node: Node,
  addresses: readonly string[],
  habit: Habit,
): { log: Asked[]; close(): void } {
  const log: Asked[] = []
  const counts = new Map<string, number>()
  const answer = async (server: string, query: Uint8Array, isTcp: boolean): Promise<Uint8Array | null> => {
    const question = new DnsQuestion()
    question.read(query, 0, query.length)
    const { type, hasEdns, end } = question
    const { name } = readName(query, HEADER_BYTES, 0, query.length)!
    const key = `${server} ${name} ${type}`
    const earlier = counts.get(key) ?? 0
    counts.set(key, earlier + 1)
    log.push({ server, name, type, hasEdns, isTcp, earlier, atMs: node.runtime.clock.now() / 1_000 })
    const reply = habit(log.at(-1)!)
    if (reply === null) return null
    const { flags = FLAG.RA, sections = [], afterMs } = reply
    const writer = new DnsWriter()
    writer.raw([...query.subarray(HEADER_BYTES, end), ...sections.flat(2)])
    const header = [
      query[0]! * 256 + query[1]!,
      FLAG.QR | FLAG.RD | flags,
      1,
      ...sections.map(all => all.length),
    ]
    for (const [i, word] of header.entries()) writer.setU16(2 * i, word)
    if (afterMs !== undefined) await delay(node.runtime, afterMs)
    return writer.take()
  }
  let isClosed = false
  const open = addresses.flatMap(address => {
    const udp = node.network.openDatagrams({ family: 4, address, port: 53 })
    udp.onDatagram = async ({ data, from, port }) => {
      const reply = await answer(address, data, false)
      if (reply !== null && !isClosed) void udp.send(reply, { address: from, port })
    }
    return [udp, new DnsStreams(node.runtime, { address, port: 53 }, query => answer(address, query, true))]
  })
  return {
    log,
    close() {
      isClosed = true
      for (const one of open) one.close()
    },
  }
}
