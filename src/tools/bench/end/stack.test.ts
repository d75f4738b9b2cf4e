// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { protocolHosts } from '../../../stack/transport/custom.ts'
import type { InProcessArm } from '../copies/copies-result.ts'
import { STEPS } from '../copies/copies-steps.ts'
import { copyModule } from '../copies/copy-module.ts'
import { drain } from '../harness/harness.ts'
import { NEAR } from '../harness/peers.ts'
import { DatagramProgram } from './datagram-program.ts'
import { SendingProgram } from './message-program.ts'
import { CHECK_BYTES, Digest, FRAME_PART_BYTES } from './pattern.ts'
import { type BenchStack, checkIntegrityModule, openStack } from './stack.ts'

const open: BenchStack[] = []
afterEach(() => {
  for (const stack of open.splice(0)) stack.close()
})

async function programOf(
  id: InProcessArm,
  more: { module?: string } = {},
): Promise<{ program: SendingProgram; stack: BenchStack }> {
  const stack = await openStack({ namespace: null, features: FEATURES, steps: STEPS[id], ...more })
  open.push(stack)
  const { runtime } = stack
  const connect = (port: number): TcpConnection => {
    const connection = TcpConnection.connect(runtime, {
      address: NEAR,
      port,
      transport: stack.protocol ?? 'tcp',
    })
    connection.stream.push(copyModule, { how: STEPS[id].head })
    return connection
  }
  return { program: new SendingProgram(runtime.arena, connect, FRAME_PART_BYTES), stack }
}

/** At the boundaries where the arm copies; headers are in front of the data at two of them. */
const BOUNDARIES: Readonly<Record<InProcessArm, number>> = {
  c: 3,
  d: 1,
  e: 0,
  f: 0,
  p: 0,
  q: 3,
  g: 0,
  h: 1,
  i: 0,
}

for (const id of Object.keys(STEPS) as (keyof typeof STEPS)[]) {
  const reason = id === 'i' ? (checkIntegrityModule(FEATURES) ?? '') : ''
  describe.skipIf(reason !== '')(titleWithSkipReason(`bench/copies: arm ${id} over a wire`, reason), () => {
    it('delivers every byte, in order', async () => {
      const { program } = await programOf(id)
      const { bytes, sent, arrived } = await program.check()
      expect(bytes).toBe(CHECK_BYTES)
      expect(arrived).toBe(sent)
    })

    it('copies messages of 64 KiB at its own boundaries and nowhere else', async () => {
      const { program, stack } = await programOf(id)
      const { stack: copies } = stack.runtime.arena.copies
      const sending = await program.send(65_536, 'messages')
      const arrived = (): number => sending.bytes()[0]!
      while (arrived() < 4_000_000) await new Promise(resolve => setImmediate(resolve))
      const from = { bytes: arrived(), copied: copies.bytes }
      while (arrived() < 40_000_000) await new Promise(resolve => setImmediate(resolve))
      const perByte = (copies.bytes - from.copied) / (arrived() - from.bytes)
      sending.stop()
      // What is on its way at both ends of the window, and headers.
      expect(Math.round(perByte)).toBe(BOUNDARIES[id])
      // The module "integrity" moves its own header.
      if (BOUNDARIES[id] === 0) expect(perByte).toBeLessThanOrEqual(id === 'i' ? 0.02 : 0)
    })
  })
}

describe('bench/copies: the arms over a wire', () => {
  it('own: the module of a file stands on the link, at both ends of a wire', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-bench-'))
    const streams = new URL('../../../stack/checks/index.ts', import.meta.url).href
    const file = join(directory, 'seal.mjs')
    // It spoils the version of each packet, which only another one puts right again.
    writeFileSync(
      file,
      `import { M_DATA, putnext } from '${streams}'
const put = (q, mp) => {
  if (mp.type === M_DATA) mp.dblk.bytes[mp.rptr] ^= 0xf0
  putnext(q, mp)
}
export const seal = { name: 'seal', hiwat: 1, lowat: 0, open: () => 0, close: () => {}, read: { put }, write: { put } }
`,
    )
    try {
      const { program, stack } = await programOf('g', { module: file })
      const { sent, arrived } = await program.check()
      expect(arrived).toBe(sent)
      const link = [...stack.runtime.streams].find(({ name }) => name === 'link0')!
      expect(link.modules).toEqual(['seal', 'copy'])
    } finally {
      rmSync(directory, { recursive: true })
    }
  })

  it.each([
    ['vxlan.ts', 'tunnel0', 'tx-bytes'],
    ['selective-repeat.ts', 'sr', 'bytes-out'],
  ])('own: %s carries all the data', async (file, name, counter) => {
    const { program, stack } = await programOf('g', { module: `docs/examples/modules/${file}` })
    const { sent, arrived, bytes } = await program.check()
    expect(arrived).toBe(sent)
    const { bottom } = [...stack.runtime.streams].find(stream => stream.name === name)!
    const counters =
      protocolHosts.get(stack.runtime)!.installed.get(name)?.counters ?? bottom.info.counters!(bottom.state)
    expect(counters[counter]).toBeGreaterThanOrEqual(bytes)
    const sending = await program.send(4_096, 'write', 1)
    sending.stop()
    expect(sending.bytes()).toEqual([0])
    await drain(sending.pendingBytes)
  })

  it('own: a protocol with sockets carries datagrams, and one without is refused', async () => {
    const { stack } = await programOf('g', { module: 'docs/examples/modules/udp-lite.ts' })
    const { sent, arrived } = await new DatagramProgram([stack.runtime, stack.peer!], stack.protocol!).check()
    expect([stack.protocol, arrived]).toEqual(['udp-lite', sent])
    await expect(programOf('g', { module: 'docs/examples/modules/vrrp.ts' })).rejects.toThrow(
      'carries no sockets',
    )
  })

  it('a round trip is told in microseconds', async () => {
    const { program } = await programOf('g')
    const { count, p50Us, p999Us } = await program.pingpong({ seconds: 0.05, warmupSeconds: 0 })
    expect(count).toBeGreaterThan(0)
    expect(p50Us).toBeGreaterThan(0)
    expect(p999Us).toBeGreaterThanOrEqual(p50Us)
  })

  it('a digest differs where a byte, or the order of two, does', () => {
    const digest = (...bytes: number[]): string => {
      const one = new Digest()
      one.add(Uint8Array.from(bytes), 0, bytes.length)
      return one.text()
    }
    expect(digest(1, 2, 3)).toMatch(/^[0-9a-f]{16}$/)
    expect(new Set([digest(1, 2, 3), digest(2, 1, 3), digest(1, 2, 4), digest(1, 2)]).size).toBe(4)
  })
})
