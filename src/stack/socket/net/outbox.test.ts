import { expect, it } from 'vitest'
import { makeTestHost } from '../../../../test/support/socket/host.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { TcpConnection } from '../tcp/connection.ts'
import { Outbox } from './outbox.ts'

it.each([66_432, 66_433, 80_000, 98_304, 150_000])(
  'sends %i given bytes without a copy, in messages that fit a block',
  async size => {
    const host = makeTestHost()
    const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port: 9 })
    const sent: Buffer[] = []
    connection.putmsg = mp => {
      sent.push(Buffer.from(mp.dblk.bytes.subarray(mp.rptr, mp.wptr)))
      freemsg(mp)
      return true
    }
    const chunk = Buffer.alloc(size, 'given')
    const outbox = new Outbox(connection)
    outbox.put([chunk], size, true)
    expect(outbox.send()).toBe('done')
    expect(Buffer.concat(sent).equals(chunk)).toBe(true)
    expect(Math.max(...sent.map(({ length }) => length))).toBeLessThanOrEqual(66_432)
    expect(host.runtime.arena.copies.edge.bytes).toBe(0)
    connection.close()
    await host.finish()
  },
)
