/** Linux takes and forwards the TCP segments that a link has joined. A module cuts every GSO packet first. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { startLab } from '../../src/entry/lab.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'

const SPLITTER = `import { definePacketModule } from 'putnext/packet'
export default definePacketModule({ name: 'splitter', split: true, up() {}, down() {} })`

/** Answers with the hash of what it has received. */
const SERVER = `net.createServer({ allowHalfOpen: true }, socket =>
  socket.pipe(require('node:crypto').createHash('sha256')).pipe(socket)).listen(7000)`

const CLIENT = `import { hash, randomBytes } from 'node:crypto'
const data = randomBytes(4e6)
const answer = await net.connect(7000, process.argv[1]).end(data).toArray()
console.log(Buffer.concat(answer).toString('hex') === hash('sha256', data) ? 'intact' : 'damaged')`

const linux = { kind: 'linux' } as const

interface Transfer {
  readonly result: string
  /** Mean size of the packets that the router has received. */
  readonly meanBytes: number
  readonly checksumErrors: number
}

/**
 * Sends from a to b, through a Linux router.
 * @param link - keys of the link from a to the router
 * @param isBack - send from b to a, and take the mean size at the router's end of the cable to a
 */
async function transfer(family: 4 | 6, link: object, a: object = linux, isBack = false): Promise<Transfer> {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-joined-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const splitter = join(folder, 'splitter.mjs')
  writeFileSync(splitter, SPLITTER)
  await using lab = await startLab({
    addressing: {
      nodes: { ipv4: '10.99.0.0/16', ipv6: 'fd99::/16' },
      links: { ipv4: '10.98.0.0/16', ipv6: 'fd98::/16' },
    },
    nodes: { a, r: linux, b: linux },
    links: [{ endpoints: ['a', 'r'], at: { r: { modules: [splitter] } }, ...link }, 'r -- b'],
  })
  const run = async (node: string, ...command: string[]): Promise<string> =>
    (await lab.exec(node, command)).stdout.trim()
  const counter = async (node: string, name: string): Promise<number> =>
    JSON.parse(await run(node, 'nstat', '-asjz', name)).kernel[name]
  const [from, to] = isBack ? ['b', 'a'] : ['a', 'b']
  await (await lab.spawn(to, [process.execPath, '-e', SERVER])).waitForPort(7000)
  const address = lab.address(to, family)
  const result = await run(from, process.execPath, '--input-type=module', '-e', CLIENT, address)
  const devices: { ifname: string; stats64: { rx: { bytes: number; packets: number } } }[] = JSON.parse(
    await run('r', 'ip', '-s', '-j', 'link'),
  )
  const { bytes, packets } = devices
    .filter(one => !isBack || one.ifname.startsWith('cable-'))
    .map(one => one.stats64.rx)
    .sort((x, y) => y.bytes - x.bytes)[0]!
  return { result, meanBytes: bytes / packets, checksumErrors: await counter('b', 'TcpInCsumErrors') }
}

const reason = missing('root', 'shim', 'namespaces', 'tun', 'ip', 'ipv6')

describe.skipIf(reason !== '')(titleWithSkipReason('joined TCP segments', reason), () => {
  describe.each([4, 6] as const)('over IPv%i', family => {
    it('arrive intact through a Linux router', async () => {
      const { result, meanBytes, checksumErrors } = await transfer(family, {})
      expect([result, checksumErrors]).toEqual(['intact', 0])
      expect(meanBytes).toBeGreaterThan(3_000)
    })

    it('do not hide corruption', async () => {
      const { result, checksumErrors } = await transfer(family, { impair: { corrupt: '1%' } })
      expect(result).toBe('intact')
      expect(checksumErrors).toBeGreaterThan(0)
    })
  })

  it('stay apart with "offload: off"', async () => {
    const { result, meanBytes } = await transfer(4, {}, { offload: false })
    expect(result).toBe('intact')
    expect(meanBytes).toBeLessThanOrEqual(1_514)
  })

  it.each([true, false])('are joined on their way to a stack only if it has offload: %s', async offload => {
    const { result, meanBytes } = await transfer(4, {}, { offload }, true)
    expect([result, meanBytes > 1_514]).toEqual(['intact', offload])
  })
})
