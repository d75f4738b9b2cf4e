import { Duplex } from 'node:stream'
import { expect, it } from 'vitest'
import { type ConsoleServerMessage, messageFrame } from '../service/protocol.ts'
import { runExchange } from './exchange.ts'

const READY = { type: 'ready' } as const
const ERROR = { type: 'error', code: 'ERR_HANGUP', message: 'n1 has ended its console' } as const

it.each<[ConsoleServerMessage[], boolean]>([
  [[], true],
  [[READY], true],
  [[READY, ERROR], true],
  [[ERROR], false],
])('a command without an exit code after %j may have run: %s', async (messages, mayHaveRun) => {
  const socket = new Duplex({ read() {}, write: (_bytes, _encoding, done) => done() })
  for (const message of messages) socket.push(messageFrame(message))
  socket.push(null)
  const handlers = { onOutput: async () => {}, onNotice() {} }
  const running = runExchange(
    socket,
    { type: 'run', command: ['reboot'] },
    handlers,
    new AbortController().signal,
  )
  await expect(running).rejects.toMatchObject({ mayHaveRun })
})
