/** Reassembly with an arena around it, and what it told. */

import { expect } from 'vitest'
import { instant } from '../../../src/stack/base/time.ts'
import { chainOf, flat } from '../../../src/stack/checks/testing/messages.ts'
import { Reassembly, type ReassemblyLimits } from '../../../src/stack/inet/ip/fragments/reassembly.ts'
import { UnintendedDrops } from '../../../src/stack/streams/health/drops.ts'
import { freemsg } from '../../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../../src/stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../src/stack/streams/mblk/mblk.ts'
import {
  fragmentHeader,
  type Ipv4Fields,
  type Ipv6Fields,
  ipv4Packet,
  ipv6Packet,
  pattern,
} from './packets.ts'

export const T0 = instant(1_000)
export const DATA = pattern(64)

interface Told {
  readonly packet: Uint8Array
  readonly code: number
  readonly pointer: number
}

export let arena: Arena
export let reassembly: Reassembly
export let expired: Uint8Array[]
export let told: Told[]
export let drops: UnintendedDrops

export function make(limits: Partial<ReassemblyLimits> = {}): Reassembly {
  drops = new UnintendedDrops(() => 0)
  return new Reassembly({
    drops,
    limits,
    onExpire: first => {
      expired.push(flat(first))
      freemsg(first)
    },
    onParameterProblem: (fragment, code, pointer) => {
      told.push({ packet: flat(fragment), code, pointer })
      freemsg(fragment)
    },
  })
}

export function begin(): void {
  withMemory(4 * 1024 * 1024)
  expired = []
  told = []
  reassembly = make()
}

export function limit(limits: Partial<ReassemblyLimits>): void {
  reassembly = make(limits)
}

export function withMemory(sizeBytes: number): void {
  arena = new Arena({ sizeBytes, poison: true })
}

/** Nothing is left, and every fragment was counted. */
export function end(): void {
  reassembly.clear()
  expect(reassembly.bytes).toBe(0)
  expect(reassembly.datagrams).toBe(0)
  expect(balance()).toBe(0)
  arena.assertWhole()
}

/** Every fragment that came in ended in exactly one counter. */
function balance(): number {
  const c = reassembly.counters
  let sum = c['fragments-in'] - c['fragments-reassembled'] - c['fragments-atomic']
  sum -= c['fragments-discarded'] + c['fragments-evicted'] + c['fragments-expired']
  for (const [name, value] of Object.entries(c)) if (name.startsWith('fragment-')) sum -= value
  return sum
}

export function take(mp: Mblk | null): Uint8Array | null {
  if (mp === null) return null
  const bytes = flat(mp)
  freemsg(mp)
  return bytes
}

/** Gives in the bytes `start` to `end` of `data` as an IPv4 fragment. */
export function four(
  start: number,
  end: number,
  more: boolean,
  fields: Ipv4Fields = {},
  data = DATA,
  now = T0,
) {
  const packet = ipv4Packet(data.slice(start, end), { offset: start, more, ...fields })
  return take(reassembly.input(chainOf(arena, packet), 4, now))
}

export function six(start: number, end: number, more: boolean, id = 1, fields: Ipv6Fields = {}, data = DATA) {
  const headers = [...(fields.headers ?? []), fragmentHeader(start, more, id)]
  const packet = ipv6Packet(data.slice(start, end), { ...fields, headers })
  return take(reassembly.input(chainOf(arena, packet), 6, T0))
}
