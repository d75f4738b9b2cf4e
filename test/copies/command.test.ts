/** `putnext copies -- COMMAND` leaves a program as it is, and gives no figure that it cannot stand for. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { profilerProblem } from '../../src/tools/copies/profiler.ts'
import { until } from '../support/until.ts'
import { NODE, profile, startCopies } from './command.ts'

const reason = profilerProblem() ?? ''
const COPY = 'Buffer.from(Buffer.alloc(1e7))'
const script = (text: string): string[] => ['--', NODE, '-e', text]

describe.skipIf(reason !== '')(titleWithSkipReason('putnext copies with a program', reason), () => {
  it('passes input, output and the exit code', async () => {
    const program = script(`process.stdin.pipe(process.stdout); console.error('e'); process.exitCode = 42`)
    const { child, ended, folder } = startCopies(['-q', '-o', 'p.json', ...program])
    child.stdin.end('é\n')
    expect(await ended).toEqual({ code: 42, signal: null, stdout: 'é\n', stderr: 'e\n' })
    expect(JSON.parse(readFileSync(join(folder, 'p.json'), 'utf8'))).toMatchObject({
      version: 1,
      exitCode: 42,
    })
  })

  it('passes each signal once, reports, and ends by the signal that ended the program', async () => {
    const { child, printed, ended } = startCopies(
      script(`${COPY}; setInterval(() => {}, 1e6)
        process.on('SIGINT', name => console.log(name)).on('SIGUSR2', name => console.log(name))
        console.log('ready')`),
    )
    await until(() => printed.stdout.includes('ready'))
    process.kill(-child.pid!, 'SIGINT')
    await until(() => printed.stdout.includes('SIGINT'))
    child.kill('SIGUSR2')
    await until(() => printed.stdout.includes('SIGUSR2'))
    child.kill('SIGTERM')
    expect(await ended).toMatchObject({ signal: 'SIGTERM', stdout: 'ready\nSIGINT\nSIGUSR2\n' })
    expect(printed.stderr).toMatch(/10\.0 MB .* \[eval\]:1 {2}Buffer\.from/)
  })

  it('leaves neither the program nor its table when it is killed', async () => {
    const { child, printed, ended } = startCopies(
      script('console.log(process.env.PUTNEXT_COPIES); setInterval(() => {}, 1e6)'),
    )
    await until(() => printed.stdout.endsWith('\n'))
    expect(existsSync(printed.stdout.trim())).toBe(true)
    child.kill('SIGKILL')
    await ended
    await until(() => !existsSync(printed.stdout.trim()))
  })

  it('counts the copies below --shortest too', async () => {
    const program = script('Buffer.from(Buffer.alloc(64)); Buffer.from(Buffer.alloc(63))')
    const { places } = await profile(['--shortest', '64', ...program])
    expect(places.filter(one => one.kind === 'program')).toMatchObject([{ bytes: 127, calls: 2 }])
  })

  const hidden = `child_process.spawnSync(process.execPath, ['-v'], { env: {} })`
  it.each([
    ['above the limit of 1.9', ['--bytes', '5MB', ...script(COPY)]],
    ['no socket carried data', script(COPY)],
    [
      'was not counted',
      ['--bytes', '1GB', ...script(hidden.replace('{}', `{ ...process.env, PUTNEXT_COPIES: 'x' }`))],
    ],
    ['was not counted', ['--bytes', '1GB', ...script(hidden)]],
  ])('fails a limit: %s', async (text, words) => {
    const { code, stderr } = await startCopies(['--limit', '1.9', ...words]).ended
    expect(stderr).toContain(text)
    expect(code).toBe(3)
  })

  const WASM =
    'new WebAssembly.Instance(new WebAssembly.Module(Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0))).exports'
  it.each([
    ['copies within WebAssembly', [NODE, 'main.cjs'], WASM, 3],
    [
      'programs other than Node.js',
      [NODE, 'main.cjs'],
      `require('child_process').execSync('cat', { input: Buffer.alloc(4e6), maxBuffer: 5e6 })`,
      3,
    ],
    ['a shell', ['sh', '-c', `"${NODE}" main.cjs; :`], '', 0],
  ])(
    'says "at least", and fails a limit, only if copies may be missing: %s',
    async (gap, words, text, exitCode) => {
      const { ended } = startCopies(['--limit', '99', '--bytes', '10MB', '--', ...words], {
        'main.cjs': text,
      })
      const { code, stderr } = await ended
      expect(code, stderr).toBe(exitCode)
      expect([stderr.includes('copied at least'), stderr.includes(`leaves out ${gap}`)]).toEqual([
        code === 3,
        code === 3,
      ])
    },
  )

  it.each([
    // To the preloaded script, this is how a static Node looks.
    ['ignores LD_PRELOAD', 1, ['--', 'env', '-u', 'LD_PRELOAD', NODE, '-p', '1']],
    ['started no Node.js process', 1, ['--', 'true']],
    ['command not found', 127, ['--', 'no-such-program', 'app.js']],
    ['--count applies only to a node', 2, ['--count', '1', ...script('')]],
    ['--limit applies only to a program', 2, ['--limit', '1', 'n1']],
    ['--limit applies only to a program', 2, ['--limit', '1', '--', 'n1']],
    ['putnext copies -- node app.js', 2, ['node', 'app.js']],
    ['"node a.js" cannot stand before --compare', 2, ['node a.js', '--compare', 'node b.js']],
    ['--limit does not apply to --compare', 2, ['--compare', 'a', 'b', '--limit', '1']],
    ['is not a size', 2, ['--bytes', '0', ...script('')]],
  ])('refuses: %s', async (text, exitCode, words) => {
    const { code, stdout, stderr } = await startCopies(words).ended
    expect(stderr).toContain(text)
    expect(stderr).not.toContain('user space')
    expect([code, stdout]).toEqual([exitCode, ''])
  })
})
