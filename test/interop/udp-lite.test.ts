/** The manual's UDP-Lite and its UDP in place of ours, against the kernel and tshark. */
import { execFile, execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { getBytes, messageBytes } from '../../src/stack/checks/index.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import {
  missing,
  missingProgram,
  shim,
  skipFor,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { definePacketModule, type Packet } from '../../src/stack/packet/index.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'
import { B4, B6, startNetwork } from '../transport/network.ts'

const LITE = resolve('docs/examples/modules/udp-lite.ts')
const PLAIN = resolve('docs/examples/modules/plain-udp.ts')
const services = { echo: {}, own: { lite: { module: resolve('docs/examples/services/udp-lite-echo.mjs') } } }
const KEYS = {
  modules: [PLAIN, LITE],
  replace: { udp: 'plain-udp' },
  protocols: { 'udp-lite': { coverage: 20 } },
  services,
}
const reason = missing('shim', 'namespaces', 'tun', 'ip') || missingProgram('python3')
const noTshark = missingProgram('tshark')

describe.skipIf(reason !== '')(titleWithSkipReason('the kernel talks to', reason), () => {
  const netns = `pxu-${process.pid}`
  let node: Node
  const peer = async (...words: string[]): Promise<string> =>
    (
      await promisify(execFile)('ip', [
        'netns',
        'exec',
        netns,
        'python3',
        'test/interop/udp-lite.py',
        ...words,
      ])
    ).stdout

  beforeAll(async () => {
    createNamespace(shim!, netns)
    const kernel = { addresses: ['10.9.1.1/24', 'fd09::1/64'] }
    const links = [{ name: 'tun0', driver: 'tun', netns, addresses: ['10.9.1.2/24', 'fd09::2/64'], kernel }]
    node = await Node.start(
      checkNodeConfig({ version: 1, name: 'n', control: false, guard: false, links, ...KEYS }),
    )
  })
  afterAll(async () => {
    const closed = await node?.close()
    deleteNamespace(shim!, netns)
    expect(closed.arenaWhole).toBe(true)
  })

  it.for(['10.9.1.2', 'fd09::2'])('UDP-Lite at %s', async (address, context) => {
    skipFor(context, readFileSync('/proc/net/protocols', 'utf8').includes('UDP-Lite') ? '' : 'no UDP-Lite')
    expect(await peer('lite', address)).toBe('echoed\nrefused\n')
  })

  it.each(['10.9.1.2', 'fd09::2'])("a user's UDP at %s, also with GSO", async address => {
    const supers = (): number => node.counters()['udp']!['super-datagrams-in']!
    const before = supers()
    expect(await peer('udp', address)).toBe('echoed\nrefused\n1001 1001 1001 1001 1001 495\nrefused\n')
    expect(supers() - before).toBe(2)
    expect(node.runtime.counters['module-faults']).toBe(0)
  })
})

it.skipIf(noTshark !== '')(
  titleWithSkipReason('tshark finds the checksums of UDP-Lite right', noTshark),
  async () => {
    const { world, a } = await startNetwork({}, KEYS)
    await a.loadModules(LITE)
    // A pcap file of raw IP packets.
    const file: Uint8Array[] = [new Uint8Array(Uint32Array.of(0xa1b2c3d4, 0x40002, 0, 0, 65_535, 101).buffer)]
    const keep = ({ message }: Packet): void => {
      const bytes = new Uint8Array(messageBytes(message!))
      getBytes(message!, 0, bytes)
      file.push(new Uint8Array(Uint32Array.of(0, 0, bytes.length, bytes.length).buffer), bytes)
    }
    ;[...a.runtime.streams]
      .find(({ name }) => name === 'w1')!
      .push(definePacketModule({ name: 'keep', up: keep, down: keep }))
    for (const address of [B4, B6])
      for (const size of [0, 5, 1_000]) {
        const socket = createSocket(a, { type: address === B4 ? 'udp4' : 'udp6', protocol: 'udp-lite' })
        socket.send(Buffer.alloc(size, 'lite'), 7, address)
        await world.run(100)
      }
    const options = ['check_checksum:TRUE', 'ignore_checksum_coverage:FALSE'].flatMap(one => [
      '-o',
      `udplite.${one}`,
    ])
    const fields = ['-T', 'fields', '-e', 'udp.checksum_coverage', '-e', 'udp.checksum.status']
    const command = ['-c', 'cat | tshark "$@"', 'sh', '-n', '-r', '-', '-Y', 'udplite', ...options, ...fields]
    const lines = execFileSync('sh', command, { input: Buffer.concat(file), encoding: 'utf8', stdio: 'pipe' })
    // The status 1 means "good".
    expect(lines).toBe('8\t1\n8\t1\n13\t1\n13\t1\n1008\t1\n20\t1\n'.repeat(2))
  },
)
