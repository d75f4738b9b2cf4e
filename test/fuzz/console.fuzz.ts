import {
  ConsoleFrames,
  encodeFrames,
  FRAME_DATA,
  FRAME_MESSAGE,
  messageFrame,
  parseClientMessage,
  parseServerMessage,
} from '../../src/features/console/service/protocol.ts'
import { RecentOutput } from '../../src/features/console/service/recent-output.ts'
import { assert, StackError } from '../../src/stack/base/errors.ts'
import type { FuzzTarget } from './target.ts'

const size = { columns: 80, rows: 24 }

const ofSide = (name: string, seeds: Buffer[], parse: (payload: Buffer) => { type: string }): FuzzTarget => ({
  name,
  seeds: seeds.map(seed => Buffer.concat([seed, encodeFrames(FRAME_DATA, Buffer.from('ls\r\n\x1b[6n'))])),
  run(input) {
    const bytes = Buffer.from(input)
    const whole = new ConsoleFrames().read(bytes)
    const frames = new ConsoleFrames()
    const cut = bytes.length >> 1
    const split = [...frames.read(bytes.subarray(0, cut)), ...frames.read(bytes.subarray(cut))]
    assert(JSON.stringify(split) === JSON.stringify(whole), 'frames do not depend on how bytes arrive')
    const recent = new RecentOutput()
    recent.add(bytes)
    assert(recent.last().length <= bytes.length, 'a replay adds nothing')
    try {
      return (
        whole.flatMap(([kind, payload]) => (kind === FRAME_MESSAGE ? [parse(payload).type] : []))[0] ?? 'none'
      )
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      return error.code
    }
  },
})

export const targets: readonly FuzzTarget[] = [
  ofSide(
    'console-request',
    [
      messageFrame({ type: 'join', console: 'shell:a', watch: false, size, term: 'xterm', command: ['top'] }),
      messageFrame({ type: 'run', command: ['ls', '-l'] }),
      messageFrame({ type: 'log', follow: true }),
      messageFrame({ type: 'resize', size }),
    ],
    parseClientMessage,
  ),
  ofSide(
    'console-answer',
    [
      messageFrame({ type: 'notice', text: 'bob joined' }),
      messageFrame({ type: 'end', exitCode: 3 }),
      messageFrame({ type: 'error', code: 'ERR_ACCESS', message: 'refused', hint: 'log in' }),
    ],
    parseServerMessage,
  ),
]
