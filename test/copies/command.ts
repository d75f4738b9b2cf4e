/** Runs `putnext copies` as a user does, in a folder of its own. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import type { CopyProfile } from '../../src/tools/copies/profile.ts'
import { ROOT } from '../project/tree.ts'

export const NODE = process.execPath

type Files = Readonly<Record<string, string>>

interface CopiesRun {
  readonly child: ChildProcessWithoutNullStreams
  readonly folder: string
  /** The output so far. */
  readonly printed: { stdout: string; stderr: string }
  readonly ended: Promise<{ code: number | null; signal: string | null; stdout: string; stderr: string }>
}

export function startCopies(words: readonly string[], files: Files = {}): CopiesRun {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'putnext-profile (a)-')))
  mkdirSync(join(folder, 'node_modules'))
  symlinkSync(ROOT, join(folder, 'node_modules/putnext'))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  const env = { PATH: process.env['PATH'], PUTNEXT_STATE_DIR: join(folder, 'state') }
  const child = spawn(NODE, [join(ROOT, 'dist/cli/main.js'), 'copies', ...words], {
    cwd: folder,
    env,
    detached: true,
  })
  onTestFinished(() => {
    child.kill('SIGKILL')
    rmSync(folder, { recursive: true })
  })
  const printed = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', text => (printed[name] += text))
  return {
    child,
    folder,
    printed,
    ended: once(child, 'close').then(([code, signal]) => ({ code, signal, ...printed })),
  }
}

/** Paths in the result are relative to the folder. */
export async function profile(words: readonly string[], files: Files = {}): Promise<CopyProfile> {
  const { folder, ended } = startCopies(['--json', ...words], files)
  const { code, stdout, stderr } = await ended
  expect(code, stderr + stdout).toBe(0)
  return JSON.parse(stdout.replaceAll(`${folder}/`, '')).result
}
