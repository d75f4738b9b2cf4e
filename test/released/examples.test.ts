// @module-tag heavy
/** The programs of the last release, and the node and lab files of every release, work unchanged. */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { transformSync } from 'esbuild'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { filesUnder } from '../../scripts/project/check/source-text.mjs'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { currentExamples, type EntryPointExample, entryPointExamples } from '../support/entry-points.ts'
import { copyExamples, HERE, LAST, storedFiles, unpack, VERSIONS } from './files.mjs'
import { MAIN, NOT_BUILT, ROOT, run, scratchFolder } from './today.ts'

/** The programs that need nothing beside them, and a line that each prints when it has done its work. */
const SAID: Readonly<Record<string, RegExp>> = {
  'echo-messages.mjs': /^1000000 bytes echoed, 0 copied$/m,
  'libraries.mjs': /^http2: over one connection$/m,
  'two-nodes.mjs': /^hello, stack \(from 10\.0\.0\.1:7, try \d+\)$/m,
  'web.mjs': /^200: 2000000 bytes, the same$/m,
}

/** Takes the changelog's step for a store that other hosts call. */
const upgraded = (program: string): string =>
  program.replace(
    'name, links, services }), { wires })',
    "name, links, from: ['10.0.0.0/24'], services }), { wires })",
  )

/** Each release has its examples together here, since a file may name another that an earlier release stores. */
const WHOLE = scratchFolder('examples')
const OF_LAST = join(WHOLE, VERSIONS.at(-1)!)

const textOf = (path: string): string => readFileSync(join(HERE, path), 'utf8')
/** Without comments and layout. */
const codeOf = (text: string): string => transformSync(text, { loader: 'ts', minifyWhitespace: true }).code
const isLab = (path: string): boolean => /^nodes:/m.test(textOf(path))
const namesCode = (path: string): boolean => /\b(?:modules|own|app):/.test(textOf(path))
const FILES = storedFiles('examples', /\.yaml$/)
/** This lab shows that a module is refused if it was changed after signing. */
const ALTERED = FILES.filter(path => basename(path) === '6-signed-module.yaml')
const WITH_CODE = FILES.filter(path => namesCode(path) && !ALTERED.includes(path))
/** With the templates of "module new --kind". A lab loads each cipher.mjs, and formats.test.ts loads arm.ts. */
const MODULES = filesUnder(LAST, 'examples/modules', /(?<!\bcipher|\barm|\.spec)\.(ts|mjs)$/)

/** labs/switch.yaml names two installed packages: one that "module new" wrote, and one with the example cipher. */
async function installModules(): Promise<void> {
  const packages = join(WHOLE, 'node_modules')
  cpSync(join(LAST, 'examples/modules/cipher.mjs'), join(packages, 'cipher/cipher.mjs'))
  writeFileSync(join(packages, 'cipher/package.json'), '{ "name": "cipher", "exports": "./cipher.mjs" }')
  await unpack(join(HERE, '0.3.0/data/modules/written.tar.gz'), packages)
}

describe.skipIf(NOT_BUILT !== '')(titleWithSkipReason('released examples', NOT_BUILT), () => {
  beforeAll(async () => {
    for (const version of VERSIONS) copyExamples(version, join(WHOLE, version, 'examples'))
    await installModules()
  })
  afterAll(() => rmSync(WHOLE, { recursive: true, force: true }))

  it.each(Object.entries(SAID))('%s works', async (name, line) => {
    expect(await run(join(OF_LAST, 'examples/programs', name))).toMatch(line)
  })

  it.each([
    ['node', 'readNodeConfig', false],
    ['lab', 'readLab', true],
  ])('%s files are read', async (entry, read, areLabs) => {
    const files = FILES.filter(path => isLab(path) === areLabs && !namesCode(path))
    const program = `import { ${read} } from 'putnext/${entry}'
      console.log(process.argv.slice(1).filter(path => ${read}(path).name).length)`
    expect(files).not.toEqual([])
    const paths = files.map(path => join(WHOLE, path))
    expect(await run('--input-type=module', '-e', program, ...paths)).toBe(`${files.length}\n`)
  })

  it.each(WITH_CODE)('%s passes all checks of a start', async path => {
    const command = isLab(path) ? ['lab', 'up'] : ['node', 'run']
    const answer = await run(MAIN, ...command, '--dry-run', '--json', join(WHOLE, path))
    expect(JSON.parse(answer)).toMatchObject({ ok: true })
  })

  it.each(ALTERED)('%s is refused for its altered module', async path => {
    await expect(run(MAIN, 'lab', 'up', '--dry-run', join(WHOLE, path))).rejects.toThrow(
      /size-guard\.mjs was changed after signing/,
    )
  })

  it('the modules that the manual no longer has keep the rules', async () => {
    // The tests of the manual check those that it still has.
    for (const path of MODULES) {
      const today = join(ROOT, 'docs', path)
      if (existsSync(today) && codeOf(readFileSync(today, 'utf8')) === codeOf(textOf(`last/${path}`)))
        continue
      // The serial line is a new pseudo-terminal.
      const options = basename(path) === 'slip.ts' ? ['--options', '{"device":"/dev/ptmx"}'] : []
      const answer = await run(
        MAIN,
        'module',
        'check',
        '--timeout',
        '2m',
        '--json',
        ...options,
        join(OF_LAST, path),
      )
      expect(JSON.parse(answer), path).toMatchObject({ ok: true })
    }
  })

  it('a lab of namespaces passes all checks of "lab up"', async () => {
    expect(await run(MAIN, 'lab', 'up', '--dry-run', join(WHOLE, '0.1.0/examples/labs/pair.yaml'))).not.toBe(
      '',
    )
  })

  it('the examples of the entry points print the same', async () => {
    const keyOf = ({ program, output }: EntryPointExample): string =>
      JSON.stringify([codeOf(program), output])
    const released = entryPointExamples(join(LAST, 'entry-points.md')).map(one => ({
      ...one,
      program: upgraded(one.program),
    }))
    expect(released.length).toBeGreaterThan(20)
    // Those that the manual still has run in test/examples.
    const examples = new Map(released.map(one => [keyOf(one), one]))
    for (const one of currentExamples()) examples.delete(keyOf(one))
    for (const { name, program, output } of examples.values())
      expect(await run('--input-type=module', '-e', program), name).toBe(output)
  })
})
