// @module-tag heavy
/** Signed code from the commands to running nodes, and against minisign and signify. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { until } from '../../../../../test/support/until.ts'
import { formatPublicKey } from '../../../../distributed/trust/signatures/minisign.ts'
import { formatSecretKey, newSigningKey } from '../../../../distributed/trust/signatures/secret-key.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import { checkNodeConfig, Node } from '../../../../entry/node.ts'
import { PACKAGE_ROOT } from '../../../../stack/host/package-path.ts'

const MAIN = `${PACKAGE_ROOT}dist/cli/main.js`
const why = existsSync(MAIN) ? '' : ' [skipped: dist is not built]'
const folder = mkdtempSync(join(tmpdir(), 'putnext-signed-'))
const env = { PUTNEXT_STATE_DIR: folder, MINISIGN_CONFIG_DIR: folder }
const at = (name: string): string => join(folder, name)
const write = (name: string, text: string): void => writeFileSync(at(name), text, { mode: 0o700 })
/** `@` stands for the folder. */
const run = (line: string, options = {}) =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line.replaceAll('@', `${folder}/`), { env, ...options })
const tool = (line: string, input = '') => {
  const [program, ...words] = line
    .split(' ')
    .flatMap(word => (word === 'putnext' ? [process.execPath, MAIN] : word))
  return spawnSync(program!, words, { cwd: folder, input, encoding: 'utf8', env: { ...process.env, ...env } })
}
const lacks = (program: string): string => (tool(`${program} -h`).error ? ` [skipped: no ${program}]` : '')
const moduleText = (comment: string): string =>
  `const side = { put() {} } // ${comment}
  export const sink = { name: 'sink', hiwat: 2, lowat: 1, open: () => ({}), close() {}, read: side, write: side }`

/** `minisign -G` of version 0.11 wrote this pair, and locked it at its full cost with the password "secret". */
const SLOW_KEY = `untrusted comment: minisign encrypted secret key
RWRTY0Iyxp6UOH92tuKgfjxM7QNS4XIZWBOq+f8AYlMWwLW3gv4AAAACAAAAAAAAAEAAAAAA4Ljj1z8dB4tXOQeLbXK3iNGR/gWCwdx2XKOEct+IsbpqP8c4/g0HBZwVXZ/usrOGVyDEMtbcjFXXqePItLOk+FJ9Q67ySmx27niTqruJKpN+s3+/rgvpsCkxfA8uA2w4lIoh3G79c0g=
`
const SLOW_PUBLIC_KEY = `untrusted comment: minisign public key C0D29FFF01BF8765
RWRlh78B/5/SwIkau588UEwqeqx9HdBAPE69O/+sL7jucU6hR9Bfi71W
`

async function signed(name: string, text: string, options = ''): Promise<void> {
  write(name, text)
  expect(await run(`module sign @${name} --no-check ${options}`)).toMatchObject({ code: 0 })
}

const startNode = (name: string, files: string[], more = {}): Promise<Node> =>
  Node.start(
    checkNodeConfig({
      version: 1,
      name,
      arena: { size: '1MiB' },
      modules: { trusted: ['minisign.pub'], files },
      ...more,
    }),
    { directory: folder, shim: null },
  )

beforeAll(() => run('module keygen --no-password'))
afterAll(() => rmSync(folder, { recursive: true }))

describe('cli/module: keys and signatures', () => {
  it.skipIf(why !== '')(`sign: finds the module in a folder that is named by a bare word${why}`, () => {
    mkdirSync(at('hop'))
    const sign = () =>
      spawnSync(process.execPath, [MAIN, 'module', 'sign', 'hop', '--no-check'], {
        cwd: folder,
        encoding: 'utf8',
        env: { ...process.env, ...env },
      })
    write('hop/hop.mjs', moduleText(''))
    write('hop/package.json', '{ "exports": "./hop.mjs" }')
    expect(sign().stdout).toContain('hop/hop.mjs.minisig: signed')
  })

  it('keygen: keeps the key private, and never replaces one unasked', async () => {
    expect(statSync(at('minisign.key')).mode & 0o777).toBe(0o600)
    expect((await run('module keygen --no-password')).stderr).toContain('exists already')
  })

  const noMinisign = lacks('minisign')
  it.skipIf(noMinisign !== '')(
    `minisign accepts our keys and signatures, and we accept its${noMinisign}`,
    async () => {
      const key = newSigningKey()
      write('locked.key', formatSecretKey(key, 'secret', { operations: 65_536, memoryBytes: 2 ** 20 }))
      write('locked.pub', formatPublicKey(key))
      expect(tool('minisign -G -W -s theirs.key -p theirs.pub').status).toBe(0)
      // Each use of a key with the full cost of a password takes seconds.
      write('slow.key', SLOW_KEY)
      write('slow.pub', SLOW_PUBLIC_KEY)
      expect((await run('module keygen --key @own.key', { stdin: 'secret\n' })).code).toBe(0)
      write('file.txt', 'text')
      for (const name of ['minisign', 'locked', 'theirs'])
        for (const [ours, theirs] of [
          ['', ''],
          [' --legacy', ' -l'],
        ]) {
          expect(
            (await run(`module sign @file.txt --key @${name}.key${ours}`, { stdin: 'secret\n' })).code,
          ).toBe(0)
          expect(tool(`minisign -V -p ${name}.pub -m file.txt`).stdout).toContain('check:none, a program')
          expect(readFileSync(at('file.txt.minisig'), 'utf8')).toContain('\tputnext:1\t')
          expect(tool(`minisign -S${theirs} -s ${name}.key -m file.txt -t grüße`, 'secret\n').status).toBe(0)
          expect((await run(`module verify @file.txt -t @${name}.pub --json`)).stdout).toContain('grüße')
        }
      // Each opens the key that the other has locked at full cost.
      expect((await run('module sign @file.txt --key @slow.key', { stdin: 'secret\n' })).code).toBe(0)
      expect(tool('minisign -V -p slow.pub -m file.txt').status).toBe(0)
      expect(tool('minisign -S -s own.key -m file.txt', 'secret\n').status).toBe(0)
      expect((await run('module verify @file.txt -t @own.pub')).code).toBe(0)
      expect(tool('minisign -S -s theirs.key -m file.txt -t putnext:2').status).toBe(0)
      expect((await run('module verify @file.txt -t @theirs.pub')).stderr).toContain('by a newer Putnext')
      expect(await run('module sign @file.txt --key @locked.key', { stdin: 'wrong\n' })).toMatchObject({
        code: 77,
      })
    },
  )

  const noSignify = lacks('signify-openbsd')
  it.skipIf(noSignify !== '')(`signify accepts our signatures, and we accept its${noSignify}`, async () => {
    write('more.txt', 'more')
    await signed('ours.txt', 'text', '--with @more.txt')
    const checked = () => tool('signify-openbsd -C -p minisign.pub -x ours.txt.sums.sig')
    expect(checked()).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/ours.txt: OK\nmore.txt: OK/),
    })
    write('more.txt', 'less')
    expect(checked().status).toBe(1)
    await signed('ours.txt', 'text', '--legacy')
    expect(tool('signify-openbsd -V -p minisign.pub -x ours.txt.minisig -m ours.txt').status).toBe(0)
    write('bsd.txt', 'text')
    tool('signify-openbsd -G -n -p bsd.pub -s bsd.sec')
    tool('signify-openbsd -S -s bsd.sec -m bsd.txt')
    expect((await run('module verify @bsd.txt -t @bsd.pub')).code).toBe(0)
    write('bsd.txt', 'test')
    expect((await run('module verify @bsd.txt -t @bsd.pub')).code).toBe(77)
    expect((await run('module sign @bsd.txt --key @bsd.sec')).stderr).toContain('is a secret key of signify')
  })
})

describe.skipIf(why !== '')(`cli/module: nodes that run only signed code${why}`, () => {
  it('sign: signs no module that breaks a rule, and lists the files that a service imports', async () => {
    write('broken.mjs', moduleText('loses every message'))
    expect(tool('putnext module sign broken.mjs').status).toBe(3)
    expect(existsSync(at('broken.mjs.minisig'))).toBe(false)
    write('part.cjs', 'exports.start = () => ({})')
    write('service.mjs', "export { start } from './part.cjs'")
    expect(tool('putnext module sign service.mjs').stdout).toContain('with 1 more file; check: loads')
    expect(tool('sha256sum -c service.mjs.sha256').stdout).toBe('part.cjs: OK\n')
    write('part.cjs', 'exports.start = () => ({ })')
    expect((await run('module verify @service.mjs')).stderr).toMatch(
      /part.cjs, which was signed with .* was changed/,
    )
    write('service.mjs.sha256', '')
    expect((await run('module verify @service.mjs')).stderr).toContain(
      'is not the list of files that was signed',
    )
  })

  it('never imports an unsigned file, wherever a node or lab file names it', async () => {
    write('bad.mjs', `(await import('node:fs')).writeFileSync(${JSON.stringify(at('ran'))}, '')`)
    const modules = 'modules: {trusted: [minisign.pub]}'
    const own = 'services: {own: {mine: {module: ./bad.mjs}}}'
    for (const keys of [
      'modules: {trusted: [minisign.pub], files: [./bad.mjs]}',
      `${modules}, links: [{name: w, driver: wire, wire: w, modules: [./bad.mjs]}]`,
      `${modules}, autopush: {udp: [./bad.mjs]}`,
      `${modules}, ${own}`,
      `${modules}, services: {store: {directory: names}, names: true, programs: {mine: {module: ./bad.mjs}}}`,
    ]) {
      write('node.yaml', `{version: 1, name: bad, arena: {size: 4MiB}, ${keys}}`)
      expect((await run('node run @node.yaml')).stderr, keys).toContain('bad.mjs is not signed')
      await run('node run @node.yaml --dry-run')
    }
    for (const node of ['modules: [./bad.mjs]', own]) {
      write('lab.yaml', `{version: 1, name: bad, ${modules}, nodes: {a: {${node}}, b: {}}, links: [a -- b]}`)
      for (const mode of ['--dry-run', '--mode sim']) {
        const { stdout, stderr } = await run(`lab up @lab.yaml ${mode}`)
        expect(stdout + stderr, node + mode).toContain('bad.mjs is not signed')
      }
    }
    await using node = await startNode('bad', [])
    await expect(node.loadModules(at('bad.mjs'))).rejects.toThrow('is not signed')
    await expect(node.reloadModules(at('bad.mjs'))).rejects.toThrow('is not signed')
    expect(existsSync(at('ran'))).toBe(false)
  })

  it('refuses an older version after a restart, also without its comment, unless the user says so', async () => {
    await signed('sink.mjs', moduleText('two'), '--version 1.10.0 --name sink')
    await (await startNode('old', ['./sink.mjs'])).close()
    await signed('sink.mjs', moduleText('one'), '--version 1.9.0 --name sink --legacy')
    await expect(startNode('old', ['./sink.mjs'])).rejects.toThrow(
      /1\.9\.0.* is older than the sink .*1\.10\.0/,
    )
    await using node = await startNode('old', [])
    const whole = readFileSync(at('sink.mjs.minisig'), 'utf8')
    write('sink.mjs.minisig', whole.slice(0, whole.indexOf('\ntrusted')))
    await expect(node.loadModules(at('sink.mjs'))).rejects.toThrow('(no version) is older')
    write('sink.mjs.minisig', whole)
    expect(await node.loadModules(at('sink.mjs'), undefined, true)).toEqual(['sink'])
    await signed('sink.mjs', 'throw new Error("broken")', '--version 3 --name sink')
    await expect(node.loadModules(at('sink.mjs'))).rejects.toThrow('sink.mjs:1 does not load: broken')
    expect(JSON.parse(readFileSync(at('old.versions.json'), 'utf8'))).toMatchObject({
      format: 1,
      loaded: [{ version: '1.9.0' }],
    })
  })

  it('runs only signed programs of jobs, and signed steps of MapReduce', async () => {
    const services =
      '{store: {directory: data}, member: {cluster: c}, jobs: {directory: jobs}, mapreduce: {tasks: 1}}'
    write(
      'n1.yaml',
      `{version: 1, name: n1, arena: {size: 16MiB}, modules: {trusted: [minisign.pub]}, services: ${services}}`,
    )
    const stop = new AbortController()
    const ended = run('node run @n1.yaml', { signal: stop.signal })
    try {
      await until(async () => (await run('node status n1')).code === 0)
      write('words.txt', 'one\n')
      await signed('job.sh', '#!/bin/sh\ncat words.txt; echo $JOB_WORD', '--with @words.txt')
      const submit = (words: string) => run(`job submit n1 --wait --file @job.sh --file @words.txt ${words}`)
      expect(await submit('--env JOB_WORD=two -- ./job.sh')).toMatchObject({ code: 0, stdout: 'one\ntwo\n' })
      const refused = (text: string) => ({ code: 126, stdout: '', stderr: expect.stringContaining(text) })
      expect(await submit('-- sh job.sh')).toMatchObject(refused('sh did not come with the job'))
      expect(await submit('--env BASH_ENV=x -- ./job.sh')).toMatchObject(refused('the variable BASH_ENV'))
      expect(await submit('--file @n1.yaml -- ./job.sh')).toMatchObject(
        refused('n1.yaml was not signed with job.sh'),
      )
      write('job.sh', '#!/bin/sh\ncat words.txt; echo $JOB_WORT')
      expect(await submit('-- ./job.sh')).toMatchObject(refused('job.sh was changed after signing'))

      const count = (map: string, out: string) =>
        run(`mapreduce n1 --map ${map} --reduce sum --tries 1 --input @words.txt --output @${out}`)
      const map = 'export const map = (line, emit) => emit(line, 1)'
      write('map.mjs', map)
      expect((await count('@map.mjs', 'out1')).stderr).toContain('map.mjs is not signed')
      expect((await count('cat', 'out2')).stderr).toContain('the command "cat" cannot be verified')
      await signed('map.mjs', map)
      expect(await count('@map.mjs', 'out3')).toMatchObject({ code: 0 })
      expect(readFileSync(at('out3/part-00000'), 'utf8')).toBe('one\t1\n')
    } finally {
      stop.abort()
      await ended
    }
  })
})

it('a node says that files which are signed apart share no variables', async () => {
  const service = 'export default { start() {} }'
  await signed('wall.mjs', moduleText(''))
  await signed('admin.mjs', `import './wall.mjs'\n${service}`, '--with @wall.mjs')
  await signed('both.mjs', `export * from './wall.mjs'\n${service}`, '--with @wall.mjs')
  const warnings = async (module: string, admin: string): Promise<string[]> => {
    const node = await startNode('apart', [module], { services: { own: { admin } } })
    await node.close()
    return node.events.since().flatMap(({ name, text }) => (name === 'module.old-version' ? text : []))
  }
  expect(await warnings('wall.mjs', './admin.mjs')).toEqual([
    expect.stringMatching(/^the service admin.mjs and the module wall.mjs are signed apart, .*\/wall.mjs: /),
  ])
  expect(await warnings('both.mjs', './both.mjs')).toEqual([])
})
