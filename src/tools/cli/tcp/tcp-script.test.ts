import { PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { describe, expect, it } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { FEATURES } from '../../../entry/features.ts'
import { runCli } from '../program.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }

const SCRIPT = `{"cmd":"socket"}
{"cmd":"bind","fd":3,"port":80}
{"cmd":"listen","fd":3}
# somebody comes
{"cmd":"accept","fd":3}
{"cmd":"inject","packet":{"source":"198.51.100.7","destination":"192.0.2.1","sourcePort":4,"destinationPort":80,"flags":"S"}}
{"cmd":"expect"}
nonsense
{"cmd":"advance","s":4}
{"cmd":"expect","decode":true}`

describe('cli/tcp-script', () => {
  it('each command has an answer, a wrong line too; what waits at the end is told so; exit code 0', async () => {
    const { code, stdout, stderr } = await runLine(PROGRAM, 'tcp script', { stdin: SCRIPT })
    const answers = stdout
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line) as Record<string, unknown>)
    expect(answers.map(({ line, ok, error }) => [line, ok, error])).toEqual([
      [1, true, undefined],
      [2, true, undefined],
      [3, true, undefined],
      [6, true, undefined],
      [7, true, undefined],
      [8, false, 'bad-json'],
      [9, true, undefined],
      [10, true, undefined],
      [5, false, 'end-of-input'],
    ])
    const packets = answers[7]!['packets'] as { at: number }[]
    // RFC 6298 §5.5: the SYN-ACK again after 1 s and after 2 more.
    expect(packets.map(({ at }) => at)).toEqual([1_000_000, 3_000_000])
    expect([code, stderr]).toEqual([0, ''])
  })

  it('a line that is nested too deeply is answered, and the script goes on', async () => {
    const stdin = `{"cmd":"now","id":${'['.repeat(2e4)}${']'.repeat(2e4)}}\n{"cmd":"now"}\n`
    const { code, stdout } = await runLine(PROGRAM, 'tcp script', { stdin })
    expect([code, stdout]).toEqual([0, expect.stringMatching(/"bad-json".*nested too deeply.*\n.*"ok":true/)])
  })

  it('a line that is too long or not UTF-8 is answered once, and the script goes on', async () => {
    const now = '{"cmd":"now"}'
    const long = Array.from({ length: 20 }, () => 'x'.repeat(2 ** 20))
    const stdin = Readable.from([`\ufeff${now}\r\n`, ...long, '\n', Buffer.from('"é"\n', 'latin1'), now])
    const stdout = new PassThrough()
    const printed = text(stdout)
    const host = { features: async () => FEATURES, stdin, stdout, stderr: new PassThrough(), env: {} }
    await runCli(PROGRAM, ['tcp', 'script'], host, new AbortController().signal)
    stdout.end()
    const answers = (await printed)
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line))
    expect(answers).toMatchObject([
      { line: 1, ok: true },
      { line: 2, error: 'line-too-long' },
      { line: 3, error: 'bad-json', message: expect.stringContaining('save it as UTF-8') },
      { line: 4, ok: true },
    ])
  })

  it('the same script has the same answers, to the byte; another seed has other sequence numbers', async () => {
    const run = async (seed: number) =>
      (await runLine(PROGRAM, 'tcp script', { stdin: `{"cmd":"config","seed":${seed}}\n${SCRIPT}` })).stdout
    const [one, again, other] = [await run(5), await run(5), await run(6)]
    expect(again).toBe(one)
    expect(other).not.toBe(one)
  })

  it('answers come while the input goes on', async () => {
    const stdin = new PassThrough()
    const stdout = new PassThrough()
    const host = { features: async () => FEATURES, stdin, stdout, stderr: new PassThrough(), env: {} }
    const ended = runCli(PROGRAM, ['tcp', 'script'], host, new AbortController().signal)
    const next = (): Promise<string> =>
      new Promise(resolve => stdout.once('data', chunk => resolve(String(chunk))))
    const first = next()
    stdin.write('{"cmd":"now","id":1}\n{"cmd":"now","id"')
    expect(await first).toContain('"id":1')
    const second = next()
    stdin.write(':2}\n')
    expect(await second).toContain('"id":2')
    stdin.end()
    expect(await ended).toBe(0)
  })
})
