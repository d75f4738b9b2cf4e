/** Two file servers behind one address, in virtual time. Their files are on the host's disk. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { HANG_MS } from '../support/until.ts'

const VIRTUAL = [10, 0, 9, 100]
const ARP = 0x0806

/** The last byte of its hardware address, if a frame says that the virtual address is its sender's. */
function claimant(frame: Uint8Array): number | null {
  const isArp = frame[12] === ARP >> 8 && frame[13] === (ARP & 0xff)
  return isArp && VIRTUAL.every((byte, i) => frame[28 + i] === byte) ? frame[11]! : null
}

it('a file server that was paused for longer than its lease never says again that the address is its own', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-servers-'))
  const claims: { readonly by: number; readonly atMs: number }[] = []
  const world = new World({
    onPacket: (us, _isRead, frame) => {
      const by = claimant(frame)
      if (by !== null) claims.push({ by, atMs: us / 1_000 })
    },
  })
  /** Files are read and written in the host's time. */
  const until = async (isSo: () => boolean): Promise<void> => {
    for (const end = performance.now() + HANG_MS; !isSo() && performance.now() < end;) {
      await world.run(20)
      await pause(0)
    }
    expect(isSo()).toBe(true)
  }
  const wire = (side: number, host: number) => ({
    ...{ name: `w${side}`, driver: 'wire', wire: `to${side}`, addresses: [`10.0.${side}.${host}/24`] },
  })
  const start = (config: object) =>
    world.start(
      checkNodeConfig({
        version: 1,
        from: 'anyone',
        arena: { size: '32MiB' },
        control: false,
        ...config,
      }),
    )
  try {
    await start({
      name: 'keeper',
      links: [wire(1, 1), wire(2, 1)],
      services: { store: { directory: 'store' } },
    })
    for (const side of [1, 2]) {
      const exports = { data: { directory } }
      const nfs = { exports, store: `10.0.${side}.1`, virtualAddress: VIRTUAL.join('.') }
      const both = { ...wire(9, side), ethernet: true, mac: `02:00:00:00:00:0${side}` }
      await start({ name: `n${side}`, links: [wire(side, 2), both], services: { nfs } })
      if (side === 1) await until(() => claims.length > 0)
    }
    await world.run(10_000)
    expect(new Set(claims.map(({ by }) => by))).toEqual(new Set([1]))
    world.machine('n1').isPaused = true
    await until(() => claims.some(({ by }) => by === 2))
    const before = claims.length
    world.machine('n1').isPaused = false
    await until(() =>
      world
        .node('n1')
        .events.since()
        .some(({ name }) => name === 'nfs.turn-lost'),
    )
    await world.run(10_000)
    expect(claims.slice(before).filter(({ by }) => by === 1)).toEqual([])
  } finally {
    world.machine('n1').isPaused = false
    // The store last: the others give their leases back.
    for (const node of world.nodes.toReversed()) {
      let isClosed = false
      void node.close().then(() => {
        isClosed = true
      })
      await until(() => isClosed)
    }
    await world.end()
    rmSync(directory, { recursive: true })
  }
})
