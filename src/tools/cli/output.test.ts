import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { EventLog } from '../../node/base/event-log.ts'
import { tableText } from '../../stack/base/text/table.ts'
import { type CommandHost, Output } from './output.ts'

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

/** What stderr got while something takes three seconds. */
async function saidWhileWaiting(isTTY: boolean, quiet = false): Promise<string> {
  let text = ''
  const stderr = { isTTY, write: (chunk: string) => (text += chunk) !== '' }
  const host = { stdin: null, stdout: stderr, stderr, env: { TERM: 'xterm' } } as unknown as CommandHost
  const out = new Output(host, { json: false, quiet, verbose: false, noColor: true })
  const work = new Promise(resolve => setTimeout(resolve, 3_000))
  const waited = out.waitFor('waiting for n1', work)
  await vi.advanceTimersByTimeAsync(900)
  expect(text).toBe('')
  await vi.advanceTimersByTimeAsync(2_100)
  await waited
  return text
}

describe('cli/output: what is waited for', () => {
  it('what goes on is a line now and then where it cannot be drawn over', async () => {
    const lines: string[] = []
    const stderr = { isTTY: false, write: (chunk: string) => lines.push(chunk) > 0 }
    const host = { stdin: null, stdout: stderr, stderr, env: {} } as unknown as CommandHost
    const out = new Output(host, { json: false, quiet: false, verbose: false, noColor: true })
    for (let second = 0; second < 60; second++) {
      out.progress(`second ${second}`)
      await vi.advanceTimersByTimeAsync(1_000)
    }
    expect(lines).toEqual(['second 0\n', 'second 20\n', 'second 40\n'])
  })

  it('is said on a terminal after a moment, and wiped away', async () => {
    expect(await saidWhileWaiting(true)).toBe('\r\x1b[Kwaiting for n1\r\x1b[K')
  })

  it('is said to nobody else', async () => {
    expect(await saidWhileWaiting(false)).toBe('')
    expect(await saidWhileWaiting(true, true)).toBe('')
  })
})

describe('cli/output: foreign text', () => {
  const FOREIGN = 'a\x1b[2J\x1b[8m\x9b\rb'
  const SHOWN = 'a\\u001b[2J\\u001b[8m\\u009b\\u000db'

  function printed(settings: { json?: boolean; isTTY?: boolean }, print: (out: Output) => void): string {
    let text = ''
    const stream = { isTTY: settings.isTTY, write: (chunk: string) => (text += chunk) !== '' }
    const host = { stdout: stream, stderr: stream, env: {} } as unknown as CommandHost
    print(new Output(host, { json: settings.json === true, quiet: false, verbose: false, noColor: false }))
    return text
  }

  it.each<(out: Output) => void>([
    out => out.line(FOREIGN),
    out => out.report(null, FOREIGN),
    out => out.record(null, FOREIGN),
    out => out.note(FOREIGN),
    out => out.warn(FOREIGN),
    out => out.progress(FOREIGN),
    out => out.error({ code: 'ERR_FAILED', message: FOREIGN }),
  ])('controls no terminal: %s', print => {
    for (const isTTY of [false, true]) expect(printed({ isTTY }, print)).toContain(SHOWN)
  })

  it('keeps our own colours', () => {
    expect(printed({ isTTY: true }, out => out.line(out.style('red', FOREIGN)))).toBe(
      `\x1b[31m${SHOWN}\x1b[39m\n`,
    )
  })

  it('keeps its value in JSON', () => {
    const text = printed({ json: true }, out => out.record(FOREIGN, ''))
    expect([text.includes('\x9b'), JSON.parse(text)]).toEqual([false, FOREIGN])
  })

  it('forges no line of a log, and no row of a table', () => {
    const events = new EventLog()
    events.add('warn', 'mine\n', `${FOREIGN}\nFORGED`)
    expect(events.since()).toMatchObject([{ name: 'mine\\n', text: `${SHOWN}\n  FORGED` }])
    expect(tableText([['a\nFORGED', 'b']], Infinity)).toBe('a\\nFORGED  b')
  })
})
