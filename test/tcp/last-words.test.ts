// @module-tag short
/** A program answers and closes though it has not read all that came: the answer arrives, then the reset (RFC 9293 §3.6.1, RFC 2525 §2.17). */

import { once } from 'node:events'
import { describe, expect, it } from 'vitest'
import { tryShim } from '../../src/stack/host/shim.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { netOn, type Socket } from '../../src/stack/socket/net/net.ts'
import { NEAR, Pair } from '../ipc/programs.ts'
import { TcpStacks } from './stacks.ts'

const ANSWER = 'no, thanks'

/** What a client hears that sends 10 kB and reads to the end. */
async function heard(socket: Socket): Promise<string> {
  let answer = ''
  socket.on('data', data => {
    answer += data.toString()
  })
  socket.on('error', () => {})
  socket.write(Buffer.alloc(10_000))
  await once(socket, 'close')
  return answer
}

describe('last words', () => {
  it('messages: the answer comes, then the reset', () => {
    const t = new TcpStacks('wire')
    const { client, server, listener } = t.pair()
    client.write(new Uint8Array(10_000))
    t.settle()
    server.write(new TextEncoder().encode(ANSWER))
    server.close()
    let reason = ''
    client.onClosed = why => {
      reason = why
    }
    let text = ''
    client.onReadable = () => {
      const into = new Uint8Array(100)
      text += new TextDecoder().decode(into.subarray(0, client.fill(into, 0, into.length)))
    }
    t.pass(1_000)
    expect([text, reason]).toEqual([ANSWER, 'reset'])
    client.close()
    listener.close()
    t.finish()
  })

  it('messages: more than the window takes at once, to a program that reads late', () => {
    const t = new TcpStacks('wire', { tcp: { receiveBytes: 8_192, receiveBytesMax: 8_192 } })
    const { client, server, listener } = t.pair()
    client.write(new Uint8Array(1_000))
    t.settle()
    const size = 200_000
    expect(server.write(new Uint8Array(size).fill(7))).toBe(size)
    server.close()
    t.pass(5_000)
    let got = 0
    let reason = ''
    client.onClosed = why => {
      reason = why
    }
    const into = new Uint8Array(1_000)
    client.onReadable = () => {
      for (let n = client.fill(into, 0, into.length); n > 0; n = client.fill(into, 0, into.length)) got += n
    }
    t.pass(60_000)
    expect([got, reason]).toEqual([size, 'reset'])
    client.close()
    listener.close()
    t.finish()
  })

  describe.skipIf(tryShim() === null)(
    titleWithSkipReason('node:net', tryShim() === null ? 'no native addon' : ''),
    () => {
      it.each(['node', 'plain', 'mapped'])(
        '%s: a server ends its answer and destroys the socket with data unread',
        async how => {
          const pair = await Pair.start({ mapped: how === 'mapped' })
          const near = netOn(how === 'node' ? pair.near : await pair.attach({ mapped: how === 'mapped' }))
          const far = netOn(pair.far)
          let waiting: Socket | null = null
          const server = near.createServer({ pauseOnConnect: true }, socket => {
            socket.on('error', () => {})
            // The second connection comes behind the data of the first, which nobody reads.
            if (waiting === null) {
              waiting = socket
              return
            }
            const first = waiting
            waiting = null
            first.end(ANSWER)
            first.on('finish', () => first.destroy())
            socket.destroy()
          })
          server.listen(0, NEAR)
          await once(server, 'listening')
          const { port } = server.address() as { port: number }
          for (let i = 0; i < 3; i++) {
            const client = far.connect(port, NEAR)
            const answer = heard(client)
            await once(client, 'connect')
            far
              .connect(port, NEAR)
              .on('error', () => {})
              .resume()
            expect(await answer).toBe(ANSWER)
          }
          server.close()
          await once(server, 'close')
          await pair.finish()
        },
      )
    },
  )
})
