import { expect, it } from 'vitest'
import { buildProfile } from './profile.ts'
import { payloadLines } from './profile-text.ts'
import type { RowKey } from './table.ts'

/** @param rows - megabytes by key */
function linesOf(rows: Record<string, number>, payloadBytes?: number): string {
  const counted = Object.entries(rows).map(([key, megabytes]) => ({
    key: key.split(' ') as readonly string[] as RowKey,
    bytes: megabytes * 1e6,
    calls: 1,
  }))
  return payloadLines(buildProfile(counted, { shortestBytes: 256, payloadBytes, originOf: () => null })).join(
    '\n',
  )
}

const PROXY = { 'traffic network sent': 100, 'traffic network received': 100, 'calls network 80': 100 }
const WITH_ORIGIN = { ...PROXY, 'traffic network received': 200, 'serves network 80': 0 }

it('counts the bytes of a proxy once, without a note', () => {
  expect(linesOf(PROXY)).toBe(
    "The payload is 100.0 MB, seen on the kernel's TCP and UDP sockets (100.0 MB sent, 100.0 MB received).",
  )
})

it('notes a client with its own server, whose payload is right', () => {
  const lines = linesOf({ ...PROXY, 'serves network 80': 0 })
  expect(lines).toContain('both ends')
  expect(lines).not.toContain('--bytes')
})

it('gives the payload of a proxy and its origin under a load from outside, unless it was given', () => {
  expect(linesOf(WITH_ORIGIN)).toContain('with --bytes 100000000,')
  expect(linesOf(WITH_ORIGIN, 3e8)).not.toContain('too low')
})

it.each([
  [{ 'traffic device sent': 500 }],
  [{ 'traffic device sent': 500, 'traffic putnext sent': 0.001 }],
  [{ 'traffic network sent': 500, 'carried network sent': 500 }],
])('says that a router has no payload: %j', rows => {
  expect(linesOf(rows)).toContain('Forwarded packets are no payload')
})
