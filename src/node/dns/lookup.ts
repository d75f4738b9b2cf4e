/**
 * Asks DNS servers one question. One timer sends every query; a reply or an error only changes what is due next. All
 * queries stay answerable until the inquiry ends, or the network changes.
 */

import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { networkChanges } from '../../stack/transport/network-changes.ts'
import { RCODE } from './constants.ts'
import { DnsExchange, type Question, type ServerAddress } from './exchange.ts'

/** Longest time before a change of the servers is noticed, in ms. */
const POLL_MS = 1_000
/** Most new starts of an inquiry after a change of the network, so that a flapping link cannot starve it. */
const RESTARTS_MAX = 2

/** Times in ms. */
export interface LookupTimes {
  /** How long a server is silent before the next one is asked too. */
  readonly staggerMs: number
  /** How long a silent server may still overrule a later one that knows no such record. */
  readonly graceMs: number
  /** Length of the inquiry. Servers that come late get their turn, up to twice this time. */
  readonly limitMs: number
}

export interface DnsLookup extends Question, LookupTimes {
  /** Called when a server knows no such record, but an earlier one still has its turn. */
  readonly onNegative?: () => void
}

export interface DnsLookupResult {
  /** The answer without its OPT record. After a failure, the last error that a server sent, if any. */
  readonly answer: Uint8Array | null
  /** What each server did, if none said whether the records exist. */
  readonly failure?: string
  /** Whether the inquiry failed without a reply from any server. */
  readonly isSilent?: boolean
}

/** @param servers - in order of preference; called again and again, since a link may learn of others */
export function queryServers(
  { runtime }: SocketHost,
  servers: () => readonly ServerAddress[],
  inquiry: DnsLookup,
): Promise<DnsLookupResult> {
  const { staggerMs, graceMs, limitMs } = inquiry
  const { clock, timers } = runtime
  const begin = clock.now()
  const exchanges = new Map<string, DnsExchange>()
  let endMs = limitMs
  let changes = networkChanges(runtime)
  let restarts = 0
  return new Promise(resolve => {
    const timer = new Timer(() => step())
    let isEnded = false
    const wake = (): void => void (isEnded || timers.arm(timer, clock.now()))
    const exchangeWith = (server: ServerAddress): DnsExchange => {
      const key = `${server.address} ${server.port}`
      return exchanges.getOrInsertComputed(key, () => new DnsExchange(runtime, server, inquiry, wake))
    }
    const end = (outcome: DnsLookupResult): void => {
      isEnded = true
      for (const exchange of exchanges.values()) exchange.close()
      timers.cancel(timer)
      resolve(outcome)
    }
    const step = (): void => {
      const nowMs = Math.floor((clock.now() - begin) / 1_000)
      if (changes !== networkChanges(runtime) && nowMs < endMs && restarts++ < RESTARTS_MAX) {
        // The same address may be another server now.
        for (const exchange of exchanges.values()) exchange.close()
        exchanges.clear()
        endMs = Math.min(2 * limitMs, nowMs + limitMs)
      }
      changes = networkChanges(runtime)
      const listed = servers().map(exchangeWith)
      const all = [...exchanges.values()]
      const found = all.find(({ answer }) => answer !== null && !isDenial(answer))
      if (found !== undefined) return end({ answer: found.answer })
      // Servers may know different names. The C library would not have asked a later one yet.
      const denier = listed.find(({ answer }) => answer !== null)
      const awaited =
        denier === undefined
          ? listed.filter(({ isFinished }) => !isFinished)
          : listed
              .slice(0, listed.indexOf(denier))
              .filter(one => one.mayOverrule && nowMs < (one.firstMs ?? nowMs) + graceMs)
      if (nowMs >= endMs || (awaited.length === 0 && listed.length > 0))
        return end(denier === undefined ? failureResult(all) : { answer: denier.answer })
      if (denier !== undefined) inquiry.onNegative?.()
      let nextMs = nowMs + POLL_MS
      let startMs = 0
      for (const exchange of awaited) {
        if (exchange.firstMs === null) {
          if (nowMs < startMs) {
            nextMs = Math.min(nextMs, startMs)
            break
          }
          endMs = Math.min(2 * limitMs, Math.max(endMs, nowMs + graceMs))
        }
        if (exchange.dueMs <= nowMs) exchange.send(nowMs)
        const firstMs = exchange.firstMs!
        if (!exchange.hasFailed) startMs = Math.max(startMs, firstMs + staggerMs)
        nextMs = Math.min(nextMs, exchange.dueMs, denier === undefined ? endMs : firstMs + graceMs)
      }
      if (!timer.armed) timers.arm(timer, after(begin, milliseconds(Math.ceil(nextMs))))
    }
    step()
  })
}

const isDenial = (answer: Uint8Array): boolean =>
  (answer[3]! & 15) === RCODE.NXDOMAIN || (answer[6]! | answer[7]!) === 0

function failureResult(exchanges: readonly DnsExchange[]): DnsLookupResult {
  const queried = exchanges.filter(({ firstMs }) => firstMs !== null)
  return {
    answer: queried.findLast(({ error }) => error !== null)?.error ?? null,
    failure:
      queried.map(({ server, failure }) => `${server.address} ${failure}`).join(', ') || 'the node has none',
    isSilent: !queried.some(({ hasReplied }) => hasReplied),
  }
}
