import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
import { ControlPort } from '../../../node/control/control.ts'
import { flat } from '../../../stack/checks/testing/messages.ts'
import { numberedPacket } from '../../../stack/checks/testing/packets.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
// Before a test begins: on a busy machine this takes as long as a test may.
import './inject.ts'

let directory: string
let node: Node
let port: ControlPort

/** A UDP packet for 10.77.1.2:7. */
const PACKET = flat(numberedPacket(new Arena({ sizeBytes: 1024 * 1024 }), 1))

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-inject-'))
  const link = { name: 'w0', driver: 'wire', wire: 'w', addresses: ['10.77.1.2/24'] }
  const input = { version: 1, name: 'n1', arena: { size: '4MiB' }, links: [{ ...link, modules: ['impair'] }] }
  node = await Node.start(checkNodeConfig(input), { shim: null })
  port = await ControlPort.open(node, { path: join(directory, 'n1.sock') })
})

afterEach(async () => {
  await port.close()
  expect((await node.close()).arenaWhole).toBe(true)
  rmSync(directory, { recursive: true })
})

const run = (line: string): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, { env: { PUTNEXT_STATE_DIR: directory } })
const received = (): number => node.counters()['ip']!['packets-in']!

/** A capture in the old format. @param cut - bytes that it left out of each packet */
function pcap(linkType: number, packets: readonly Uint8Array[], cut = 0): string {
  const header = Buffer.alloc(24)
  header.writeUInt32BE(0xa1b2c3d4, 0)
  header.writeUInt32BE(linkType, 20)
  const blocks = packets.map(bytes => {
    const head = Buffer.alloc(16)
    head.writeUInt32BE(bytes.length, 8)
    head.writeUInt32BE(bytes.length + cut, 12)
    return Buffer.concat([head, bytes])
  })
  const file = join(directory, 'some.pcap')
  writeFileSync(file, Buffer.concat([header, ...blocks]))
  return file
}

it('frames of a capture reach IP as packets, as often as was asked', async () => {
  const frame = (type: number): Uint8Array =>
    Buffer.concat([Buffer.alloc(12), Buffer.from([type >> 8, type & 255]), PACKET])
  const file = pcap(1, [frame(0x0800), frame(0x0806)])
  const before = received()
  expect(await run(`inject n1 ${file}`)).toMatchObject({ code: 0, stdout: '1 packet injected\n' })
  expect(await run(`inject n1 ${file} --at w0/impair --count 2500 --rate 100000`)).toMatchObject({
    stdout: '2500 packets injected\n',
  })
  expect(received() - before).toBe(2_501)
})

it('what this node recorded goes the way that it went', async () => {
  const file = join(directory, 'own.pcapng')
  const recording = run(`capture n1 -w ${file} --count 1 --at w0/impair`)
  while (node.plumbing().every(({ instances }) => instances.every(({ module }) => module !== 'capture')))
    await new Promise(resolve => setTimeout(resolve, 2))
  await run(`inject n1 --hex ${Buffer.from(PACKET).toString('hex')} --at w0/capture`)
  await recording
  expect(await run(`inject n1 ${file}`)).toMatchObject({ code: 0, stdout: '1 packet injected\n' })
  expect((await run(`inject n1 ${file} --down`)).stderr).toContain('leave out --down')
})

it('of a capture that ends in the middle of a packet, the whole ones are sent', async () => {
  const file = pcap(101, [PACKET, PACKET, PACKET])
  const own = join(directory, 'own.pcapng')
  const section = Buffer.from('0a0d0d0a1c0000004d3c2b1a01000000ffffffffffffffff1c000000', 'hex')
  const link = Buffer.from('01000000140000006500000000000000' + '14000000', 'hex')
  const block = Buffer.alloc(32 + Math.ceil(PACKET.length / 4) * 4)
  for (const [at, word] of [6, block.length, 0, 0, 0, PACKET.length, PACKET.length].entries())
    block.writeUInt32LE(word, at * 4)
  block.set(PACKET, 28)
  block.writeUInt32LE(block.length, block.length - 4)
  writeFileSync(own, Buffer.concat([section, link, block, block, block]))
  for (const name of [file, own]) {
    const whole = readFileSync(name)
    for (const missing of [1, PACKET.length + 8]) {
      writeFileSync(name, whole.subarray(0, -missing))
      const output = await run(`inject n1 ${name}`)
      expect(output).toMatchObject({ code: 0, stdout: '2 packets injected\n' })
      expect(output.stderr).toContain('ends in the middle of a packet, which is left out')
    }
  }
})

it.each([
  ['', 2, 'name a capture FILE'],
  ['--hex 450', 2, 'two digits a byte'],
  ['FILE --at w0/hop', 1, 'no module "hop" on stream w0'],
  ['FILE --at w1', 1, 'there is no link or stream "w1"'],
  ['/no/such.pcap', 1, 'there is no file /no/such.pcap'],
  ['CUT', 1, 'has no whole packet'],
  ['SLIP', 1, 'link type 8'],
  ['TEXT', 1, 'some.pcap is no capture\n'],
  ['EMPTY', 1, 'some.pcap is empty\n'],
  ['DAMAGED', 1, 'pcap: no packet at byte 24'],
])('refuses "%s"', async (words, code, message) => {
  const file = words === 'SLIP' ? pcap(8, [PACKET]) : pcap(101, [PACKET], words === 'CUT' ? 1 : 0)
  if (words === 'TEXT') writeFileSync(file, 'no capture at all')
  if (words === 'EMPTY') writeFileSync(file, '')
  if (words === 'DAMAGED') writeFileSync(file, readFileSync(file).fill(0xff, 24))
  const output = await run(`inject n1 ${words.replace(/[A-Z]{3,}/, file)}`)
  expect(output.stderr).toContain(message)
  expect(output.code).toBe(code)
})
