import { once } from 'node:events'
import { type Duplex, PassThrough } from 'node:stream'
import { buffer, text } from 'node:stream/consumers'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { seededBytes } from '../../../test/support/seed.ts'
import { AgentChannel } from './channel.ts'

const SILENCE_MS = 10_000

function connected(accept: (service: string, stream: Duplex) => void, silenceMs = SILENCE_MS) {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  const [down, up] = [new PassThrough(), new PassThrough()]
  const launcher = new AgentChannel(up, down)
  const ends = [launcher.run(silenceMs), new AgentChannel(down, up).run(silenceMs, accept)]
  return { launcher, down, up, ends }
}

const echo = (_: string, stream: Duplex): void => void stream.pipe(stream)

async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await nextTurn()
}

afterEach(() => void vi.useRealTimers())

describe('the channel between a launcher and an agent', () => {
  it('finds the greeting behind a banner that has no last newline', async () => {
    const wire = new PassThrough()
    wire.write('Welcome\n{"motd": true}\n$ ')
    new AgentChannel(new PassThrough(), wire).greet({ port: 7 })
    expect(await new AgentChannel(wire, new PassThrough()).greeting()).toEqual({ port: 7 })
  })

  it('reports a login that ends without a greeting', async () => {
    const wire = new PassThrough().end('This account is not available.\n')
    expect(await new AgentChannel(wire, new PassThrough()).greeting()).toBeUndefined()
  })

  it('keeps the bytes of concurrent streams apart, and passes on the end of one direction', async () => {
    const { launcher } = connected(echo)
    const sent = [0, 1, 300_000].map(size => seededBytes(size))
    const received = sent.map(bytes => {
      const stream = launcher.open('echo')
      for (let at = 0; at < bytes.length; at += 7_001) stream.write(bytes.subarray(at, at + 7_001))
      return buffer(stream.end())
    })
    expect((await Promise.all(received)).map((bytes, at) => bytes.equals(sent[at]!))).toEqual([
      true,
      true,
      true,
    ])
  })

  it('stops the writer of a stream that is not read, and no other stream', async () => {
    let unread: Duplex | undefined
    const { launcher } = connected((service, stream) => {
      if (service === 'echo') echo(service, stream)
      else unread = stream
    })
    const stream = launcher.open('slow')
    const chunk = Buffer.alloc(100_000)
    for (let count = 0; count < 5; count++) {
      stream.write(chunk)
      await settle()
    }
    expect(unread?.readableLength).toBe(chunk.length)
    expect(await text(launcher.open('echo').end('hello'))).toBe('hello')
    stream.end()
    expect((await buffer(unread!)).length).toBe(5 * chunk.length)
  })

  it('delivers the last bytes of a stream that the other side has closed', async () => {
    const { launcher } = connected((_, stream) => stream.end('bye', () => stream.destroy()))
    const stream = launcher.open('any')
    const closed = once(stream, 'close')
    await settle()
    expect(await text(stream)).toBe('bye')
    await closed
  })

  it('ends its streams, and later ones, when the input closes', async () => {
    const { launcher, up, ends } = connected(() => {})
    const early = text(launcher.open('any'))
    up.end()
    expect(await ends[0]).toBe('closed')
    expect([await early, await text(launcher.open('any'))]).toEqual(['', ''])
  })

  it('ignores what a login prints between messages, and ends if that damages one', async () => {
    const { launcher, up, ends } = connected(echo)
    up.write('You have mail.\n{"id":1,"event":"close"}\nno newline')
    expect(await text(launcher.open('echo').end('hello'))).toBe('hello')
    up.write('putnext-message 22 {"id":1,"data":"AAmailAA"}\n')
    await expect(ends[0]).rejects.toThrow('printed into a message')
  })

  it('is never idle for more than 10 s, however long the silence is', async () => {
    const { up, launcher } = connected(echo, 3_600_000)
    const beat = vi.spyOn(up, 'write').mockReturnValue(true)
    vi.advanceTimersByTime(10_000)
    expect([beat.mock.calls.length, launcher.isQuiet]).toEqual([1, false])
    vi.advanceTimersByTime(1_800_000)
    expect(launcher.isQuiet).toBe(true)
  })

  it('lives on heartbeats alone, and ends after the silence', async () => {
    const { up, ends } = connected(echo)
    let end = 'none'
    void ends[0]!.then(how => {
      end = how
    })
    const pass = async (seconds: number): Promise<string> => {
      for (let second = 0; second < seconds; second++) {
        vi.advanceTimersByTime(1_000)
        await settle()
      }
      return end
    }
    expect(await pass(30)).toBe('none')
    up.cork()
    expect(await pass(10)).toBe('none')
    expect(await pass(1)).toBe('silent')
  })
})
