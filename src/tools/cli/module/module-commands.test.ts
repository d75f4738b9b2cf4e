// @module-tag heavy
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { isBuiltInName } from './built-in-names.ts'
import { labTemplate } from './lab-template.ts'

// A module of a user's own imports the package as it is installed, so these tests need the compiled one.
const MAIN = fileURLToPath(new URL('../../../../dist/cli/main.js', import.meta.url))
const compiled = existsSync(MAIN)
const why = compiled ? '' : ' [skipped: dist is not built]'

let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-module-'))
})

afterEach(() => rmSync(directory, { recursive: true }))

function putnext(...words: string[]): { code: number | null; stdout: string; stderr: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...words], {
    cwd: directory,
    encoding: 'utf8',
  })
  return { code: status, stdout, stderr }
}

describe.skipIf(!compiled)(`cli/module${why}`, () => {
  it('new: writes a module whose test passes, and that keeps every rule', () => {
    const made = putnext('module', 'new', 'hop')
    expect(made).toMatchObject({
      code: 0,
      stdout:
        'hop/hop.mjs\nhop/hop.test.mjs\nhop/package.json\nhop/README.md\nhop/lab.yaml\nhop/traffic.mjs\n',
    })
    const test = spawnSync(process.execPath, ['--test', '--test-reporter=tap'], {
      cwd: join(directory, 'hop'),
      encoding: 'utf8',
    })
    expect(test.stdout).toMatch(/^# fail 0$/m)
    expect(test.stdout).toContain('drops every third packet on its way up')
    const checked = putnext('module', 'check', 'hop/hop.mjs')
    expect(checked.code).toBe(0)
    expect(checked.stdout).toMatch(/all \d+ rules kept\n$/)
    expect(made.stderr).not.toContain('warning')
    expect(readFileSync(join(directory, 'hop/hop.test.mjs'), 'utf8')).toContain("from './hop.mjs'")

    const file = join(directory, 'hop/hop.mjs')
    const dropping = readFileSync(file, 'utf8').replace('EVERY = 0', 'EVERY = 3')
    writeFileSync(file, dropping)
    expect(putnext('module', 'check', file).code).toBe(0)
    writeFileSync(file, dropping.replace('  freemsg(mp)\n', ''))
    expect(putnext('module', 'check', file).stdout).toMatch(
      /hop.mjs:\d+: the module neither passes on nor frees/,
    )
  })

  it('new: accepts the kind plain, in both languages', () => {
    const written = (folder: string, ...words: string[]): string[] => {
      const { code, stdout, stderr } = putnext('module', 'new', 'hop', folder, ...words)
      expect(code, stderr).toBe(0)
      const [file] = stdout.split('\n')
      return [basename(file!), readFileSync(join(directory, file!), 'utf8'), stderr.replaceAll(folder, '')]
    }
    expect(written('dir1', '--kind', 'plain')).toEqual(written('dir2', '--language', 'ts'))
    expect(written('dir3', '--kind', 'plain', '--language', 'js')).toEqual(written('dir4'))
  })

  it("new: warns of a name that is built in for the module's kind", () => {
    expect(putnext('module', 'new', 'loop')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('warning: "loop" is built in'),
    })
    const kinds = ['plain', 'queue', 'congestion']
    const takenFor = (name: string): string[] => kinds.filter(kind => isBuiltInName(FEATURES, name, kind))
    expect(['impair', 'fq_codel', 'cubic', 'hop'].map(takenFor)).toEqual([
      ['plain'],
      ['queue'],
      ['congestion'],
      [],
    ])
  })

  it("new: leaves a folder's own lab alone, and replaces only an unedited one if it is forced", () => {
    const read = (file: string): string => readFileSync(join(directory, file), 'utf8')
    const force = (...words: string[]): string => putnext('module', 'new', ...words, '.', '--force').stderr
    writeFileSync(join(directory, 'lab.yaml'), 'mine')
    const made = putnext('module', 'new', 'hop', '.')
    expect(made).toMatchObject({ code: 0, stderr: expect.stringContaining('no lab was written') })
    expect(force('hop')).toContain('has lab.yaml already; --force keeps')
    expect(read('lab.yaml')).toBe('mine')

    for (const [file, text] of Object.entries(labTemplate('my-sr', 'transport', 'my-sr.ts')))
      writeFileSync(join(directory, file), text)
    expect(force('hop')).toContain('next: putnext view lab.yaml')
    expect(read('lab.yaml')).toContain('./hop.mjs')

    const edited = read('traffic.mjs').replace('50', '5')
    writeFileSync(join(directory, 'traffic.mjs'), edited)
    expect(force('other')).toContain('has traffic.mjs already')
    expect(read('traffic.mjs')).toBe(edited)
    expect(read('lab.yaml')).toContain('./hop.mjs')
  })

  it('new and check: a state machine passes, and a mistake in it is named with a seed that repeats it', () => {
    expect(putnext('module', 'new', 'shop', '--kind', 'state-machine').code).toBe(0)
    expect(putnext('module', 'check', 'shop/shop.ts', '--seed', '3').stdout).toMatch(
      /1 seed\n.*all 11 rules kept/s,
    )
    const text = readFileSync(join(directory, 'shop/shop.ts'), 'utf8').replace('= nowMs', '= Date.now()')
    writeFileSync(join(directory, 'shop/bad.ts'), text)
    const { code, stdout } = putnext('module', 'check', 'shop/bad.ts', '--seeds', '5-9', '--json')
    expect(code).toBe(3)
    const line = text.split('\n').findIndex(one => one.includes('Date.now()')) + 1
    expect(JSON.parse(stdout).result.results[0]).toMatchObject({
      ok: false,
      seed: 5,
      hint: expect.stringContaining('putnext module check shop/bad.ts --seed 5'),
      cause: {
        text: expect.stringContaining('buy calls Date.now()'),
        place: expect.stringContaining(`bad.ts:${line}`),
      },
    })
    expect(putnext('module', 'check', 'shop/bad.ts', '--port', '80').stderr).toContain('only for modules')
  })

  it("check: warns of the host's clock and a late 'use shared', and does not ask for options if a default is wrong", () => {
    writeFileSync(
      join(directory, 'rate.mjs'),
      `import { definePacketModule } from 'putnext/packet'
      'use shared'
      export default definePacketModule({ name: 'rate', open: o => o.integer('n', 1, 9, 0), up: () => Date.now() })`,
    )
    const { stdout, stderr } = putnext('module', 'check', 'rate.mjs')
    expect(stderr).toMatch(/"up" uses Date.now\(\).*use packet.nowMs/s)
    expect(stderr).toContain("rate.mjs:2: 'use shared' has no effect")
    expect(stdout).toContain('its default in the code')
    expect(stdout).not.toContain('--options')
  })

  it('check: ends a module that loops, and names the rule', () => {
    writeFileSync(
      join(directory, 'loop.mjs'),
      `const side = { put() { for (;;) try { for (;;); } catch {} } }
      export const loop = { name: 'loop', hiwat: 2, lowat: 1, open: () => ({}), close() {}, read: side, write: side }`,
    )
    const { code, stdout } = putnext('module', 'check', 'loop.mjs', '--timeout', '200ms')
    expect(stdout).toMatch(/FAIL ordinary messages arrive once and in order\n +it does not end within 0.2 s/)
    expect(code).toBe(3)
  })

  it.each([
    ['for (;;);', 'its import does not end within 3 s'],
    ['await new Promise(() => {})', 'its import waits for ever'],
  ])('check: ends a file whose import runs "%s"', (text, problem) => {
    writeFileSync(join(directory, 'stuck.mjs'), text)
    const { code, stderr } = putnext('module', 'check', 'stuck.mjs', '--timeout', '200ms')
    expect(stderr).toContain('the module file stuck.mjs does not load')
    // A busy machine may reach the time limit first.
    expect(stderr).toMatch(new RegExp(`${problem}|within 3 s`))
    expect(code).toBe(78)
  })

  it('new: npm can install other packages beside it, though no registry has Putnext', () => {
    const made = (): Record<string, unknown> =>
      JSON.parse(readFileSync(join(directory, 'hop/package.json'), 'utf8')) as Record<string, unknown>
    putnext('module', 'new', 'hop')
    const place = (made()['devDependencies'] as { putnext: string }).putnext
    expect(existsSync(join(place.replace(/^file:/, ''), 'package.json'))).toBe(true)
    // A project that has the package.
    mkdirSync(join(directory, 'node_modules/putnext'), { recursive: true })
    writeFileSync(join(directory, 'node_modules/putnext/package.json'), '{}')
    putnext('module', 'new', 'hop', '--force')
    expect(made()).not.toHaveProperty('devDependencies')
    expect(made()).toMatchObject({ peerDependenciesMeta: { putnext: { optional: true } } })
  })

  it('new: its package works where it is installed, by its name, also without Putnext beside it', () => {
    putnext('module', 'new', 'hop')
    const npm = (cwd: string, ...words: string[]): void => {
      const output = spawnSync('npm', [...words, '--offline', '--no-audit', '--no-fund', '--silent'], {
        cwd: join(directory, cwd),
        encoding: 'utf8',
      })
      expect(output).toMatchObject({ status: 0, stderr: '' })
    }
    npm('hop', 'pack')
    mkdirSync(join(directory, 'other'))
    writeFileSync(join(directory, 'other/package.json'), '{}')
    npm('other', 'install', '../hop/hop-0.1.0.tgz')
    expect(existsSync(join(directory, 'other/node_modules/hop/hop.mjs'))).toBe(true)
    // This project has no Putnext: the module gets that of the command.
    const checked = spawnSync(process.execPath, [MAIN, 'module', 'check', 'hop'], {
      cwd: join(directory, 'other'),
      encoding: 'utf8',
    })
    expect(checked.stdout).toMatch(/all \d+ rules kept\n$/)
  })

  it('check: a module that changes packages and holds them back says so', () => {
    const text = (compliance: string): string => `
import { M_DATA, putnext, unshare } from 'putnext/streams'
const put = (q, mp) => {
  if (mp.type !== M_DATA) return putnext(q, mp)
  mp = unshare(mp)
  if (mp === null) return
  for (let i = mp.rptr; i < mp.wptr; i++) mp.dblk.bytes[i] ^= 7
  putnext(q, mp)
}
export const seal = { name: 'seal', hiwat: 1, lowat: 0, open: () => ({}), close: () => {}, read: { put }, write: { put } }
export const compliance = ${compliance}
`
    const check = (compliance: string) => {
      writeFileSync(join(directory, 'hop/seal.mjs'), text(compliance))
      return putnext('module', 'check', 'hop/seal.mjs')
    }
    putnext('module', 'new', 'hop')
    const { stdout } = check('{}')
    expect(stdout).toContain('is another than was sent')
    expect(stdout.match(/add: export const compliance = \{ transparent: false \}/g)).toHaveLength(1)
    expect(check('{ transparent: false }')).toMatchObject({ code: 0 })
    expect(check('{ transparant: false }').stderr).toContain('did you mean "transparent"?')
  })

  it('check: a module that delays is told of patience, and needs no more than its delay', () => {
    putnext('module', 'new', 'hop')
    const check = (compliance: string) => {
      const text = `import { impairModule } from 'putnext/driver'
export const slow = impairModule
export const compliance = { open: { delay: '50ms', limit: 2_000 }, ${compliance} }
`
      writeFileSync(join(directory, 'hop/slow.mjs'), text)
      return putnext('module', 'check', 'hop/slow.mjs')
    }
    const { stdout } = check('')
    expect(stdout.match(/export const compliance = .*/g)).toEqual([
      'export const compliance = { patience: 50_000 }',
    ])
    expect(check('patience: 50_000')).toMatchObject({ code: 0 })
  })

  it('new: a name with dashes, a directory of its own, and no overwriting', () => {
    expect(putnext('module', 'new', 'my-first-hop', 'there').code).toBe(0)
    expect(readFileSync(join(directory, 'there/my-first-hop.mjs'), 'utf8')).toContain(
      'export const myFirstHop = {',
    )
    const again = putnext('module', 'new', 'my-first-hop', 'there')
    expect(again.code).toBe(1)
    expect(again.stderr).toContain('--force')
    expect(putnext('module', 'new', 'my-first-hop', 'there', '--force').code).toBe(0)
    expect(putnext('module', 'new', 'Hop').code).toBe(2)
  })

  it('check: a module that breaks a rule ends with 3, and says which', () => {
    expect(putnext('module', 'new', 'hop').code).toBe(0)
    const file = join(directory, 'hop/hop.mjs')
    const text = readFileSync(file, 'utf8')
    // It forgets to free what it drops, and it drops what it does not know.
    writeFileSync(
      file,
      text.replace(
        '  if (mp.type === M_DATA) q.state.counters.down++\n',
        '  if (mp.type !== M_DATA) return\n',
      ),
    )
    const output = putnext('module', 'check', 'hop/hop.mjs', '--json')
    expect(output.code).toBe(3)
    const { result } = JSON.parse(output.stdout) as {
      result: { broken: number; results: { ok: boolean; problem: string }[] }
    }
    expect(result.broken).toBeGreaterThan(0)
    expect(result.results.filter(({ ok }) => !ok).every(({ problem }) => problem !== '')).toBe(true)
  })

  it('check: begins with the cause, and only counts the rules that it breaks', () => {
    writeFileSync(
      join(directory, 'wrong.mjs'),
      `import { freemsg, putnext, putq } from 'putnext/streams'
const make = (name, put) =>
  ({ name, hiwat: 2, lowat: 1, open: () => ({}), close() {}, read: { put: putnext }, write: { put } })
export const a = make('twice', (q, mp) => { freemsg(mp); putnext(q, mp) })
export const b = make('stuck', (q, mp) => putq(q, mp))
async function writePut(q, mp) { await null; throw new Error('late') }
export const c = make('late', writePut)
export const d = { ...a, name: 'shut', open: (q, options) => options.rate }
export const e = { ...a, close: undefined }`,
    )
    const { code, stdout, stderr } = putnext('module', 'check', 'wrong.mjs')
    const counted = ' +this breaks the rule "ordinary messages arrive once and in order", and \\d+ more rules'
    const lines = [
      ['twice:', '  FAIL /\\S+/wrong.mjs:4: putnext: the message has been freed.*', counted],
      ['stuck:', '  FAIL /\\S+/wrong.mjs:5: the module queues messages with putq.*', counted],
      ['late:', '  FAIL /\\S+/wrong.mjs:6: "put" returned a Promise.*', counted],
      [
        'shut:',
        '  FAIL /\\S+/wrong.mjs:8: "open" threw: TypeError.*',
        ' +if the module needs options.*',
        counted,
      ],
    ]
    expect(stdout).toMatch(new RegExp(`^${lines.flat().join('\n')}\n\\d+ of \\d+ rules broken\n$`))
    expect(stderr).toMatch(/^.*not checked: the export "e" lacks the function "close".*\n$/)
    expect(code).toBe(3)
  })

  it.each([
    ['{ "type": "commonjs" }', 'ts'],
    ['{}', 'js'],
  ])('check: files with "import" load in a project with the package.json %s', (manifest, ending) => {
    const files = {
      'package.json': manifest,
      'old.js': 'exports.hiwat = 2',
      'new.js': 'export const lowat = 1',
      'name.ts': "export const name: string = 'mine'",
      [`mine.${ending}`]: `import { putnext as put } from 'putnext/streams'
import { hiwat } from './old.js'
import { lowat } from './new.js'
${ending === 'ts' ? "import { name } from './name.ts'" : "const name = 'mine'"}
export default { name, hiwat, lowat, open() {}, read: { put }, write: { put } }`,
    }
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text)
    // The missing member shows that all files have loaded, and spares the suite's time.
    const { code, stderr } = putnext('module', 'check', `mine.${ending}`)
    expect(stderr).toMatch(/^.*: the export "default" lacks the function "close"; add, .*\n$/)
    expect(code).toBe(78)
  })

  it('check: in a CommonJS project, an error has the right line or the remedy', () => {
    writeFileSync(join(directory, 'package.json'), '{ "type": "commonjs" }')
    writeFileSync(join(directory, 'bad.js'), 'export const one = 1\nconst = 2\n')
    writeFileSync(join(directory, 'outer.mjs'), "import './bad.js'")
    expect(putnext('module', 'check', 'bad.js').stderr).toContain('bad.js:2 does not load')
    expect(putnext('module', 'check', 'outer.mjs').stderr).toContain('npm pkg set type=module')
  })

  it('check: what cannot be parsed, and what throws, with file and line', () => {
    const [bad, throws] = [join(directory, 'bad.mjs'), join(directory, 'throws.mjs')]
    writeFileSync(bad, 'export const one = 1\nexport const two = {\n  x: 1,,\n}\n')
    writeFileSync(throws, '// first\nthrow new RangeError("too far")\n')
    const output = putnext('module', 'check', 'bad.mjs')
    expect(output.code).toBe(78)
    expect(output.stderr).toContain("bad.mjs:3 does not load: Unexpected token ','")
    expect(putnext('module', 'check', 'throws.mjs').stderr).toContain('throws.mjs:2 does not load: too far')
  })

  it('check: modules in TypeScript, with the line of a mistake', () => {
    expect(putnext('module', 'new', 'hop').code).toBe(0)
    const text = readFileSync(join(directory, 'hop/hop.mjs'), 'utf8')
    const typed = text
      .replace('export const hop = {', 'export const hop: ModuleInfo<any> = {')
      .replace('function everyOf(options)', 'function everyOf(options: any): number')
    const write = (more: string): void =>
      writeFileSync(
        join(directory, 'hop/hop.ts'),
        `import type { ModuleInfo } from 'putnext/streams'\nimport { one } from './one.ts'\n${more}\n${typed}`,
      )
    writeFileSync(join(directory, 'hop/one.ts'), 'interface One {}\nexport const one: One = 1\n')
    write('')
    const checked = putnext('module', 'check', 'hop/hop.ts')
    expect(checked.stderr).toBe('')
    expect(checked.stdout).toMatch(/all \d+ rules kept\n$/)
    write('let wrong: = 1')
    expect(putnext('module', 'check', 'hop/hop.ts').stderr).toContain('hop.ts:3 does not load: ')
    write('interface Gone {\n}\nthrow new RangeError("too far")')
    expect(putnext('module', 'check', 'hop/hop.ts').stderr).toContain('hop.ts:5 does not load: too far')
  })

  it('check: a package with TypeScript is refused', () => {
    mkdirSync(join(directory, 'node_modules/hop'), { recursive: true })
    writeFileSync(join(directory, 'node_modules/hop/package.json'), '{"exports": "./hop.ts"}')
    writeFileSync(join(directory, 'node_modules/hop/hop.ts'), '')
    const output = putnext('module', 'check', 'hop')
    expect(output.code).toBe(1)
    expect(output.stderr).toContain('compile it with tsc before you publish it')
  })

  it('check: what is no module is told apart', () => {
    expect(putnext('module', 'check', 'none.mjs').code).toBe(1)
    writeFileSync(join(directory, 'none.mjs'), 'export const none = {}')
    expect(putnext('module', 'check', 'none.mjs')).toMatchObject({ code: 78 })
    writeFileSync(join(directory, 'broken.mjs'), 'export const = {')
    expect(putnext('module', 'check', 'broken.mjs').stderr).toContain('does not load')
  })
})
