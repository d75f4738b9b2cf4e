// @module-tag heavy
/** A store has one holder, among real processes with and without the native part. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
/** Counts the holders that the store has had, says whether the native part is loaded, and holds until its input ends. */
const HOLDER = `
import { createRequire } from 'node:module'
import { openStore } from 'putnext/store'
try {
  const store = await openStore(process.argv[2])
  const holders = Number(Buffer.from((await store.get('holders'))?.value ?? '0')) + 1
  await store.put('holders', String(holders))
  const native = Object.keys(createRequire(import.meta.url).cache).some(path => path.endsWith('putnext.node'))
  console.log(JSON.stringify({ holders, native }))
  process.stdin.resume().on('end', () => store.close())
} catch ({ code, message, hint }) {
  console.log(JSON.stringify({ code, message, hint }))
}
`
const BUSY = { code: 'ERR_BUSY' }

let folder = ''
const children: ChildProcess[] = []

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'putnext-lock-'))
  for (const [kind, parts] of Object.entries({ portable: [], native: ['build', 'prebuilds'] })) {
    mkdirSync(join(folder, kind))
    copyFileSync(join(ROOT, 'package.json'), join(folder, kind, 'package.json'))
    for (const part of ['dist', 'node_modules', ...parts])
      symlinkSync(join(ROOT, part), join(folder, kind, part))
    writeFileSync(join(folder, kind, 'holder.mjs'), HOLDER)
  }
})
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL')
  rmSync(folder, { recursive: true, force: true })
})

/** @param around - a command that runs the process */
async function open(native: boolean, around: readonly string[] = []) {
  const holder = join(folder, native ? 'native' : 'portable', 'holder.mjs')
  const [program, ...words] = [
    ...around,
    process.execPath,
    '--preserve-symlinks',
    holder,
    join(folder, 'data'),
  ]
  const child = spawn(program!, words, { stdio: ['pipe', 'pipe', 'inherit'] })
  children.push(child)
  const closed = once(child, 'close')
  const [line] = await Promise.race([once(child.stdout, 'data'), closed])
  return { child, closed, said: JSON.parse(String(line)) as { code?: string } }
}

/** The first holder keeps the second out, until it is killed. */
async function takeTurns(first: boolean, second: boolean, around: readonly string[] = []): Promise<void> {
  const holder = await open(first, around)
  expect(holder.said).toEqual({ holders: 1, native: first })
  expect((await open(second, around)).said).toMatchObject(BUSY)
  // Under unshare(1) the holder is a child, and has closed its files before its output ends.
  if (around.includes('--fork')) holder.child.stdin.end()
  else holder.child.kill('SIGKILL')
  await holder.closed
  expect((await open(second, around)).said).toEqual({ holders: 2, native: second })
}

const noFlock = process.platform === 'linux' && findProgram(['flock']) === null ? 'no flock' : ''
describe.skipIf(noFlock !== '')(titleWithSkipReason('a store without the native part', noFlock), () => {
  it('has one holder, until that is killed', () => takeTurns(false, false))

  it('has one holder of four that start at once', async () => {
    const made = await open(false)
    made.child.stdin.end()
    await made.closed
    const said = (await Promise.all([1, 2, 3, 4].map(() => open(false)))).map(one => one.said)
    expect(said.filter(({ code }) => code !== BUSY.code)).toEqual([{ holders: 2, native: false }])
  })
})

const noShim = missing('shim') || noFlock
describe.skipIf(noShim !== '')(
  titleWithSkipReason('a store of processes with and without the native part', noShim),
  () => {
    it('is refused to the one without', () => takeTurns(true, false))
    it('is refused to the one with', () => takeTurns(false, true))
  },
)

const noRoot = missing('namespaces') || noFlock
describe.skipIf(noRoot !== '')(
  titleWithSkipReason('a store without the native part, in namespaces', noRoot),
  () => {
    const after = (command: string): string[] => [
      'unshare',
      '--mount',
      'sh',
      '-ec',
      `${command}; exec "$@"`,
      'sh',
    ]
    const withFlock = (program: string): string[] =>
      after(`for flock in /usr/bin/flock /bin/flock $(command -v flock); do
      [ ! -e $flock ] || mount --bind ${program} $flock; done`)

    it('has one holder, though each has its own network and is process 1', () =>
      takeTurns(false, false, ['unshare', '--net', '--pid', '--fork', '--kill-child', '--mount-proc']))

    it('keeps what it wrote where there is no /proc', () =>
      takeTurns(false, false, after('mount -t tmpfs none /proc')))

    it.each([
      ['/dev/null', 'there is no program flock'],
      ['/bin/true', 'does not keep others out'],
      ['/bin/ls', 'flock failed'],
    ])('is refused if %s stands in the place of flock: %s', async (program, why) => {
      expect((await open(false, withFlock(program))).said).toEqual({
        code: 'ERR_SHIM_MISSING',
        message: expect.stringContaining(why),
        hint: expect.stringContaining('install flock'),
      })
    })
  },
)
