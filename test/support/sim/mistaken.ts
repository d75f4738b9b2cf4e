/** Loads a script, and all that it runs, with a mistake put into one file. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { rolldown } from 'rolldown'
import { it } from 'vitest'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { releaseOnly } from '../run-size.ts'

export interface Mistake {
  /** What somebody might have forgotten, or thought. */
  readonly name: string
  /** From the root on. */
  readonly file: string
  /** Stands there once. */
  readonly right: string
  readonly wrong: string
}

/** Registers a case for each mistake. A release check plants all of them, any other run every fourth. */
export function itFindsEach<T extends Mistake>(
  mistakes: readonly T[],
  find: (mistake: T) => Promise<void>,
): void {
  for (const [at, mistake] of mistakes.entries()) {
    const reason = at % 4 === 0 ? '' : releaseOnly()
    it.skipIf(reason !== '')(titleWithSkipReason(mistake.name, reason), () => find(mistake))
  }
}

const ROOT = fileURLToPath(new URL('../../../', import.meta.url))

/**
 * @param script - from the root on
 * @returns what it exports
 * @throws Error if the file does not have the right text exactly once
 */
export async function withMistake<T>(mistake: Mistake, script: string): Promise<T> {
  const { file, name, right, wrong } = mistake
  let count = 0
  const plant = (code: string): string => {
    count = code.split(right).length - 1
    return code.replace(right, () => wrong)
  }
  const code = await bundleOf(script, [{ file, edit: plant }])
  if (count !== 1) throw new Error(`${file} has ${count} times what "${name}" replaces: ${right}`)
  return load(code)
}

export interface SourceEdit {
  /** From the root on. */
  readonly file: string
  edit(code: string): string
}

/** Loads a script with several files changed. @returns what it exports */
export const withEdits = async <T>(edits: readonly SourceEdit[], script: string): Promise<T> =>
  load(await bundleOf(script, edits))

async function bundleOf(script: string, edits: readonly SourceEdit[]): Promise<string> {
  const bundle = await rolldown({
    input: join(ROOT, script),
    platform: 'node',
    treeshake: false,
    transform: { target: 'es2023' },
    external: [/^node:/, /^@peculiar\//, 'valibot', 'vitest', 'yaml'],
    plugins: edits.map(({ file, edit }) => ({
      name: 'edit',
      transform: { filter: { id: `**/${file}` }, handler: (code: string) => edit(code) },
    })),
    onLog: () => {},
  })
  const { output } = await bundle.generate({ codeSplitting: false, minify: false, comments: false })
  await bundle.close()
  return output[0].code
}

async function load<T>(code: string): Promise<T> {
  // Packages are found from here.
  mkdirSync(join(ROOT, 'build'), { recursive: true })
  const folder = mkdtempSync(join(ROOT, 'build/mistake-'))
  try {
    const file = join(folder, 'script.mjs')
    writeFileSync(file, code)
    return await import(/* @vite-ignore */ pathToFileURL(file).href)
  } finally {
    rmSync(folder, { recursive: true })
  }
}
