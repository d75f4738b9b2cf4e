/** Programs, files and results of every release, unchanged, on today's build. surface.mjs says how a release is added. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, describe, expect, it } from 'vitest'
import { filesUnder } from '../../scripts/project/source-text.mjs'
import { titled } from '../../src/host/testing/requirements.ts'
import { entryPointExamples } from '../support/entry-points.ts'
import { freePort } from '../support/free-port.ts'
import { describeSurface, missingFrom } from './surface.mjs'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
const HERE = fileURLToPath(new URL('./', import.meta.url))
const MAIN = join(ROOT, 'dist/cli/main.js')
const RELEASES = readdirSync(HERE).filter(name => /^\d/.test(name))
const reason = existsSync(MAIN) ? '' : 'dist is not built'
const LIMIT_MS = 300_000

const run = async (...args: string[]): Promise<string> => {
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT, maxBuffer: 2 ** 26 })
  return stdout
}

/** The programs that need nothing beside them, and a line that each prints when it has done its work. */
const SAID: Readonly<Record<string, RegExp>> = {
  'echo-messages.mjs': /^1000000 bytes echoed, 0 copied$/m,
  'libraries.mjs': /^http2: over one connection$/m,
  'two-nodes.mjs': /^hello, stack \(from 10\.0\.0\.1:7, try \d+\)$/m,
  'web.mjs': /^200: 2000000 bytes, the same$/m,
}

let surface: ReturnType<typeof describeSurface> | undefined

const hasModules = (path: string): boolean => /\bmodules:/.test(readFileSync(path, 'utf8'))

it('both releases are recorded', () => expect(RELEASES).toEqual(['0.1.0', '0.2.0']))

describe.skipIf(reason !== '').each(RELEASES)(titled('release %s', reason), release => {
  const at = (...parts: string[]): string => join(HERE, release, ...parts)
  const yamlFiles = (folder: string): string[] =>
    filesUnder(at('examples'), folder, /\.yaml$/).map(path => at('examples', path))
  const built = join(ROOT, 'build/tests/released', release)
  afterAll(() => rmSync(built, { recursive: true, force: true }))

  it(
    'exports, commands, options, exit codes, keys of files, settings and control port are all there',
    async () => {
      const released = JSON.parse(readFileSync(at('surface.json'), 'utf8'))
      expect(missingFrom(released, await (surface ??= describeSurface(ROOT)))).toEqual([])
    },
    LIMIT_MS,
  )

  it.each(Object.keys(SAID))(
    'the program %s works',
    async name => {
      expect(await run(at('examples/programs', name))).toMatch(SAID[name]!)
    },
    LIMIT_MS,
  )

  it.each([
    ['nodes', 'putnext/node', 'readNodeConfig'],
    ['labs', 'putnext/lab', 'readLab'],
  ])('the files of %s are read', async (folder, entry, read) => {
    const files = yamlFiles(folder).filter(path => !hasModules(path))
    const program = `import('${entry}').then(({ ${read} }) => console.log(process.argv.slice(1).filter(path => ${read}(path).name).length))`
    expect(await run('-e', program, ...files)).toBe(`${files.length}\n`)
  })

  it('lab files pass all checks of "lab up", with their modules', async () => {
    for (const path of [at('examples/labs/pair.yaml'), ...yamlFiles('labs').filter(hasModules)])
      expect(await run(MAIN, 'lab', 'up', '--dry-run', path)).not.toBe('')
  })

  if (existsSync(at('entry-points.md'))) {
    // Those that the manual still has run in test/examples.
    const today = entryPointExamples(join(ROOT, 'docs/reference/entry-points.md')).map(one =>
      JSON.stringify(one),
    )
    it('the examples of the entry points print the same', async () => {
      const examples = entryPointExamples(at('entry-points.md'))
      expect(examples.length).toBeGreaterThan(20)
      for (const { program, output } of examples.filter(one => !today.includes(JSON.stringify(one))))
        expect(await run('--input-type=module', '-e', program)).toBe(output)
    })
  }

  if (existsSync(at('data')))
    it('stores, backups, elections, quorum devices, kept changes and histories open whole', async () => {
      const cwd = mkdtempSync(join(tmpdir(), 'putnext-released-'))
      try {
        await promisify(execFile)('tar', ['xzf', at('data/written.tar.gz'), '--no-same-owner'], { cwd })
        const { stdout } = await promisify(execFile)(process.execPath, [at('data/read.mjs')], { cwd })
        expect(stdout).toBe(readFileSync(at('data/read.txt'), 'utf8'))
      } finally {
        rmSync(cwd, { recursive: true, force: true })
      }
    })

  it.each(readdirSync(at('results')))(
    'the saved result %s can be compared',
    async name => {
      expect(await run(MAIN, 'bench', 'compare', at('results', name), at('results', name))).not.toBe('')
    },
    LIMIT_MS,
  )

  it(
    'generated stubs compile, and call and serve',
    async () => {
      const compiler = join(ROOT, 'node_modules/typescript/bin/tsc')
      await run(compiler, '-p', at('examples/rpc'), '--outDir', built)
      const port = String(await freePort())
      const server = spawn(
        process.execPath,
        [join(built, 'calculator/server.js'), '--kernel', '--port', port],
        { cwd: ROOT },
      )
      try {
        await once(server.stdout, 'data')
        const ask = (...args: string[]) =>
          run(join(built, 'calculator/client.js'), '--kernel', '--port', port, '127.0.0.1', ...args)
        expect(await ask('multiply', '6', '7')).toBe('42\n')
        expect(await ask('divide', '1', '0', '--udp')).toBe('1 divided by nothing\n')
        expect(await ask('accumulate', '40', '--at-most-once')).toBe('40\n')
      } finally {
        await ended(server)
      }
    },
    LIMIT_MS,
  )

  it(
    'programs compile against what rpcgen writes today, which has every name that it wrote then',
    async () => {
      const copy = join(built, 'generated-again')
      cpSync(at('examples/rpc'), copy, { recursive: true })
      const all = readdirSync(copy, { recursive: true, encoding: 'utf8' })
      for (const file of all.filter(path => path.endsWith('-types.ts'))) {
        const folder = join(copy, dirname(file))
        const reexports = readdirSync(folder).map(name => {
          const text = readFileSync(join(folder, name), 'utf8')
          const names = new Set(text.match(/(?<=^export \w+ )\w+/gm))
          return `export type { ${[...names].join(', ')} } from './${name}'\n`
        })
        rmSync(folder, { recursive: true })
        await run(MAIN, 'rpcgen', join(folder, '..', `${basename(file, '-types.ts')}.x`), '-o', folder)
        writeFileSync(join(folder, 'released-names.ts'), reexports.join(''))
      }
      expect(existsSync(join(copy, 'calculator/generated/released-names.ts'))).toBe(true)
      await run(join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', copy, '--noEmit')
    },
    LIMIT_MS,
  )
})

async function ended(child: ChildProcess): Promise<void> {
  const exit = once(child, 'exit')
  child.kill('SIGTERM')
  await exit
}
