import { expect, it } from 'vitest'
import { makeTestHost } from '../../../../test/support/socket/host.ts'
import { allocb, dupb, freemsg } from '../../streams/mblk/alloc.ts'
import { linkb } from '../../streams/mblk/message.ts'
import { putq } from '../../streams/queue.ts'
import { TcpConnection } from '../tcp/connection.ts'
import { takeRun } from './runs.ts'

it.each([
  { name: 'joins a head to the rest', sizes: [1_800, 60_000], headroom: 1_920, reads: ['run 61800'] },
  { name: 'gathers a head without room', sizes: [1_800, 60_000], headroom: 0, reads: ['copy 61800'] },
  {
    name: 'never writes to a shared block',
    sizes: [1_800, 60_000],
    headroom: 1_920,
    isShared: true,
    reads: ['copy 61800'],
  },
  { name: 'reads framing apart', sizes: [9, 60_000], headroom: 0, reads: ['copy 9', 'run 60000'] },
  { name: 'gathers short blocks', sizes: [9_000, 9_000], headroom: 0, reads: ['copy 18000'] },
  {
    name: 'takes the run before a long one',
    sizes: [9_000, 60_000],
    headroom: 0,
    reads: ['run 9000', 'run 60000'],
  },
  { name: 'keeps to the limit', sizes: [9, 65_536], headroom: 128, reads: ['run 65536', 'copy 9'] },
])('$name', async ({ sizes, headroom, reads, isShared }) => {
  const host = makeTestHost()
  const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port: 9 })
  const parts = sizes.map((size, at) => Buffer.alloc(size, `part ${at};`))
  const [head, rest] = parts.map(part => {
    const mp = allocb(host.runtime.arena, part.length, headroom)!
    mp.wptr += part.copy(mp.dblk.bytes, mp.wptr)
    return mp
  })
  const other = isShared ? dupb(rest!) : null
  linkb(head!, rest!)
  putq(connection.stream.topNow, head!)
  const sent = Buffer.concat(parts)
  const received = Buffer.alloc(sent.length)
  for (const read of reads) {
    const at = connection.bytesRead
    const run = takeRun(connection, 65_536)
    if (typeof run === 'number') expect(`copy ${connection.fill(received, at, run)}`).toBe(read)
    else {
      expect(`run ${run.wptr - run.rptr}`).toBe(read)
      received.set(run.dblk.bytes.subarray(run.rptr, run.wptr), at)
      freemsg(run)
    }
  }
  expect(received.equals(sent)).toBe(true)
  if (other !== null) freemsg(other)
  connection.close()
  await host.finish()
})
