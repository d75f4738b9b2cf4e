/** The relay between sockets of the kernel: a client and a server must see what they would see without it. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { until } from '../../../test/support/until.ts'
import { relay } from './relay.ts'

const opened: Socket[] = []
afterEach(() => {
  vi.useRealTimers()
  for (const socket of opened.splice(0)) socket.destroy()
})

/** A connection: the end that a program holds, and the end that the relay gets. */
async function pair(): Promise<[Socket, Socket]> {
  const server = createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const outer = connect({ host: '127.0.0.1', port, allowHalfOpen: true }).on('error', () => {})
  const [[inner]] = (await Promise.all([once(server, 'connection'), once(outer, 'connect')])) as [
    [Socket],
    [],
  ]
  server.close()
  opened.push(outer, inner)
  return [outer, inner]
}

/** Reads until the end or an error. */
function outcome(socket: Socket): Promise<[data: string, end: string | undefined]> {
  let data = ''
  socket.setEncoding('latin1').on('data', text => (data += text))
  return new Promise(resolve => {
    socket.on('end', () => resolve([data, 'end']))
    socket.on('error', (error: NodeJS.ErrnoException) => resolve([data, error.code]))
  })
}

describe.each(['first', 'second'])('socket/relay: with the sender at its %s stream', side => {
  async function joined() {
    const [[sender, from], [receiver, to]] = [await pair(), await pair()]
    const noDelay = vi.spyOn(to, 'setNoDelay')
    const reset = vi.spyOn(to, 'resetAndDestroy')
    const done = side === 'first' ? relay(from, to) : relay(to, from)
    return { sender, from, to, receiver, noDelay, reset, done }
  }

  it('passes data at once, and the end of each direction by itself', async () => {
    const { sender, receiver, noDelay, reset, done } = await joined()
    sender.end('question')
    expect(await outcome(receiver)).toEqual(['question', 'end'])
    receiver.end('answer')
    expect(await outcome(sender)).toEqual(['answer', 'end'])
    await done
    expect([noDelay.mock.calls, reset.mock.calls]).toEqual([[[true]], []])
  })

  it('passes a reset on', async () => {
    const { sender, receiver, done } = await joined()
    const got = outcome(receiver)
    sender.write('half')
    await once(receiver, 'data')
    sender.resetAndDestroy()
    expect(await got).toEqual(['half', 'ECONNRESET'])
    await done
  })

  it('passes on a reset that arrives together with the last data', async () => {
    const { sender, to, reset, done } = await joined()
    sender.write('half')
    sender.resetAndDestroy()
    await until(() => to.destroyed || to.writableEnded)
    expect([to.bytesWritten, to.writableEnded, reset.mock.calls.length]).toEqual([4, false, 1])
    await done
  })

  it('passes on a reset that follows the end of the data, while the receiver is idle', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
    const { sender, receiver, reset, done } = await joined()
    sender.end('question')
    expect(await outcome(receiver)).toEqual(['question', 'end'])
    vi.advanceTimersByTime(5_000)
    receiver.write('still open')
    await once(sender, 'data')
    await once(sender.resetAndDestroy(), 'close')
    await until(() => vi.advanceTimersByTime(1_000) && reset.mock.calls.length > 0)
    await done
    expect(vi.getTimerCount()).toBe(0)
  })

  it('stops reading while the receiver does not, and loses nothing', async () => {
    const { sender, from, to, receiver } = await joined()
    const bytes = 32 * 1024 * 1024
    sender.end(Buffer.alloc(bytes))
    await until(() => from.isPaused())
    expect(to.writableLength).toBeLessThan(1024 * 1024)
    await once(receiver.resume(), 'end')
    expect(receiver.bytesRead).toBe(bytes)
  })

  it('does not end in order if a reset drops data that waited before the end', async () => {
    const { sender, from, to, reset, done } = await joined()
    to.write(Buffer.alloc(32 * 1024 * 1024))
    sender.end()
    await until(() => to.writableEnded)
    from.destroy(new Error('broken'))
    await done
    expect(reset).toHaveBeenCalledOnce()
  })

  it('resets the other side if a stream was closed before', async () => {
    const [[, gone], [receiver, to]] = [await pair(), await pair()]
    await once(gone.destroy(), 'close')
    const got = outcome(receiver)
    await (side === 'first' ? relay(gone, to) : relay(to, gone))
    expect(await got).toEqual(['', 'ECONNRESET'])
  })
})

it('socket/relay: passes data on that was followed by a reset while the other side was connecting', async () => {
  const [sender, from] = await pair()
  const server = createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const to = connect({
    ...{ port, host: 'server', family: 4, autoSelectFamily: false },
    lookup: (_name, _options, found) => from.once('close', () => found(null, '127.0.0.1', 4)),
  })
  const done = relay(from, to)
  sender.write('last words')
  sender.resetAndDestroy()
  const [receiver] = (await once(server, 'connection')) as [Socket]
  opened.push(receiver)
  server.close()
  expect((await outcome(receiver))[0]).toBe('last words')
  await done
})
