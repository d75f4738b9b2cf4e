// @module-tag heavy
/** `upgrade pack`, and packages of npm and minisign. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { formatPublicKey } from '../../../../distributed/trust/signatures/minisign.ts'
import { formatSecretKey, newSigningKey } from '../../../../distributed/trust/signatures/secret-key.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import { PACKAGE_ROOT } from '../../../../stack/host/package-path.ts'
import { titleWithSkipReason } from '../../../../stack/host/testing/requirements.ts'
import { PackedFiles } from '../../pack/pack-files.ts'
import { readArchive } from '../../service/package/archive.ts'
import { readRelease } from '../../service/package/release.ts'

const MAIN = `${PACKAGE_ROOT}dist/cli/main.js`
const why = existsSync(MAIN) ? '' : 'dist is not built'
const folder = mkdtempSync(join(tmpdir(), 'putnext-pack-'))
const key = newSigningKey()

function write(files: Record<string, string | object>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), typeof content === 'string' ? content : JSON.stringify(content))
  }
}

/** @param first - arguments before those of `line`, which may contain spaces */
function tool(program: string, line: string, ...first: string[]) {
  return spawnSync(program, [...first, ...line.split(' ')], { cwd: folder, encoding: 'utf8' })
}

/** The check imports in a thread, which needs the built program. */
const pack = (line: string) => tool(process.execPath, `upgrade pack ${line} --key a.key`, MAIN)
const lacksMinisign = tool('minisign', '-v').error ? 'no minisign' : ''

async function read(name: string) {
  const archive = readFileSync(join(folder, name))
  const release = await readRelease(archive, readFileSync(join(folder, `${name}.minisig`), 'utf8'), [key])
  return { ...release, files: [...(await readArchive(archive)).files.keys()].sort() }
}

const dependency = (path: string, version: string, dependencies = {}, code = '') => ({
  // npm and Node.js accept a byte order mark.
  [`${path}/package.json`]: `\uFEFF${JSON.stringify({ version, dependencies })}\r\n`,
  [`${path}/index.js`]: `${code}; exports.version = '${version}'`,
  [`${path}/index.d.ts`]: '',
})

write({
  'a.key': formatSecretKey(key, null),
  'a.pub': formatPublicKey(key),
  'web/package.json': {
    ...{ name: '@me/web', version: '1.0.0', main: 'web.mjs', files: ['lib/*.mjs'] },
    ...{ dependencies: { a: '1', b: '1', putnext: '*' }, devDependencies: { c: '1' } },
  },
  'web/web.mjs': `import a from 'a'; import b from 'b'; import './lib/part.mjs'; import 'putnext/net'
    if (a.inner !== '2' || b.version !== '1') throw new Error('wrong dependency')
    export default { start() {} }`,
  'web/lib/part.mjs': '',
  'web/secrets.json': '{}',
  ...dependency('web/node_modules/a', '1', { b: '2' }, "exports.inner = require('b').version"),
  ...dependency('web/node_modules/a/node_modules/b', '2'),
  ...dependency('web/node_modules/b', '1'),
  ...dependency('web/node_modules/c', '1'),
})
afterAll(() => rmSync(folder, { recursive: true }))

const FILES = [
  'lib/part.mjs',
  ...['a', 'a/node_modules/b', 'b'].flatMap(name => [
    `node_modules/${name}/index.js`,
    `node_modules/${name}/package.json`,
  ]),
  'package.json',
  'web.mjs',
].sort()

describe.skipIf(why !== '')(titleWithSkipReason('upgrade pack', why), () => {
  it('packs the files of a service that run, with its dependencies', async () => {
    expect(pack('web')).toMatchObject({ status: 0, stdout: expect.stringContaining('check: loads') })
    expect(await read('me-web-1.0.0.tgz')).toMatchObject({ kind: 'service', name: '@me/web', files: FILES })
  })

  it.skipIf(lacksMinisign !== '')(
    titleWithSkipReason('writes a signature that minisign accepts', lacksMinisign),
    () => {
      expect(pack('web/web.mjs --version 3').status).toBe(0)
      expect(tool('minisign', '-V -p a.pub -m web-3.tgz').status).toBe(0)
    },
  )

  it('packs a single file with its imports', async () => {
    expect(pack('web/web.mjs --version 2').status).toBe(0)
    expect(await read('web-2.tgz')).toMatchObject({ name: 'web', version: '2', files: FILES })
  })

  it('packs a module only if it keeps the rules', async () => {
    expect(tool(process.execPath, 'module new hop', MAIN).status).toBe(0)
    expect(pack('hop/hop.mjs --version 1').status).toBe(0)
    expect((await read('hop-1.tgz')).kind).toBe('module')
    const side = '{ put() {} }'
    write({
      'sink.mjs': `export const sink = { name: 'sink', hiwat: 2, lowat: 1, open: () => ({}), close() {}, read: ${side}, write: ${side} }`,
    })
    expect([pack('sink.mjs --version 1').status, existsSync(join(folder, 'sink-1.tgz'))]).toEqual([3, false])
  })

  it.each([
    ['gone', 'there is no file or folder'],
    ['web/web.mjs', 'a single file has no version'],
    ['web/secrets.json', 'is not JavaScript'],
    ['web/lib', 'cannot read'],
    ['web --version latest', 'invalid version'],
    ['web --name Web', 'invalid name'],
  ])('refuses %s', async (words, message) => {
    const line = `upgrade pack ${folder}/${words} --no-check --key ${folder}/a.key`
    const { code, stderr } = await runLine({ commands: COMMANDS, groups: GROUPS }, line)
    expect([code === 0, stderr]).toEqual([false, expect.stringContaining(message)])
  })
})

describe('the files of a folder', () => {
  const SOURCES =
    'index.js lib/a.js lib/b.cjs lib/c.mjs lib/deep/d.json lib/deep/e.secret.json f.secret.json g.js'
  const source = (name: string, fields: object, more = {}): void =>
    write({
      ...Object.fromEntries(SOURCES.split(' ').map(path => [`${name}/${path}`, '{}'])),
      [`${name}/package.json`]: { name: name.split('/').at(-1), version: '1.0.0', ...fields },
      ...more,
    })
  async function packed(name: string): Promise<string[]> {
    const all = new PackedFiles()
    await all.addProject(join(folder, name), 'index.js')
    return [...all.files.keys()].sort()
  }

  it('are those that npm packs', async () => {
    write({ 'all/package.json': { workspaces: ['*'] }, 'all/.gitignore': 'g.js' })
    source('all/a', { files: ['index.js', 'lib/**/*.{js,json}', '!*.secret.json'] })
    source('all/b', { files: ['index.js', 'lib/?.[cm]js'], bin: 'g.js' })
    source('all/c', { files: ['*.js', 'lib'] }, { 'all/c/lib/.npmignore': 'deep' })
    source('all/d', {}, { 'all/d/.gitignore': '*.secret.json' })
    source('all/e', {}, { 'all/e/.gitignore': 'lib', 'all/e/.npmignore': '/f.*' })
    const { stdout } = tool('npm', 'pack --prefix all --workspaces --dry-run --json --offline')
    const packs = Object.values<{ name: string; files: { path: string }[] }>(JSON.parse(stdout))
    expect(packs).toHaveLength(5)
    for (const { name, files } of packs)
      expect(await packed(`all/${name}`), name).toEqual(files.map(({ path }) => path).sort())
  })

  it('lack the secrets of a linked dependency', async () => {
    source('linked', { files: ['index.js'] })
    write({ 'user/package.json': { dependencies: { linked: '1' } }, 'user/node_modules/.keep': '' })
    symlinkSync('../../linked', join(folder, 'user/node_modules/linked'))
    expect(await packed('user')).toEqual([
      'node_modules/linked/index.js',
      'node_modules/linked/package.json',
      'package.json',
    ])
  })

  it('are not guessed from a malformed list', async () => {
    source('malformed', { files: 'lib' })
    await expect(packed('malformed')).rejects.toThrow('must be a list of patterns')
  })
})

it.skipIf(lacksMinisign !== '')(
  titleWithSkipReason('an archive of npm, signed by minisign, is a package', lacksMinisign),
  async () => {
    const long = `${'folder/'.repeat(20)}part.js`
    write({
      'plain/package.json': { name: 'plain', version: '3.0.0' },
      'plain/index.js': '',
      [`plain/${long}`]: '',
    })
    expect(tool('npm', 'pack ./plain --offline --ignore-scripts').status).toBe(0)
    expect(tool('minisign', '-S -s a.key -m plain-3.0.0.tgz').status).toBe(0)
    const files = [long, 'index.js', 'package.json']
    expect(await read('plain-3.0.0.tgz')).toMatchObject({ kind: 'service', version: '3.0.0', files })
  },
)
