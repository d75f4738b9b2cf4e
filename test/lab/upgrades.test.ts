/** Upgrades of real processes by a real centre, through the commands; and managed nodes in each mode of a lab. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { formatPublicKey } from '../../src/distributed/trust/signatures/minisign.ts'
import { formatSecretKey, newSigningKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { statFields } from '../../src/stack/host/process/processes.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { freePort } from '../support/free-port.ts'
import { answerAt, ask, ENDLESS_LOOP, isRunning, MAIN, webPackage } from '../support/kept-process.ts'
import { until } from '../support/until.ts'

const reason = missing('shim', 'namespaces', 'ip') || (existsSync(MAIN) ? '' : 'dist is not built')
const folder = mkdtempSync(join(tmpdir(), 'putnext-upgrades-'))
const env = { ...process.env, PUTNEXT_STATE_DIR: join(folder, 'state') }
const key = newSigningKey()
const at = (name: string): string => join(folder, name)

const run = (line: string): Promise<{ code: unknown; text: string }> =>
  new Promise(resolve => {
    execFile(process.execPath, [MAIN, ...line.split(' ')], { env, cwd: folder }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, text: stdout + stderr }),
    )
  })

async function done(line: string): Promise<string> {
  const { code, text } = await run(line)
  expect(code, `${line}: ${text}`).toBe(0)
  return text
}

async function takenBack(file: string, words: string): Promise<void> {
  expect(await run(`upgrade start ${file} --watch 1s`)).toEqual({
    code: 3,
    text: expect.stringContaining(words),
  })
}

async function writeWeb(version: string, atStart?: string): Promise<string> {
  const { release, archive } = await webPackage(key, version, atStart)
  writeFileSync(at(`web-${version}.tgz`), archive)
  writeFileSync(at(`web-${version}.tgz.minisig`), release.signature)
  return `web-${version}.tgz`
}

const writeLab = (name: string, web: string, centre = ''): void =>
  writeFileSync(
    at(`${name}.yaml`),
    `version: 1
name: ${name}
centre: { nodes: hub, trusted: [a.pub]${centre} }
nodes:
  hub: { services: { store: { directory: ${name}-store }, centre: { trusted: [${at('a.pub')}] } } }
  web: ${web}
links: [hub -- web]
`,
  )

const statusOf = async () => JSON.parse((await run('node status web --json')).text).result
const stateOf = (pid: number): string | undefined => statFields(pid)?.[0]

beforeAll(() => {
  writeFileSync(at('a.key'), formatSecretKey(key, null))
  writeFileSync(at('a.pub'), formatPublicKey(key))
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

describe.skipIf(reason !== '')(titleWithSkipReason('a managed node in a namespace', reason), () => {
  let port = 0
  beforeAll(async () => {
    port = await freePort()
    writeLab('pnup', `{ ports: ['${port}:80'] }`, ', hangMs: 8000')
    await done('lab up pnup.yaml')
    await done(`upgrade start ${await writeWeb('1')}`)
    await done('config set web services.own.web=package:web --wait')
  })
  afterAll(() => run('lab down pnup'))

  it('lists the published port that its keeper holds', async () => {
    expect(await done('node status web')).toContain(`published on the kernel's 127.0.0.1 port ${port}/tcp`)
  })

  it('goes back from a service with an endless loop, and takes the next version', async () => {
    await takenBack(await writeWeb('2', ENDLESS_LOOP), 'no heartbeat for 8 s')
    expect((await answerAt(port)).version).toBe('1')
    await done(`upgrade start ${await writeWeb('3')} --watch 1s`)
    expect((await answerAt(port)).version).toBe('3')
  })

  it('restarts a good service that hangs later', async () => {
    const before = await answerAt(port)
    const looping = ask(port, 'loop')
    await until(async () => (await done('lab logs web')).includes('looping'))
    // Connections that wait for the hung child end with it.
    await Promise.all([looping, ask(port), ask(port), ask(port)])
    expect(await answerAt(port)).toMatchObject({
      version: '3',
      pid: expect.toSatisfy(pid => pid !== before.pid),
    })
  })

  it('runs another version of Putnext, and only its verified bytes', async () => {
    await done('upgrade pack putnext --version 99.0.0 --key a.key')
    await done('upgrade start putnext-99.0.0.tgz --watch 1s')
    const { program } = await answerAt(port)
    expect([(await statusOf()).version, program.startsWith(folder)]).toEqual(['99.0.0', true])
    const signed = readFileSync(program, 'utf8')
    writeFileSync(program, 'process.exit(9)')
    await done('lab fault restart web')
    expect((await answerAt(port)).program).toBe(program)
    expect(readFileSync(program, 'utf8')).toBe(signed)
  })

  it('goes back from a Putnext that crashes at its start', async () => {
    mkdirSync(at('broken'))
    for (const name of ['dist', 'package.json'])
      cpSync(PACKAGE_ROOT + name, at(`broken/${name}`), {
        recursive: true,
        filter: path => !/\.(?:map|ts)$/.test(path),
      })
    symlinkSync(`${PACKAGE_ROOT}node_modules`, at('broken/node_modules'))
    const main = at('broken/dist/cli/main.js')
    const crash = `if (process.argv.includes('run')) process.abort()`
    writeFileSync(main, readFileSync(main, 'utf8').replace('\n', `\n${crash}\n`))
    const pack = 'upgrade pack broken --version 100.0.0 --key a.key'
    expect((await run(pack)).text).toContain('the packed Putnext does not start')
    await done(`${pack} --no-check`)
    await takenBack('putnext-100.0.0.tgz', 'crashed with signal SIGABRT')
    await answerAt(port)
    expect((await statusOf()).version).toBe('99.0.0')
  })

  it('has its child paused and ended by the faults of the lab, and starts while the centre is away', async () => {
    const paused = await answerAt(port)
    await done('lab fault pause web')
    await until(() => stateOf(paused.pid) === 'T')
    await done('lab fault continue web')
    expect(await answerAt(port)).toEqual(paused)
    for (const fault of ['kill', 'stop', 'power-off']) {
      const { pid } = await answerAt(port)
      await done(`lab fault ${fault} web`)
      expect(isRunning(pid)).toBe(false)
      if (fault === 'power-off') await done('lab fault kill hub')
      await done('lab fault start web')
    }
    const { pid, version } = await answerAt(port)
    await done('lab down pnup')
    expect([version, isRunning(pid)]).toEqual(['3', false])
  })
})

describe.skipIf(reason !== '')(
  titleWithSkipReason('a managed node in one process with its lab', reason),
  () => {
    it.each(['inproc', 'sim --pace 1'])(
      'restarts for a package in mode %s, and keeps it after a kill',
      async mode => {
        const name = `pn${mode.split(' ')[0]}`
        writeLab(name, '{}')
        const words = [MAIN, 'lab', 'up', `${name}.yaml`, '--mode', ...mode.split(' ')]
        const lab = spawn(process.execPath, words, { env, cwd: folder, stdio: 'ignore' })
        const ended = once(lab, 'exit')
        onTestFinished(() => void lab.kill('SIGKILL'))
        await until(async () => (await run('config get web')).code === 0, 'the first report')
        writeFileSync(at('idle.mjs'), 'export default { start() {} }')
        await done('upgrade pack idle.mjs --version 1 --key a.key')
        await done('upgrade start idle-1.tgz')
        await done('config set web services.own.idle=package:idle --wait')
        await done('lab fault kill hub')
        await done('lab fault restart web')
        expect((await statusOf()).centre.packages).toEqual({ idle: '1' })
        await done(`lab down ${name}`)
        await ended
      },
    )
  },
)
