import { Writable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { setImmediate as turn } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import {
  FLAG_INBOUND,
  interfaceBlock,
  LINKTYPE_RAW,
  packetBlockBytes,
  putPacketBlock,
  sectionBlock,
} from '../../../stack/module/capture/pcapng.ts'
import { PacketLines } from './packet-lines.ts'

const START = Buffer.concat([sectionBlock(''), interfaceBlock('eth\x1b0', 64, '', LINKTYPE_RAW)])

function packets(count: number): Buffer {
  const block = Buffer.alloc(packetBlockBytes(4))
  const fields = {
    interfaceId: 0,
    timeUs: 5_000_042,
    captured: 4,
    original: 4,
    flags: FLAG_INBOUND,
    comment: null,
  }
  putPacketBlock(block, 0, fields)
  return Buffer.concat(Array(count).fill(block))
}

/** An output that accepts nothing until it is uncorked. */
function stalled(isTTY: boolean): Writable & { text: string } {
  const write = (chunk: Buffer, _: string, done: () => void): void => {
    output.text += chunk
    done()
  }
  const output = Object.assign(new Writable({ write }), { isTTY, text: '' })
  output.cork()
  return output
}

describe('PacketLines', () => {
  it('prints packets that arrive in pieces, and no control character of a link name', async () => {
    const output = stalled(false)
    output.uncork()
    const lines = new PacketLines(output)
    for (const byte of Buffer.concat([START, packets(2)])) lines.write(Uint8Array.of(byte))
    await finished(lines.end())
    expect(output.text).toMatch(
      /^(\d\d:\d\d:\d\d\.000042 eth\?0 in {2}not a valid IP packet, length 4\n){2}$/,
    )
  })

  it('keeps little for a stalled terminal, says how many packets it left out, and then goes on', async () => {
    const output = stalled(true)
    const lines = new PacketLines(output)
    lines.write(START)
    for (let i = 0; i < 40; i++) lines.write(packets(1_000))
    await turn()
    expect(output.writableLength + lines.writableLength).toBeLessThan(1_100_000)
    output.uncork()
    await turn()
    await finished(lines.end(packets(1)))
    const printed = output.text.trimEnd().split('\n')
    expect(printed.at(-2)).toBe(`... ${lines.omitted} packets not shown: the terminal is too slow`)
    expect(printed.length - 1 + lines.omitted).toBe(40_001)
  })

  it('waits for a stalled pipe, and leaves out nothing', async () => {
    const output = stalled(false)
    const lines = new PacketLines(output)
    lines.write(START)
    for (let i = 0; i < 20; i++) lines.write(packets(1_000))
    await turn()
    expect(lines.writableNeedDrain).toBe(true)
    expect(output.writableLength).toBeLessThan(100_000)
    output.uncork()
    await finished(lines.end())
    expect(output.text.split('\n').length - 1).toBe(20_000)
  })
})
