import { Duplex } from 'node:stream'
import { expect, it, onTestFinished } from 'vitest'
import type { StreamSocket } from '../../../node/services/declaration.ts'
import { ConsoleClient } from './client.ts'
import { ConsoleFrames, FRAME_DATA } from './protocol.ts'
import type { Terminal, TerminalEvents } from './pty.ts'
import type { ConsoleRecorder } from './recorder.ts'
import { SharedSession } from './session.ts'

const BLOCK = Buffer.alloc(64 * 1024, 'x')

/** A session whose terminal is played by the test. */
function shared(kind: 'shell' | 'device') {
  const terminal = { isPaused: false, typed: '', size: {} }
  let events!: TerminalEvents
  const open = (given: TerminalEvents): Terminal => {
    events = given
    const played: Pick<Terminal, 'setPaused' | 'write' | 'resize'> = {
      setPaused: isPaused => void Object.assign(terminal, { isPaused }),
      write: bytes => Boolean(Object.assign(terminal, { typed: terminal.typed + bytes })),
      resize: size => void Object.assign(terminal, { size }),
    }
    return played as Terminal
  }
  const recorder = { folder: null, nowMs: () => 0, recordBestEffort: () => {} } as unknown as ConsoleRecorder
  const session = new SharedSession({ name: 'a', kind, owner: null, open }, recorder)

  function join(watch: boolean, isStuck: boolean, columns = 80, rows = 24) {
    const frames = new ConsoleFrames()
    const viewer = { shown: '', messages: '', isStuck, resume: (): void => {} }
    const socket = new Duplex({
      read() {},
      write(bytes: Buffer, _, done) {
        for (const [frame, payload] of frames.read(bytes))
          viewer[frame === FRAME_DATA ? 'shown' : 'messages'] += payload
        if (viewer.isStuck) viewer.resume = done
        else done()
      },
    })
    onTestFinished(() => void socket.destroy())
    const client = new ConsoleClient(
      Object.assign(socket, { setNoDelay() {} }) as unknown as StreamSocket,
      () => {},
    )
    session.join(client, { type: 'join', console: 'a', watch, size: { columns, rows } })
    return Object.assign(viewer, { socket, client })
  }
  /** Writes output, and lets the sockets report their room. */
  async function print(bytes: Buffer): Promise<void> {
    events.onOutput(bytes)
    await new Promise(resolve => setImmediate(resolve))
  }
  return { terminal, session, join, print }
}

it('a stuck viewer holds up nobody, takes bounded memory, and catches up with the last output', async () => {
  const { terminal, join, print } = shared('shell')
  const [fast, slow] = [join(false, false), join(true, true)]
  for (let i = 0; i < 40; i++) {
    await print(BLOCK)
    expect(terminal.isPaused).toBe(false)
  }
  await print(Buffer.from('the end\n$ '))
  expect(fast.shown).toHaveLength(40 * BLOCK.length + 10)
  expect(slow.socket.writableLength).toBeLessThan(18 * BLOCK.length)
  slow.isStuck = false
  slow.resume()
  await print(Buffer.from('more'))
  expect(slow.shown.slice(-15)).toBe('xthe end\n$ more')
  const skipped = Number(/(\d+) bytes were skipped/.exec(slow.messages)![1])
  expect(slow.shown.length + skipped).toBe(fast.shown.length)
})

it.each([
  ['shell', [true, true, true, false]],
  ['device', [false, false, false, false]],
] as const)('a %s with only a stuck viewer waits, second by second: %j', async (kind, expected) => {
  const { terminal, session, join, print } = shared(kind)
  join(false, true)
  await print(BLOCK)
  for (const isPaused of expected) {
    expect(terminal.isPaused).toBe(isPaused)
    session.tick()
  }
})

it('only those who may type give input and limit the window', () => {
  const { terminal, join } = shared('shell')
  const viewers = [join(false, false, 100, 20), join(false, false, 90, 50), join(true, false, 10, 10)]
  for (const [at, { client }] of viewers.entries()) client.emit('input', Buffer.from(`${at}`))
  expect(terminal).toMatchObject({ typed: '01', size: { columns: 90, rows: 20 } })
})
